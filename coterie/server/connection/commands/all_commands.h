// All commands that a client may send: those of the state (server/state), and the local ones
// (clients/local_command.h), whose functions and definitions are in this folder.
#pragma once

#include <string_view>

#include "coterie/server/state/execution/command_table.h"

namespace coterie::server {

const state::CommandTable& command_table();
// "get", "client|list", in any case. nullptr: there is none.
const state::CommandDefinition* find_by_whole_name(std::string_view name);

}  // namespace coterie::server
