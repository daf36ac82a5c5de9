// A shop's page needs all of its parts but the last, the recommendations. The parts run in one
// process or in one each, and a gateway calls all processes at once. At each request a process may
// be down, or stand still for a second.
#pragma once

#include <cstdint>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::structure {

struct Shop {
  uint64_t processes = 1;
  double down = 0, paused = 0;         // probabilities
  bool recommendations_crash = false;  // and take their process with them
  bool has_timeout = true;             // after 2 s the gateway goes on without recommendations
  bool one_machine = false;            // all processes are down or paused together
};

struct Pages {
  lab::Share complete;
  lab::Share slow;   // of the complete ones
  lab::Share shown;  // complete, or without recommendations
};

Pages observe(const Shop& shop, uint64_t requests, uint64_t seed);

}  // namespace coterie::labs::structure
