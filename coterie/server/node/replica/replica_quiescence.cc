// See replica.h. What keeps a replica from quiescing: work that needs entries or frequent turns
// (docs/decisions/0107-resting-groups.md).
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::node {

bool Replica::is_settled() {
  if (core_.state.applied() != core_.raft.last_index() || !core_.raft.is_settled() || !leader())
    return false;
  const bool works_on_files = snapshotter_.files().making() || snapshotter_.saves().wanted() ||
                              snapshotter_.scrubber().has_damage() ||
                              !snapshotter_.renewal().is_done();
  const auto& shard = core_.state.data().shard;
  const bool has_requests = !proposer_.queue().empty() || !proposer_.set_aside().empty() ||
                            core_.frozen.pace().has_copies() ||
                            (shard != nullptr && !shard->locks.all().empty());
  return !works_on_files && !has_requests && state_checks_.idle() && reads_.complete_at() &&
         proposer_.leader_time_ms(core_.io.now());
}

}  // namespace coterie::node
