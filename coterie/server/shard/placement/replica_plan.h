// Decides on which nodes the replicas of the groups should be, and which of them should lead. Zone rules and
// memory ceilings are strict. Within them the copies of a group go to different machines, then to different
// zones, and then to the nodes with the fewest replicas.
//
// Nodes that are down or drained get no replicas. They keep the replicas that they have, because they are expected
// back.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/shard/placement/cluster_facts.h"
#include "coterie/server/shard/placement/memory_needs.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

bool allows_zone(const state::GroupRecord& group, const NodeFacts& node);

class ReplicaPlan {
 public:
  // Changes the `nodes` of the groups in `map`, whose moves are planned already. Both arguments outlive the plan.
  ReplicaPlan(state::ShardMap& map, const ClusterFacts& facts);

  // Adds and removes nodes until the group has as many as its `copies`. The error says why too few
  // nodes qualify; the group then has all nodes that qualify.
  Result<void> fit(state::GroupRecord& group);
  void take_off(state::GroupRecord& group, NodeId node);
  // Moves as few replicas as it takes to separate the copies and to even out the nodes.
  void rebalance();
  // Reorders `nodes`, so that all nodes lead about equally many groups.
  void spread_leaders();

 private:
  struct Host {
    const NodeFacts* facts = nullptr;
    size_t machine = 0, zone = 0;  // equal names have equal numbers
    bool takes_replicas = false;
    uint64_t replicas = 0, leads = 0;  // of the groups that stay
    std::set<GroupId> groups = {};     // including the groups that leave
  };
  // With how many other copies of a group a node shares its machine, and its zone.
  using Crowding = std::pair<unsigned, unsigned>;

  Crowding crowding(const state::GroupRecord& group, const Host& host, NodeId without) const;
  bool has_room(const state::GroupRecord& group, const Host& host) const;
  bool accepts(const state::GroupRecord& group, const Host& host) const;
  // The best node to add, if the one named `without` goes. nullptr: none qualifies.
  const Host* best_host(const state::GroupRecord& group, NodeId without) const;
  NodeId worst_node(const state::GroupRecord& group) const;
  void put_on(state::GroupRecord& group, NodeId node);
  std::string why_too_few(const state::GroupRecord& group) const;
  bool separate_one(state::GroupRecord& group);
  bool even_out_one();
  std::vector<NodeId> possible_leaders(const state::GroupRecord& group) const;
  void make_leader(state::GroupRecord& group, NodeId node);
  bool pass_on_leadership(NodeId from);

  const ClusterFacts& facts_;
  std::vector<state::GroupRecord*> groups_;  // without the control group
  const MemoryNeeds needs_;
  std::map<NodeId, Host> hosts_;
};

}  // namespace coterie::shard
