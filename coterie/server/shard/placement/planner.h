// The planner computes the next shard map, for an operator's change or for what has gone wrong. It is pure:
// the caller stores the map by compare-and-set, and plans again if another node was faster. The plans keep the
// version of the map that they began with, so a plan that equals that map changes nothing.
#pragma once

#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/shard/placement/cluster_facts.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

// `map`: state::unsharded_map() if the cluster has none. The error says why the change is refused.
// REQUIRES: the change keeps the limits of shards.h
Result<state::ShardMap> plan_change(const state::ShardMap& map, const ClusterFacts& facts,
                                    const node::ShardChange& change);

struct Repairs {
  state::ShardMap map;
  std::vector<std::string> notes = {};     // what the repairs change, for the log
  std::vector<std::string> problems = {};  // what cannot be repaired, and why
};
// Replaces nodes that are gone, overdue or in the wrong zone, and groups that cannot be founded. Brings
// the moves back in line with the planned slots.
Repairs plan_repairs(const state::ShardMap& map, const ClusterFacts& facts, const Overdue& overdue);

// Whether the group is leaving, and nothing in the map refers to it any more.
bool is_emptied(const state::ShardMap& map, const state::GroupRecord& group);
// Whether most of the group's members are up.
bool has_majority(const state::GroupRecord& group, const ClusterFacts& facts);
// The groups that have a replica on the node, or should get one.
std::vector<GroupId> groups_on(const state::ShardMap& map, NodeId node);
// See ShardWork::pending. The list leaves out that the map still names the `cause` of its last change.
std::vector<std::string> pending_work(const state::ShardMap& map, const ClusterFacts& facts);

// What COTERIE SHARD answers: the differences between two maps.
std::string plan_json(const state::ShardMap& map, const state::ShardMap& next,
                      const ClusterFacts& facts, const node::ShardChange& change);

}  // namespace coterie::shard
