// The internal commands that carry what no client's command can set to a standby cluster (data/standby.h).
// They stand only in the steps of its import.
#pragma once

#include <span>

#include "coterie/server/state/execution/command.h"

namespace coterie::state {

std::span<const CommandDefinition> standby_commands();

// Whether this internal command is a client's change of users, limits, quotas or settings that a standby gets
// from its primary.
bool changes_copied_rules(const CommandDefinition& command, std::span<const std::string_view> args);

}  // namespace coterie::state
