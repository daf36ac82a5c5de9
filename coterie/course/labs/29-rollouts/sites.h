// One of several sites is drained: a balance::Pool of sites sends its sessions to the others, a
// tenth at a time. They must have room for them.
//
// Veeraraghavan et al., "Maelstrom: Mitigating Datacenter-level Disasters by Draining
// Interdependent Traffic Safely and Efficiently", 2018.
#pragma once

#include <cstdint>

namespace coterie::labs::deploy {

struct SiteDrain {
  uint32_t moved_percent = 0;
  double busiest = 0;  // what is then asked of another site, as a share of its capacity
  double refused = 0;  // share of all sessions
};

// Each site can hold 200 sessions and has `load` of that. `careful`: before each step the others'
// load is measured, and the drain stops if the step would not fit.
// REQUIRES: sites >= 2, 0.01 <= load <= 1
SiteDrain drain_site(uint32_t sites, double load, bool careful);

}  // namespace coterie::labs::deploy
