// The time that does not count against the limits of calls to groups: long work of this node or of a
// peer, slow links and slow disks. This class exchanges notices of such delays with the other nodes, and passes them on
// to this node's replicas and links.
#pragma once

#include "coterie/server/shard/groups/busy_times.h"
#include "coterie/server/shard/groups/group_link.h"
#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/shard/groups/replicas.h"
#include "coterie/server/shard/groups/slow_syncs.h"

namespace coterie::shard {

class DeadlineExtensions {
 public:
  // The arguments outlive this object.
  DeadlineExtensions(world::World& world, Groups& groups, node::ControlGroup& control,
                     const Replicas& replicas, const GroupLinks& links)
      : world_(world), groups_(groups), control_(control), replicas_(replicas), links_(links) {}
  void listen();  // before the first turn

  // As in Groups.
  Duration slow_sync() const { return slow_syncs_.slowest(); }
  Duration busy_time(NodeId peer) const { return world_.long_work() + busy_.of(peer); }
  void tell_of_work();

  void on_peer_busy(NodeId peer);
  void on_writes_held(GroupLink& link, NodeId leader, Now now);
  void on_slow_link(NodeId peer);
  void extend_for_own_work(Now now);  // call at both ends of each turn
  Duration work_of_turn() const {
    return world_.long_work() - own_work_;
  }                                               // by which no deadline was extended yet
  void extend_for_slow_syncs(Duration interval);  // once in each `interval`

 private:
  world::World& world_;
  Groups& groups_;
  node::ControlGroup& control_;
  const Replicas& replicas_;
  const GroupLinks& links_;
  SlowSyncs slow_syncs_{control_.options().replica.raft.sync_time_max};
  BusyTimes busy_;
  Instant tell_of_work_at_{INT64_MIN};
  Duration own_work_ = world_.long_work();
};

}  // namespace coterie::shard
