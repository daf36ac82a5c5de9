// The definitions of the commands in this folder. Each function is at the end of the source of the
// same name.
#pragma once

#include <span>

#include "coterie/server/state/execution/command.h"

namespace coterie::state {

std::span<const CommandDefinition> string_commands();
std::span<const CommandDefinition> counter_commands();
std::span<const CommandDefinition> increx_commands();
std::span<const CommandDefinition> string_range_commands();
std::span<const CommandDefinition> bitmap_commands();
std::span<const CommandDefinition> bitop_commands();
std::span<const CommandDefinition> lcs_commands();
std::span<const CommandDefinition> hyperloglog_commands();
std::span<const CommandDefinition> list_commands();
std::span<const CommandDefinition> blocking_commands();
std::span<const CommandDefinition> hash_commands();
std::span<const CommandDefinition> hash_expiry_commands();
std::span<const CommandDefinition> set_commands();
std::span<const CommandDefinition> set_combine_commands();
std::span<const CommandDefinition> sorted_set_commands();
std::span<const CommandDefinition> sorted_set_range_commands();
std::span<const CommandDefinition> sorted_set_combine_commands();
std::span<const CommandDefinition> geo_commands();
std::span<const CommandDefinition> stream_commands();
std::span<const CommandDefinition> stream_read_commands();
std::span<const CommandDefinition> stream_group_commands();
std::span<const CommandDefinition> stream_info_commands();
std::span<const CommandDefinition> stream_release_commands();
std::span<const CommandDefinition> key_commands();
std::span<const CommandDefinition> expiry_commands();
std::span<const CommandDefinition> sort_commands();
std::span<const CommandDefinition> dump_commands();
std::span<const CommandDefinition> object_commands();
std::span<const CommandDefinition> memory_commands();
std::span<const CommandDefinition> commands_elsewhere();

}  // namespace coterie::state
