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

// These two are in elsewhere.cc, and not in the table of the state.
// Commands that scripts are told they may not call, and that ONCE and FENCE answer as unknown.
std::span<const CommandDefinition> commands_about_node();
// The commands of clients that stand in the log as internal ones, as far as rules can name them.
std::span<const CommandDefinition> administration_in_log();

}  // namespace coterie::state
