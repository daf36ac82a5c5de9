// Tells a group that only this node cannot reach from one that is down for everybody. In the first case
// clients should go elsewhere. In the second they must stay, or no node would serve the other groups.
//
// Once a second, each node tells its peers how many groups it misses. A node gives way only to one that
// misses fewer, so some node always remains (docs/decisions/0101-slow-and-broken-links.md).
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "coterie/server/shard/groups/node_groups.h"

namespace coterie::shard {

class ReachWatch {
 public:
  // `groups` outlives it. `was_running`: as in Sharding. REQUIRES: groups.map() != nullptr
  ReachWatch(NodeGroups& groups, bool was_running);

  // It needs no turns of its own.
  bool is_due(Instant now) const { return is_on_ && (gives_way_ || now >= look_at_); }
  // `takes_clients`: nothing else keeps them from this node. REQUIRES: is_due(now)
  void turn(Instant now, bool takes_clients);
  // A group for whose sake clients should use another node. 0: there is none.
  GroupId group_out_of_reach() const;

 private:
  // This is format (docs/formats/shards.md).
  struct Report {
    uint32_t missed_groups = 0;
    bool takes_clients = false;
    bool hears_receiver = false;
  };
  struct HeardReport {
    Report report = {};
    int64_t look = 0;
  };

  std::vector<GroupId> missed_groups() const;
  void compare_with_peers(size_t missed);

  NodeGroups& groups_;
  const bool is_on_;
  bool gives_way_;  // at a start, until it reaches all groups or has had time to hear its peers
  std::map<NodeId, HeardReport> reports_;
  Instant look_at_{INT64_MIN};
  // Time is counted in looks, so a long command does not make the peers seem silent.
  int64_t looks_ = 0;
  int64_t looks_behind_ = 0;  // in a row, at which a peer missed fewer groups
  size_t missed_before_ = 0;
};

}  // namespace coterie::shard
