// The course's comparison of vector clocks (BEGINNER, 5.3), mistakes and all.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/course/algorithms/clock/version_vector.h"

namespace coterie::labs::order {

// Looks at as many entries as the shorter one has, and calls equal clocks concurrent.
clock::Order course_compare(const std::vector<uint64_t>& a, const std::vector<uint64_t>& b);

// The same with the vectors that this lab has, written out with an entry for each of `nodes`.
clock::Order course_compare(const clock::VersionVector& a, const clock::VersionVector& b,
                            uint64_t nodes);

}  // namespace coterie::labs::order
