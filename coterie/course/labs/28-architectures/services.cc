// See services.h.
#include "coterie/course/labs/28-architectures/services.h"

#include "coterie/tools/sim/scripted_network.h"

namespace coterie::labs::structure {

Pages observe(const Shop& shop, uint64_t requests, uint64_t seed) {
  struct Call {};
  const NodeId gateway(1), first(2), last(1 + shop.processes);
  sim::ScriptedNetwork<Call> network({.seed = seed}, last.value);
  const auto is_optional = [&](NodeId process) { return process == last && last != first; };
  uint64_t awaited = 0, needed = 0;  // replies: all, and those that are not optional
  network.on_receive([&](NodeId self, NodeId from, Call) {
    if (self != gateway) return network.send(self, from, {});
    awaited -= 1;
    needed -= is_optional(from) ? 0 : 1;
  });

  Random random(seed);
  Pages pages;
  for (uint64_t i = 0; i < requests; ++i) {
    awaited = needed = 0;
    bool down = false, paused = false;
    for (NodeId process = first; process <= last; process = process.next()) {
      if (process == first || !shop.one_machine) {
        down = random.chance(shop.down);
        paused = random.chance(shop.paused);
      }
      if (!network.running(process)) network.restart(process);
      if (down || (process == last && shop.recommendations_crash)) network.crash(process);
      if (paused) {
        network.pause(process);
        network.after(seconds(1), [&network, process] { network.unpause(process); });
      }
      awaited += 1;
      needed += is_optional(process) ? 0 : 1;
      network.send(gateway, process, {});
    }
    network.run_for(milliseconds(500));
    const bool slow = awaited != 0;
    network.run_for(milliseconds(1500));
    pages.complete.add(awaited == 0);
    if (awaited == 0) pages.slow.add(slow);
    pages.shown.add((shop.has_timeout ? needed : awaited) == 0);
  }
  return pages;
}

}  // namespace coterie::labs::structure
