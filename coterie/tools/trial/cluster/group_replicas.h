// Looks into the nodes of a cluster: at the map, and at the replicas of each group.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/tools/trial/cluster/served_node.h"

namespace coterie::trial {

class GroupReplicas {
 public:
  explicit GroupReplicas(sim::Simulation& simulation)
      : simulation_(simulation), nodes_(simulation.nodes()) {}

  // Only these count. At first all nodes do.
  void set_members(const std::vector<NodeId>& members) { nodes_ = members; }
  size_t member_count() const { return nodes_.size(); }

  // The newest that a running node has. nullptr: there is none. Valid until the next event.
  const state::ShardMap* map() const;
  // nullptr: the node is down, or has no replica of the group.
  const node::Replica* replica(NodeId node, GroupId group) const;
  std::vector<GroupId> held_by(NodeId node) const;  // with the control group
  std::optional<NodeId> leader_of(GroupId group) const;

  // What keeps the healed cluster from being at rest, in words. None: the map is settled, no lock,
  // decision or import is left, and the replicas of each group have applied the same entries.
  std::optional<std::string> unsettled() const;
  // What is wrong with a cluster that is at rest: with the owners of slots and keys, or the digests.
  std::optional<std::string> wrong_at_rest() const;
  // Names a replica of a data group that is not quiescent. None: all do.
  std::optional<std::string> still_awake() const;
  // A clause for each group.
  std::string standing() const;

  // Each data group has three voters at least, and all its members have all their data.
  bool are_whole() const;
  // These two choose a group by the seed, which may be the control group.
  std::optional<NodeId> some_leader(uint64_t seed) const;
  std::string some_prefix(NodeId node, uint64_t seed) const;  // of a replica's files
  static std::string prefix_of(std::string_view file);

  // No client uses these keys. A group with few slots may get none.
  std::map<GroupId, std::string> key_of_each_group() const;
  // The state of the group that has the key. REQUIRES: the cluster is at rest
  const state::State& state_with(std::string_view key) const;

 private:
  ServedNode* served(NodeId node) const { return served_at(simulation_, node); }
  const std::vector<NodeId>& members_of(const state::GroupRecord& group) const;
  bool is_whole(const state::GroupRecord& group, NodeId node) const;
  std::optional<std::string> unsettled(const state::GroupRecord& group) const;
  std::optional<std::string> left_behind(const state::ShardMap& map, NodeId node) const;

  sim::Simulation& simulation_;
  std::vector<NodeId> nodes_;
};

}  // namespace coterie::trial
