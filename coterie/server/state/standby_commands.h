// The internal commands that carry what no client's command can set to a standby cluster (data/standby.h).
// They stand only in the steps of its import.
#pragma once

#include <span>

#include "coterie/server/state/execution/command.h"

namespace coterie::state {

std::span<const CommandDefinition> standby_commands();

}  // namespace coterie::state
