// Split votes. Each follower has an election timeout of its own, and the first asks for votes. One
// that also stands before that request has come keeps its vote for itself; when too many do, nobody
// has a majority, and all must wait again.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/base/time.h"

namespace coterie::labs {

inline constexpr Duration first_vote_delay = milliseconds(15);  // of each message

struct FirstVote {
  size_t stood = 0;      // in the first term after the leader's crash
  bool elected = false;  // one of them
};
// One such election by Raft's rules, without pre-vote; the waits differ by up to `spread`.
FirstVote first_vote(size_t nodes, Duration spread, uint64_t seed,
                     Duration delay = first_vote_delay);

// How often it is so. Of m waits that are spread evenly over W, more than k others end within l of
// the first as often as m coins that fall with l/W show more than k (order statistics: David &
// Nagaraja 2003, section 2.3). The first has the votes of all others that wait, so it wins while
// these, and itself, are a majority.
double stands_alone(size_t nodes, Duration spread);  // (1 - l/W)^m
double splits(size_t nodes, Duration spread);

}  // namespace coterie::labs
