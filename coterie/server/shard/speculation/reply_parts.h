// Takes apart the few forms of replies that the router has to combine. The replies are the state's own, in
// their canonical form (base/reply.h).
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "coterie/base/reply.h"

namespace coterie::shard {

// The number in the first line: an integer, or the size of an aggregate. 0: there is none.
int64_t leading_number(const Reply& reply);
// What follows that line: the elements of an aggregate.
std::string_view after_first_line(const Reply& reply);
Reply null_array();
// Both kinds of null.
bool is_null(const Reply& reply);
// The bulk strings, in order, however they are nested.
std::vector<std::string_view> bulk_strings(const Reply& reply);

}  // namespace coterie::shard
