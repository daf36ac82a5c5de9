// The pictures of the lab: what clients are answered during a cut, how replicas differ after it,
// and how many refuse.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/course/labs/06-cap/diverge.h"
#include "coterie/tools/picture/plot/plot.h"

namespace coterie::labs::split {

// What is measured of a cut, and for whom.
struct Drawn {
  uint64_t keys = 0, writes = 0;
  std::vector<Apart> moments;
  double answered_alone = 0, answered_others = 0;  // of the consistent store, 0 to 1
};

picture::Plot answers_plot(const Drawn& drawn);
picture::Plot lost_plot(const Drawn& drawn);

// Replicas that refuse when so many are cut into halves: refused[0] is that of two.
picture::Plot halves_plot(const std::vector<size_t>& refused);

}  // namespace coterie::labs::split
