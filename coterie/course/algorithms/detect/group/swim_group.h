// A whole SWIM group on a message simulator, ready to be watched: for tests and labs. The machine
// itself (swim.h) knows no simulator.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "coterie/course/algorithms/detect/swim.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::detect {

struct SwimGroup {
  sim::MessageSimulator<Swim> simulator;
  std::vector<NodeId> everybody;
  std::function<void(NodeId, const MemberEvent&)> on_event;

  // All know each other from the start.
  SwimGroup(uint64_t members, const SwimOptions& options, const sim::Path& path = {})
      : simulator({.seed = options.seed, .path = path}) {
    for (uint64_t i = 1; i <= members; ++i) everybody.emplace_back(i);
    for (const NodeId member : everybody) {
      simulator.add(member, [this, options](NodeId self, Now now) {
        return Swim(self, everybody, options, now);
      });
    }
    simulator.on_effects([this](NodeId node, const Swim::Effects& effects) {
      if (!on_event) return;
      for (const MemberEvent& event : effects.events) on_event(node, event);
    });
  }

  // How many of those that run hold it to be so.
  size_t hold(NodeId member, Standing standing) const {
    size_t count = 0;
    for (const NodeId node : everybody) {
      if (!simulator.running(node)) continue;
      const Claim* claim = simulator.machine(node).find(member);
      if (claim != nullptr && claim->standing == standing) ++count;
    }
    return count;
  }
  SwimCounters counters() const {
    SwimCounters sum;
    for (const NodeId node : everybody) {
      if (!simulator.running(node)) continue;
      const SwimCounters& own = simulator.machine(node).counters();
      sum.sent += own.sent, sum.probes += own.probes;
      sum.unanswered += own.unanswered, sum.objections += own.objections;
    }
    return sum;
  }
};

}  // namespace coterie::detect
