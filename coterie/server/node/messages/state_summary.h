// Besides its catalog (catalog.h), these two are all that a group shows of its state. Neither changes
// when the group applies further entries.
#pragma once

#include <memory>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

// Cheap enough for every turn. All zero: there is no replica.
struct StateSummary {
  bool has_keys = false;          // false also while they have made room for a leader's snapshot
  bool has_transactions = false;  // across groups, with locks or a decision here
  bool has_subscribers = false;
  Index applied = {};
  Revision revision = {};
  int64_t now_ms = 0;
  int64_t ahead_ms = 0;  // of the clocks, unless a reset of log time has been asked for
};

inline StateSummary summary_of(const state::StateData& state) {
  return {
      .has_keys = !state.keys_dropped,
      .has_transactions = state.shard != nullptr && !state.shard->locks.all().empty(),
      .has_subscribers = !state.subscribers.by_session().empty(),
      .applied = state.applied,
      .revision = state.revision,
      .now_ms = state.now_ms,
      .ahead_ms = state.settings.time_resets.pending() ? 0 : state.settings.time_resets.ahead_ms};
}

// Commands that add data are refused, and no eviction is about to change that.
inline bool is_above_limit(const state::StateData& state) {
  return state::is_out_of_memory(state) && !state::awaits_eviction(state) &&
         state::counted_bytes(state) > state::data_limit_bytes(state);
}

// The whole state, frozen. It costs microseconds whatever the size of the data, but keeps the old
// version of each key that changes while it lives. So it is released within the turn.
using StateSnapshot = std::shared_ptr<const state::State>;

inline StateSnapshot snapshot_of(const state::State& state) {
  return std::make_shared<const state::State>(state);
}

}  // namespace coterie::node
