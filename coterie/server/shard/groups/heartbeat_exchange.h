// Sends and receives a node's node heartbeats (node_heartbeats.h), and passes what they show on to its replicas and
// links. A node heartbeat that changes nothing reaches no group. Instead all groups are brought up to date five times a
// second, which takes no turn of theirs.
#pragma once

#include <set>

#include "coterie/server/shard/groups/group_link.h"
#include "coterie/server/shard/groups/node_heartbeats.h"
#include "coterie/server/shard/groups/replicas.h"

namespace coterie::shard {

class HeartbeatExchange {
 public:
  // The arguments outlive this object.
  HeartbeatExchange(world::World& world, const node::ControlGroup& control,
                    NodeHeartbeats& heartbeats, const Replicas& replicas, const GroupLinks& links)
      : world_(world),
        control_(control),
        heartbeats_(heartbeats),
        replicas_(replicas),
        links_(links) {}

  void follow(const state::ShardMap& map);  // call after each change of the map
  void on_heartbeat(NodeId from, const Payload& bytes);
  // Call this before the turns of the groups.
  void begin_turn(Now now);
  // Call this after the turns of the groups, so that the reports are true. Returns when the next turn is due.
  Instant end_turn(Now now);

 private:
  void sweep(Now now);
  void vouch_for_leader(GroupId group, GroupLink& link, Now now);

  world::World& world_;
  const node::ControlGroup& control_;
  NodeHeartbeats& heartbeats_;
  const Replicas& replicas_;
  const GroupLinks& links_;
  std::set<NodeId> partners_;
  Instant sweep_at_ = Instant::never();
  unsigned sweeps_ = 0;
};

}  // namespace coterie::shard
