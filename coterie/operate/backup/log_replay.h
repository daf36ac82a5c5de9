// Applies one log of a chain to a state, and compares the state with the digests on the way.
#pragma once

#include "coterie/operate/backup/log_walk.h"
#include "coterie/server/state/state.h"

namespace coterie::backup {

struct AppliedLog {
  LogWalk walk;
  LogPosition restorable;
  bool differs = false;  // the state is not the one that the node had, which `walk.damage` says
  uint64_t digests_compared = 0;
};

// Stops after `moment`. `until_sharded`: also when the cluster is sharded, because this log alone does not
// tell what follows. Errors as those of walk_log().
// REQUIRES: `state` is at the position of the chain's manifest, unless it is to stop at once
Result<AppliedLog> apply_log(object_store::ObjectStore& store, const Chain& chain,
                             const Moment& moment, bool until_sharded, const Reading& reading,
                             state::State& state);

// Whether the log has left keys without a value (GroupExecutor::lose_keys_of). Such a state cannot be copied.
bool has_lost_keys(const state::State& state);

}  // namespace coterie::backup
