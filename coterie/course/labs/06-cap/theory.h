// How many keys random writes change on both sides of a cut, by theory. All of it follows from one
// model: balls thrown into K boxes (Feller, "An Introduction to Probability Theory and Its
// Applications", volume 1, section IV.2). Means and variances are exact for any K and any number.
#pragma once

#include <cstdint>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::split {

// Keys that were changed by some of so many writes. REQUIRES: keys >= 2
lab::Moments changed(uint64_t keys, uint64_t writes);

// Keys that were changed on both sides, each of which had so many writes: K (1 - (1 - 1/K)^w)^2.
// REQUIRES: keys >= 2
lab::Moments changed_on_both(uint64_t keys, uint64_t writes);

}  // namespace coterie::labs::split
