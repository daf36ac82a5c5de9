// The condition of a sharded cluster as one node sees it. INFO, the status, the metrics and the console
// are all made from it (docs/operate/monitoring.md). What it says of data groups may be a second old.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/server/node/messages/router_counters.h"
#include "coterie/server/node/messages/shards.h"

namespace coterie::node {

struct GroupHealth {
  state::GroupRecord record;
  GroupStatus status;
  uint64_t slots = 0;
  bool is_here = false;  // this node has a replica

  bool is_control() const { return record.id == state::control_group; }
  // The voters that its leader hears, counting itself. 0: it has no leader.
  uint64_t copies_up() const;
};

struct MoveHealth {
  GroupId from, to;
  uint64_t slots = 0;  // that are left
  // For how long this node has seen `from` get no further with any of its moves.
  Duration stalled = {};
  std::string error = {};  // as in MoveReport
};

struct ShardHealth {
  uint64_t version = 0;             // of the map
  std::vector<GroupHealth> groups;  // ordered by id; the first is the control group
  std::vector<MoveHealth> moves;
  std::vector<std::string> pending, problems;  // as in ShardWork
  RouterCounters routing;
  uint64_t own_bytes = 0;  // the data of this node's replicas

  bool settled() const { return pending.empty(); }
  uint8_t memory_level() const;   // state::MemoryLevel of the fullest group
  uint64_t limit_bytes() const;   // of all groups that own slots; 0: one of them has none
  double fullest_share() const;   // the largest part of its limit that any group uses
  uint64_t credit_bytes() const;  // of all groups
};

// One object on one line. Fields are only ever added.
std::string shard_health_json(const ShardHealth& health);
// The lines of INFO's section.
std::string shard_health_info(const ShardHealth& health);

}  // namespace coterie::node
