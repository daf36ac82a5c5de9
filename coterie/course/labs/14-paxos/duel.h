// Duelling proposers: in single-decree Paxos two nodes propose at the same moment, and each tries
// again when it is outbid. Lamport, "Paxos Made Simple", 2001, section 2.4.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/course/labs/14-paxos/group.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::consensus {

inline constexpr uint64_t rounds_watched = 8;

struct Duel {
  uint64_t failed_rounds = rounds_watched;  // before the one that chose a value
  size_t values_chosen = 0;                 // as the acceptors' disks have it
};
Duel duel(const Given& given, uint64_t seed);

// One that takes some rounds, if a few seeds from this one on have such a duel.
picture::Run tell_duel(const Given& given, uint64_t seed);

}  // namespace coterie::labs::consensus
