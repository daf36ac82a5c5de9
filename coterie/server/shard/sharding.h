// What works across the groups of a sharded cluster. A node makes it when it first knows a shard map.
#pragma once

#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/shard/groups/subscriber_relay.h"
#include "coterie/server/shard/health_watch.h"
#include "coterie/server/shard/moves/mover.h"
#include "coterie/server/shard/moves/slot_repair.h"
#include "coterie/server/shard/placement/load_meter.h"
#include "coterie/server/shard/reach_watch.h"
#include "coterie/server/shard/router/connection_queues.h"

namespace coterie::shard {

struct Sharding {
  // `was_running`: the node has served clients without a map. All references outlive it.
  Sharding(world::World& world, NodeGroups& groups, ConnectionQueues& all_queues, bool was_running);

  void turn(Instant now);
  Instant next_deadline() const;
  void take_answers(node::Group::Answers& answers);  // appends them

  ConnectionQueues& queues;
  Mover mover;
  HealthWatch watch;
  SlotRepair repair;
  SubscriberRelay subscribers;
  LoadMeter loads;
  ReachWatch reach;
};

}  // namespace coterie::shard
