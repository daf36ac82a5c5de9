// Restores a sharded cluster as a sharded one. The restore is run once for each new node, and all runs
// compute the same placement. Each group is written to one node as its only member, and the control
// group to the first. When the nodes run, the groups copy themselves to their other nodes.
//
// A group's identity is derived from the backup, the point and the list of nodes. So directories that were
// restored to different points never form one cluster.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "coterie/operate/backup/snapshot_reader.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::backup {

class RestoredGroups final : public GroupTaker {
 public:
  using Write = std::function<Result<void>(const state::GroupRecord&, const state::State&)>;

  // `write` gets each data group of `node`. `now`: as for for_new_cluster().
  // REQUIRES: `node` is one of `nodes`
  RestoredGroups(std::set<NodeId> nodes, NodeId node, WallTime now, Write write);

  Result<void> begin(const PartHeader& snapshot) override;
  bool wants(GroupId group) const override;
  // Fault::invalid: the cluster was not sharded.
  Result<void> take(GroupId group, state::State state) override;

  // Once the control group has been taken.
  const state::State& control() const { return *control_; }
  const state::ShardMap& map() const;
  bool has_control_group() const { return node_ == *nodes_.begin(); }

 private:
  Result<void> take_control(const state::State& restored);
  void place_groups(state::ShardMap& map) const;
  Result<state::State> renewed(state::StateData data) const;
  Result<void> write_group(const state::GroupRecord& record, state::StateData data);
  bool is_absent(const state::GroupRecord& record) const;

  const std::set<NodeId> nodes_;
  const NodeId node_;
  WallTime now_;
  const Write write_;
  PartHeader snapshot_;
  bool lacks_feed_entries_ = false;
  std::optional<state::State> control_;
};

}  // namespace coterie::backup
