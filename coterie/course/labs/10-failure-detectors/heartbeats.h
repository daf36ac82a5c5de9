// A peer sends a heartbeat every second, and one that watches it hears most of them. All detectors
// are shown the same ones, so that they differ by their rule alone. What counts is how often each
// suspects a live peer, and how long it needs to find a crash: the two that one must trade for each
// other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/course/algorithms/detect/detector.h"
#include "coterie/course/lab_runner/statistics.h"
#include "coterie/tools/sim/delay.h"

namespace coterie::labs {

inline constexpr Duration interval = seconds(1);
inline constexpr double heartbeats_a_day = 86'400;
inline constexpr uint64_t heartbeats_an_hour = 3'600;  // a run of the lab is an hour

struct Way {
  double loss = 0;  // of each heartbeat, by itself
  sim::Delay delay;

  static Way exponential(double loss, Duration mean) {
    return {loss, sim::Delay::exponential({}, mean)};
  }
};

struct Arrival {
  Instant at;
  uint64_t sequence = 0;
  bool operator<(const Arrival& other) const {
    return at != other.at ? at < other.at : sequence < other.sequence;
  }
};

// The peer stays up; but from time to time we ask what would be if it had crashed just now.
struct Crash {
  Instant at;
  uint64_t sent = 0;  // heartbeats up to then; those under way still arrive
  size_t next = 0;    // the first arrival after it
};

struct Heartbeats {
  uint64_t sent = 0;  // 1 at time 0, then one each interval
  std::vector<Arrival> arrivals;
  std::vector<Crash> crashes;
};
Heartbeats send_heartbeats(uint64_t count, const Way& way, uint64_t seed);

struct Judged {
  lab::Share false_alarms;  // hits: the live peer was suspected; count: heartbeats sent
  lab::Sample stretches;    // the same in consecutive stretches, for an honest error
  lab::Sample detection_s;  // from a crash to the suspicion that lasts; 0 if there was one already
};
Judged judge(const Heartbeats& heartbeats, const detect::Detector& detector);

}  // namespace coterie::labs
