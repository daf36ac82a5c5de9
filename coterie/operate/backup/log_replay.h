// Applies one log of a chain to a state, and compares the state with the digests on the way.
#pragma once

#include "coterie/operate/backup/log_walk.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/state/state.h"

namespace coterie::backup {

// Follows a replay from an earlier moment of the same chain on, one group after the other.
class ReplayFollower {
 public:
  virtual Moment from() const = 0;
  // Gets each group that has slots at that moment, as it is then.
  virtual void reach(const state::State& state) = 0;
  // Must apply the entry, which is one of those after that moment.
  virtual void apply(GroupId group, const Entry& entry, state::State& state,
                     state::ApplyEffects& effects) = 0;

 protected:
  ~ReplayFollower() = default;
};

// Where ReplayFollower::from() is in one log.
struct FollowedPart {
  GroupId group = state::control_group;
  std::optional<Moment> from = {};  // none: the group has no slots then, and all its entries count
  bool or_when_sharded = false;
};

struct AppliedLog {
  LogWalk walk;
  LogPosition restorable;
  bool differs = false;  // the state is not the one that the node had, which `walk.damage` says
  uint64_t digests_compared = 0;
  int64_t followed_from_ms = 0;  // the log time at FollowedPart::from
};

// Stops after `moment`. `until_sharded`: also when the cluster is sharded, because this log alone does not
// tell what follows. Errors as those of walk_log().
// REQUIRES: `state` is at the position of the chain's manifest, unless it is to stop at once
Result<AppliedLog> apply_log(object_store::ObjectStore& store, const Chain& chain,
                             const Moment& moment, bool until_sharded, const Reading& reading,
                             state::State& state, const FollowedPart& followed = {});

// Whether the log has left keys without a value (GroupExecutor::lose_keys_of). Such a state cannot be copied.
bool has_lost_keys(const state::State& state);

}  // namespace coterie::backup
