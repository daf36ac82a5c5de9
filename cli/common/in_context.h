// Says where an error comes from, such as the flag whose value is wrong.
#pragma once

#include <string>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie::cli {

// The message of an error then begins with `context` and a colon. Its fault stays.
template <class T>
Result<T> in_context(std::string_view context, Result<T> result) {
  if (!result) result.error().message.insert(0, std::string(context) + ": ");
  return result;
}

}  // namespace coterie::cli
