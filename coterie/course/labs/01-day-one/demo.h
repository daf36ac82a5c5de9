// The five steps of the course's first day: a message, a broadcast, replication, a failure,
// recovery; as the course has them, over a network that delays by 10 to 50 ms and loses one message
// in twenty.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "coterie/base/time.h"
#include "coterie/tools/picture/run.h"
#include "coterie/tools/sim/delay.h"

namespace coterie::labs {

inline constexpr Duration quickest = milliseconds(10), slowest = milliseconds(50);
inline constexpr int64_t step_ms = 300;  // from one step to the next, in the story

// Of what a node holds, version and connections: the same in all pictures.
uint64_t colour_of(std::string_view data);

struct CourseDemo {
  double delay_ms = 0;           // of the first message; 0: it was lost
  uint64_t reached = 0;          // of the two others, by the broadcast
  uint64_t reached_few = 0;      // the same, while one of them is down
  uint64_t arrived = 0;          // of the five messages of the whole demo
  bool back_up_to_date = false;  // the failed node has what was written in the meantime
  std::optional<picture::Run> story;
};
CourseDemo run_course_demo(double loss, uint64_t seed, bool story, Duration longest = slowest);

// The three nodes' copies of a value differ in the end.
// The course's replicate_data(), if it used its network; by one node, or by two at once.
bool copies_differ(double loss, uint64_t seed, int writers);

// A broadcast to two over reliable links: sent again until it is confirmed. `once`: the mistake.
// Returns how many it has reached.
uint64_t broadcast_confirmed(double loss, uint64_t seed, bool once);

}  // namespace coterie::labs
