// The events of a cluster, with their instants: faults, and what became of the nodes. A space-time
// diagram shows them besides the clients.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/tools/torture/fault_schedule.h"

namespace coterie::torture {

struct NodeEvent {
  enum class Kind : uint8_t {
    started,
    killed,
    ended,  // by itself; `how` says how
    wiped,  // its folder was emptied
    paused,
    resumed,
  };

  uint64_t node = 0;
  Kind kind = Kind::started;
  Instant at;
  std::string how{};
};

// A fault that has struck: its nodes are those it was done to.
struct Struck {
  ScheduledFault fault;
  Instant start;
  Instant end = Instant::never();  // it is under way
};

// What has finished in a sharded cluster.
struct MoveCounts {
  uint64_t changes = 0;   // commands of the operator
  uint64_t slots = 0;     // that were seen with another group
  uint64_t replicas = 0;  // that were seen on another node
};

// Both in the order in which they came. Of another store than our own: no nodes, and nothing.
struct ClusterEvents {
  uint64_t nodes = 0;
  std::vector<NodeEvent> events;
  std::vector<Struck> faults;
  std::optional<uint64_t> dropped_packets{};  // none: no fault has worked on packets
};

}  // namespace coterie::torture
