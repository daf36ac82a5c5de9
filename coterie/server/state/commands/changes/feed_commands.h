// FEED (docs/data/feeds.md) and VIEW, and what keeps other commands from harming a feed.
#pragma once

#include <cstdint>
#include <span>

#include "coterie/server/state/execution/command.h"

namespace coterie::state {

std::span<const CommandDefinition> feed_commands();
std::span<const CommandDefinition> view_commands();  // view_commands.cc

// True: the command would change the entries or the key of a feed's stream, and has been answered.
// Consumer groups and XTRIM are allowed. REQUIRES: the state has feeds
bool refuse_write_to_feed(Execution& execution);

}  // namespace coterie::state
