// Checks the order in which a node delivers the messages of several groups (shard/groups/message_order.h). Each
// group's messages arrive in order, but the groups lag by different amounts. Every message must be delivered once,
// after the earlier ones of its group and those that it follows, and as soon as all of these have arrived.
#pragma once

#include <optional>
#include <string>

#include "coterie/base/random.h"

namespace coterie::trial {

// Returns what is wrong.
std::optional<std::string> check_message_order(Random& random);

}  // namespace coterie::trial
