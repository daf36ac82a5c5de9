// Counts two things by simulation: how many replicas may still serve when a cut goes through the
// middle, and how often a read finds what was just written when both ask few replicas.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/course/algorithms/quorum/sizes.h"
#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::split {

// So many replicas, the production Raft machines, are cut into halves that are as even as can be.
// How many refuse a read two seconds later? `own_memory`: none of them asks whether it is up to
// date.
size_t refuse_when_halved(size_t replicas, bool own_memory, uint64_t seed);

// No cut, no leader: a client writes through one replica, and another reads at once through any.
// How often the read finds it.
lab::Share fresh_reads(const quorum::ReadWrite& sizes, uint64_t reads, uint64_t seed);

}  // namespace coterie::labs::split
