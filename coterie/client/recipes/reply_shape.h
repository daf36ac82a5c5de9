// Checks the reply of a recipe's function before its elements are used. A reply may grow at its end.
#pragma once

#include <cstddef>

#include "coterie/base/result.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/resp/value.h"

namespace coterie::recipes {

// Fault::corrupt, unless it is an array with at least `count` elements.
inline Result<void> expect_elements(size_t count, const resp::Value& reply) {
  if (reply.elements.size() >= count) return {};
  return fail(Fault::corrupt,
              "unexpected reply from a recipe's function (run `coterie recipes load`): " +
                  readable(resp::describe(reply)));
}

// The same for the result of a call, which it passes on.
inline Result<resp::Value> with_elements(size_t count, Result<resp::Value> reply) {
  if (reply) COTERIE_CHECK(expect_elements(count, *reply));
  return reply;
}

}  // namespace coterie::recipes
