// Whether a node has the memory for its replicas while the moves of a shard map are carried out.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "coterie/base/result.h"
#include "coterie/server/shard/placement/cluster_facts.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::shard {

class MemoryNeeds {
 public:
  MemoryNeeds(const state::ShardMap& map, const ClusterFacts& facts);

  // The most that a group holds before or after the moves. REQUIRES of all: the groups are in the map
  uint64_t of_group(GroupId group) const { return peaks_.at(group); }
  // The memory that a node needs for replicas of these groups. Slots that move between two of
  // the groups count once.
  uint64_t of_node(const std::set<GroupId>& groups) const;
  bool fit(const std::set<GroupId>& groups, const NodeFacts& node) const;

 private:
  std::map<GroupId, uint64_t> present_, peaks_;
  std::map<GroupId, std::map<GroupId, uint64_t>> arriving_;  // by target and source
};

std::string mebibytes_text(uint64_t bytes);

// Refuses `next` if a node would exceed its ceiling, unless that node is at least as full with `map`.
Result<void> check_memory(const state::ShardMap& map, const state::ShardMap& next,
                          const ClusterFacts& facts);

}  // namespace coterie::shard
