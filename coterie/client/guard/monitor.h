// A monitor of a service: operations and bytes a second, latencies, and how many operations ended
// how, all over the last minute. Every operation is followed from the moment it was due to its
// outcome.
//
// An operation is measured from when it was *due*, not from when it was sent. A client that waits
// for an answer before it sends the next request asks nothing while the service stands still: a
// second of standstill shows as one slow call instead of all those that should have been made in
// it. This error is called coordinated omission (Tene, "How NOT to Measure Latency", 2013). With a
// schedule, and latency against it, all of them show.
//
// Time is monotonic: a clock that is set does not make an operation last an hour.
// Memory: at most 30 KiB for each slot and for the total, however many operations.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/client/guard/histogram.h"
#include "coterie/client/guard/outcome.h"
#include "coterie/client/guard/sliding_window.h"

namespace coterie::guard {

// Operations that ended in a stretch of time.
struct Tally {
  std::array<uint64_t, outcome_count> outcomes{};  // by Outcome
  uint64_t bytes = 0;
  Histogram latency_ns;  // from when they were due, whatever their outcome
  Duration covered;      // the stretch

  uint64_t count(Outcome outcome) const { return outcomes[static_cast<size_t>(outcome)]; }
  uint64_t operations() const { return latency_ns.count(); }
  double per_second() const;  // operations; 0 while no time is covered
  double bytes_per_second() const;
  void merge(const Tally& other);  // all but `covered`
};

class Monitor {
 public:
  struct Options {
    Duration window = seconds(60);
    size_t slots = 12;  // the window moves in steps of window / slots
  };
  struct Operation {
    Instant due;
  };

  Monitor(const Options& options, Instant now);

  // An operation that was, or is, due then: by a schedule, not by when the client came round to it.
  // end() is called once for each.
  Operation begin(Instant due);
  // REQUIRES: it has begun and not ended
  void end(const Operation& operation, Outcome outcome, uint64_t bytes, Instant now);

  uint64_t under_way() const { return under_way_; }  // what never ends shows here alone
  Tally recent(Instant now) const;                   // of the window
  Tally total(Instant now) const;                    // since the beginning

 private:
  Instant began_;
  uint64_t under_way_ = 0;
  Tally total_;
  SlidingWindow<Tally> window_;
};

}  // namespace coterie::guard
