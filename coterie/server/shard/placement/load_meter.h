// How busy each slot is. Every node counts the keys that its own clients name, so a read that a follower
// serves and a transaction across groups count like any other request, and a slot keeps its figure when it
// moves. Every two seconds a node tells all nodes its averages. Nothing of this is replicated or stored.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "coterie/server/node/messages/shards.h"
#include "coterie/server/shard/groups/groups.h"

namespace coterie::shard {

// The rates of one node, in thousandths of a use per second. Its wire form is format
// (docs/formats/shards.md).
struct LoadReport {
  static constexpr size_t busy_slots_max = 128, slots_in_block = 64;
  struct BusySlot {
    uint16_t slot = 0;
    uint32_t rate = 0;
  };

  std::vector<BusySlot> busy = {};
  std::vector<uint32_t> blocks = {};  // the sums of the other slots
};

LoadReport summarize_loads(
    const node::SlotLoads& loads);  // REQUIRES of both: `loads` has all slots
void add_loads(const LoadReport& report, node::SlotLoads& loads);

class LoadMeter {
 public:
  // `uses`: what the router has counted, by slot; the meter resets the counts. `uses` and `groups` outlive
  // the meter. `nodes` lists the members of the cluster.
  LoadMeter(Groups& groups, std::vector<uint32_t>& uses,
            std::function<std::vector<NodeId>()> nodes);

  void turn(Instant now);
  Instant next_deadline() const;
  node::SlotLoads loads() const;  // of all nodes together

 private:
  struct HeardLoads {
    LoadReport report;
    Instant heard_at;
  };

  Groups& groups_;
  std::vector<uint32_t>& uses_;
  const std::function<std::vector<NodeId>()> nodes_;
  node::SlotLoads own_;
  Instant counted_since_;
  std::map<NodeId, HeardLoads> heard_;
};

}  // namespace coterie::shard
