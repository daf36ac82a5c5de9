// A Watch gives recorded heartbeats to one detector and reports each change of its verdict, to the
// nanosecond: what is needed to compare detectors on the same heartbeats, and to measure how often
// each is wrong. A Heartbeater (heartbeater.h) does the like for a node that runs.
//
//   std::vector<Change> changes;
//   Watch watch{Detector(FixedTimeout{seconds(3)})};
//   for (const auto& [sequence, at] : arrivals) watch.heard(sequence, at, changes);
//   watch.silent(end, changes);
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/course/algorithms/detect/detector.h"

namespace coterie::detect {

struct Change {
  Instant at;
  bool suspected = false;  // else trusted (again)

  bool operator==(const Change&) const = default;
};

class Watch {
 public:
  explicit Watch(Detector detector);

  // Both append to `changes`: in turn suspected and trusted, the first heartbeat being the first
  // trust. REQUIRES: times do not go back.
  void heard(uint64_t sequence, Instant at, std::vector<Change>& changes);
  void silent(Instant until, std::vector<Change>& changes);  // nothing more was heard until then

  const Detector& detector() const { return detector_; }

 private:
  Detector detector_;
  bool trusts_ = false;
};

}  // namespace coterie::detect
