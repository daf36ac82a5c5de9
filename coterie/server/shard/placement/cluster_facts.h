// What the planner knows about a cluster besides its shard map: the nodes, and how large the groups are.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/server/node/messages/shards.h"

namespace coterie::shard {

struct NodeFacts {
  NodeId id;
  std::string zone = {};     // empty: the node has no zone, or has not been heard yet
  std::string machine = {};  // the host of its peer address
  bool up = true;
  bool drained = false;
  bool read_replica = false;
  uint64_t memory_ceiling = 0;  // what the data of all its replicas may take; 0: not known
  bool witness = false;         // a witness gets no data, so `read_replica` is set too
};

struct ClusterFacts {
  std::vector<NodeFacts> nodes = {};  // all members, ordered by id
  std::map<GroupId, uint64_t> bytes = {};
  std::string preferred_zone = {};  // for leaders; empty: none
  std::map<GroupId, std::vector<node::GroupStatus::LargeSlot>> large_slots = {};
  node::SlotLoads loads = {};  // only for a rebalance
  NodeId witness = {};         // 0: there is none
  // Each group has a copy of all subscriptions, and of the prefixes of feeds and views. That limits the groups of a node.
  uint64_t groups_of_node_max = UINT64_MAX;

  const NodeFacts* find(NodeId id) const {
    for (const NodeFacts& node : nodes) {
      if (node.id == id) return &node;
    }
    return nullptr;
  }
  bool is_up(NodeId id) const { return find(id) != nullptr && find(id)->up; }
  uint64_t bytes_of(GroupId group) const { return bytes.contains(group) ? bytes.at(group) : 0; }
};

// What the controller has stopped waiting for.
struct Overdue {
  std::set<NodeId> nodes = {};    // down for ShardMap::replace_after_seconds
  std::set<GroupId> groups = {};  // not founded, although there was time enough
};

}  // namespace coterie::shard
