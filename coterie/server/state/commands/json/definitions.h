// The JSON.* commands (docs/develop/json.md), by the file that has them.
#pragma once

#include <span>

#include "coterie/server/state/execution/command.h"

namespace coterie::state::json {

std::span<const CommandDefinition> read_commands();    // reads.cc
std::span<const CommandDefinition> write_commands();   // writes.cc
std::span<const CommandDefinition> scalar_commands();  // scalars.cc
std::span<const CommandDefinition> array_commands();   // arrays.cc

}  // namespace coterie::state::json
