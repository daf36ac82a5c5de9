// FEED and its subcommands (docs/data/feeds.md), and what keeps other commands from harming a feed.
#pragma once

#include <cstdint>
#include <span>

#include "coterie/server/state/execution/command.h"

namespace coterie::state {

std::span<const CommandDefinition> feed_commands();

// True: the command would change the entries or the key of a feed's stream, and has been answered.
// Consumer groups and XTRIM are allowed. REQUIRES: the state has feeds
bool refuse_write_to_feed(Execution& execution);

}  // namespace coterie::state
