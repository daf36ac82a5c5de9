// The rate of false suspicions of the phi accrual detector, against the one that it promises: at
// phi 3 one wait in a thousand would be that long. The promise assumes that waits are normally
// distributed. Here the peer is always up, so every suspicion is false.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "coterie/course/lab_runner/statistics.h"
#include "coterie/course/labs/10-failure-detectors/heartbeats.h"

namespace coterie::labs {

inline constexpr std::array phis = {1, 2, 3, 4, 5, 6, 7, 8};

// For each of `phis`: before how many heartbeats the silence had reached it, a mistake each time.
using Surprises = std::array<lab::Share, phis.size()>;
Surprises surprises(const Heartbeats& heartbeats);

// How often that would be by theory, of all heartbeats.
double promised(int phi);  // 10^-phi

// One that arrives a second after the one before, give or take a tenth, normally distributed: just
// what the detector assumes.
Heartbeats normal_heartbeats(uint64_t count, uint64_t seed);

}  // namespace coterie::labs
