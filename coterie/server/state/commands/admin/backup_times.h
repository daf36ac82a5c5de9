// The internal command by which a backup program tells the cluster how far its backups reach
// (ClusterSettings::backups). Its arguments are `taken` or `verified`, and a Unix time in milliseconds.
// With `standby`, a follower tells a primary how far its standby has come, and 0 says that there is none.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/base/reply.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::state {

struct StateData;

inline constexpr uint16_t record_backup_number = 1270;

// No time is later than the log time. That of a backup never goes back, and in a standby it is not later than
// the primary's writes reach. REQUIRES: args.size() == 2
void record_backup(StateData& state, std::span<const std::string_view> args, ReplyBuilder& reply);

std::span<const CommandDefinition> backup_commands();

}  // namespace coterie::state
