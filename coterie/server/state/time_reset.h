// Sets log time back to the present, after the clocks were ahead (docs/decisions/0013-log-time.md).
//
// A leader whose log time is ahead notes that in its log, and deadlines that would come early are refused
// from then on (commands/options.h). If it lasts, its node asks for a reset in the control group
// (shard/groups/clock_watch.h), as COTERIE RESETTIME does, and the catalog carries that request to the
// other groups. Then the leader of each group, which alone knows the present and stamps the entries,
// writes the reset into its log.
//
// A transaction takes the latest time of its groups, so it must not span a group that is reset and one
// that is not. A group is therefore reset only while it holds no locks, and afterwards it refuses locks to
// transactions that do not know of the request.
#pragma once

#include <cstdint>
#include <span>

#include "coterie/base/reply.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::state {

// Args: TimeResets::ahead_ms (decimal). In a block of session 0.
inline constexpr uint16_t note_time_ahead_number = 1288;
// Both without args. The first is a node's own request, and needs no user's permission.
inline constexpr uint16_t follow_clocks_number = 1289;
inline constexpr uint16_t ask_time_reset_number = 1290;
// Args: TimeResets::asked (decimal). In a block of session 0. The stamp of its entry is the present.
inline constexpr uint16_t reset_time_number = 1291;
// Log time that is no further ahead is left as it is.
inline constexpr int64_t time_reset_ms_least = 1'000;

std::span<const CommandDefinition> time_reset_commands();

void note_time_ahead(StateData& state, const CommandView& command);
void ask_time_reset(StateData& state, ReplyBuilder& reply);
// Whether the leader should write the reset now.
bool is_time_reset_due(const StateData& state);
// Whether a lock must be refused to a transaction that knows this version of the catalog.
// REQUIRES: state.shard != nullptr
bool time_reset_bars_lock(const StateData& state, uint64_t catalog);

// Sets log time back to `present_ms`. No key or field expires sooner in real time than it would have
// without the reset, and none that has expired comes back. Revisions do not change. It visits every
// key. A malformed or repeated command does nothing.
void reset_time(StateData& state, const CommandView& command, int64_t present_ms);

// After each entry, with the log time and the revision before it.
void note_time_passed(StateData& state, int64_t before_ms, Revision before);

}  // namespace coterie::state
