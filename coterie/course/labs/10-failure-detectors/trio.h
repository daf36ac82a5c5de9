// Three nodes that send each other heartbeats: what the first of them thinks of the other two.
#pragma once

#include <cstddef>

#include "coterie/base/time.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/labs/10-failure-detectors/heartbeats.h"

namespace coterie::labs {

// How many of two healthy peers the first node calls dead: our own heartbeater, and the course's
// code (course.h) on the same heartbeats.
struct Accused {
  size_t ours = 0, course = 0;
};
struct Healthy {
  Accused at_start;     // before the first heartbeat can have come
  Accused after_10_s;   // the course's example, which has no receiver
  Accused clock_ahead;  // then the wall clock is set an hour ahead
};
Healthy watch_healthy();

// Nothing passes from the first node to the second, but all other ways are open, and all three
// live. How many are called dead by somebody?
struct OneWay {
  size_t by_heartbeats = 0;
  size_t by_swim = 0;  // who asks a third before it suspects
};
OneWay cut_one_way(bool alone);  // nobody is asked

// One node hangs, another one fails at the same moment, and the first has a fixed timeout. Nothing
// is lost, so that only the two causes differ.
lab::Story tell_slow_or_dead(Duration timeout, Duration mean_delay, uint64_t seed);

}  // namespace coterie::labs
