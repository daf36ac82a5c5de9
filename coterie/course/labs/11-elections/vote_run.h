// Elections by majority, with the voters of elect/course_vote.h: Raft's rules as the paper has
// them, or with the mistakes of the course.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "coterie/base/time.h"
#include "coterie/course/algorithms/elect/course_vote.h"

namespace coterie::labs {

// As in figure 16 of the paper: servers whose logs end differently, least timeout 150 ms, and a
// leader that crashes within a heartbeat interval after it was heard. The followers wait since they
// heard it, so that somebody can lead again less than 150 ms after the crash.
inline constexpr size_t paper_nodes = 5;
inline constexpr Duration paper_timeout = milliseconds(150);
inline constexpr Duration paper_patience = seconds(10);

struct PaperElection {
  size_t nodes = paper_nodes;
  Duration spread;     // by how much the waits differ at most
  int64_t slower = 1;  // messages take so many times as long
  // Nobody hears a last heartbeat: the nodes start one after the other, all within so long, and
  // each begins to wait when it starts. REQUIRES: < paper_timeout, so that nobody stands before all
  // are there
  Duration apart_at_start = {};
};
// How long there is no leader after the crash; none: nobody was elected within paper_patience.
std::optional<Duration> paper_outage(const PaperElection& election, uint64_t seed);

struct Reigns {
  bool again = false;  // after the first leader crashed, there was another
  bool twice = false;  // two nodes led in one term
};

// Five nodes elect a leader, it crashes, others restart now and then.
Reigns elect_again(const elect::CourseMistakes& mistakes, uint64_t seed);

}  // namespace coterie::labs
