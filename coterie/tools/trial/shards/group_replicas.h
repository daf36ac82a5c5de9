// Looks into the nodes of a sharded cluster: at the map, and at the replicas of each group.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/tools/trial/fault_injector.h"

namespace coterie::trial {

class GroupReplicas final : public FaultInjector::DataGroups {
 public:
  explicit GroupReplicas(sim::Simulation& simulation)
      : simulation_(simulation), nodes_(simulation.nodes()) {}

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
  // A clause for each group.
  std::string standing() const;

  bool are_whole() const override;
  std::optional<NodeId> some_leader(uint64_t seed) const override;
  std::string some_prefix(NodeId node, uint64_t seed) const override;
  std::string prefix_of(std::string_view file) const override;

  // Also the replicas that replica() hides, because their node's map does not have their identity yet.
  std::vector<std::pair<GroupId, const node::Group*>> running_on(NodeId node) const;

 private:
  ServedNode* served(NodeId node) const;
  const std::vector<NodeId>& members_of(const state::GroupRecord& group) const;
  bool is_whole(const state::GroupRecord& group, NodeId node) const;
  std::optional<std::string> unsettled(const state::GroupRecord& group) const;
  std::optional<std::string> left_behind(const state::ShardMap& map, NodeId node) const;

  sim::Simulation& simulation_;
  const std::vector<NodeId> nodes_;
};

}  // namespace coterie::trial
