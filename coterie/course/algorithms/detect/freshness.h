// Freshness points. A timeout that starts anew with each heartbeat has a flaw: one that came late
// by chance extends trust by just as much, so a crash right after it is found late, and one that
// came early shortens trust for no reason. Here the moment at which heartbeat i must have come does
// not depend on when others came: it is when i was sent, plus a margin. See detector.h.
//
// Chen, Toueg & Aguilera, "On the Quality of Service of Failure Detectors", 2002. Assumes: the peer
// may crash, heartbeats every `interval` are lost and delayed independently and alike, clocks do
// not drift. Guarantees: a crash is found within interval + delta, whatever the delays were; among
// all detectors with that bound and that rate of heartbeats none suspects a live peer for a smaller
// share of the time. How often it errs is computed by nfd_s_accuracy() in theory.h.
#pragma once

#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/course/algorithms/detect/heard.h"
#include "coterie/course/algorithms/detect/recent.h"

namespace coterie::detect {

// NFD-S: the watcher knows when heartbeats are sent, as clocks are synchronised. Heartbeat i is
// sent at first_sent + (i - 1) * interval by the watcher's clock; from `delta` after that on, the
// peer is trusted only if i or a newer one has come.
struct NfdS {
  static constexpr const char* name = "freshness points";
  Duration interval = seconds(1);
  Duration delta = seconds(1);
  Instant first_sent;  // of one incarnation of the peer: with the next, begin a new detector

  Instant trusted_until(const Heard& heard) const {
    return first_sent + interval * static_cast<int64_t>(heard.sequence) + delta;
  }
};

// NFD-E: clocks are not synchronised. When the next heartbeat is to be expected is estimated from
// the last `window` that came, and `alpha` is allowed on top: as much as delta above the mean
// delay.
class NfdE {
 public:
  static constexpr const char* name = "estimated freshness points";
  struct Options {
    Duration interval = seconds(1);
    Duration alpha = seconds(1);
    uint32_t window = 32;  // at most Recent::limit_max
  };

  explicit NfdE(const Options& options) : options_(options), recent_(options.window) {}

  Instant trusted_until(const Heard& heard);

 private:
  Options options_;
  // How much later than the first of this incarnation, shifted to its sequence, each one came.
  Recent recent_;
  Instant origin_;
};

}  // namespace coterie::detect
