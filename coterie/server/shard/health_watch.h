// Gathers what operators are told about a sharded cluster (node/messages/shard_health.h).
#pragma once

#include <map>
#include <utility>

#include "coterie/server/node/messages/shard_health.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/shard/moves/mover.h"
#include "coterie/server/shard/router/connection_queues.h"

namespace coterie::shard {

class HealthWatch {
 public:
  // All outlive it. REQUIRES: groups.map() != nullptr
  HealthWatch(const NodeGroups& groups, const ConnectionQueues& queues, const Mover& mover)
      : groups_(groups), queues_(queues), mover_(mover) {}

  // Follows the progress of moves. It needs no turns of its own.
  void turn(Instant now);
  node::ShardHealth health(const node::Shards& shards) const;

 private:
  struct Progress {
    uint64_t slots_left = 0;
    uint64_t sent_bytes = 0;
    Instant since;
  };

  node::GroupHealth health_of_control(const node::Shards& shards) const;

  const NodeGroups& groups_;
  const ConnectionQueues& queues_;
  const Mover& mover_;
  std::map<GroupId, Progress> sources_;  // of moves
  Instant look_at_{INT64_MIN};
};

// The first group of the map whose replica on this node does not vote, or has not caught up with a
// leader. 0: there is none.
GroupId first_replica_behind(const NodeGroups& groups, bool skips_leaderless);
// A working group that counts on a replica here, although this node has lost it. 0: there is none.
GroupId first_replica_missing(const NodeGroups& groups);

}  // namespace coterie::shard
