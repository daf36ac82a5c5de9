// The commands that the state machine knows: its own, and by name those that others answer
// (commands/elsewhere.cc). All that a client may send is in server/connection/commands/all_commands.h.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/server/state/execution/command_table.h"

namespace coterie::state {

const CommandTable& command_table();

const CommandDefinition* find_command(std::string_view name);  // any case; nullptr: none, internal
const CommandDefinition* command_by_number(uint16_t number);   // nullptr: unknown
std::span<const CommandDefinition* const> all_commands();      // ordered by number

}  // namespace coterie::state
