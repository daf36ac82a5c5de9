// Transactions and scripts that State::read() can serve, although their commands belong to the log. The
// node that is asked decides by its own state, which may be older than the one that serves the request.
#pragma once

#include <span>
#include <string_view>

#include "coterie/server/state/execution/command.h"

namespace coterie::state {

// What a read answers for a function that was replaced since that decision.
inline constexpr std::string_view script_now_writes_error =
    "TRYAGAIN not executed: the function has just lost its flag no-writes. Send it again";

// Whether a transaction of only such commands, and without watched keys, needs no entry. A script
// does, because within a transaction only the log can interrupt a long one.
inline bool is_read_in_transaction(const CommandDefinition& command,
                                   std::span<const std::string_view> args) {
  return class_of_request(command, args) == CommandClass::read && command.has(flag_readonly) &&
         !command.has(trait_of_views) && !command.has(trait_of_feeds) &&
         (command.reach == Reach::keys || command.reach == Reach::everything ||
          command.reach == Reach::cursor);
}

}  // namespace coterie::state
