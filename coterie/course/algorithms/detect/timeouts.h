// The simplest rules: a peer is trusted for so long after each heartbeat. See detector.h.
#pragma once

#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/course/algorithms/detect/heard.h"

namespace coterie::detect {

// Suspects a peer that was silent for `timeout`. The oldest rule, and a fine one where the longest
// delay is known: in a synchronous system with heartbeats every `interval` that take less than D, a
// timeout of interval + D suspects no live peer. (One who asks and waits for an answer must wait
// for two ways and the work between: 2D + P.) A crash is found within timeout + D.
struct FixedTimeout {
  static constexpr const char* name = "fixed timeout";
  Duration timeout = seconds(3);

  Instant trusted_until(const Heard& heard) const { return heard.at + timeout; }
};

// Suspects a peer when `missed` heartbeats in a row have not come. A timeout of just
// missed * interval is not that rule: the last of them is then due at the very moment of the
// verdict, and half the time a little late, so that one fewer need be lost. `slack` is how late one
// may be and not count as missed. With independent loss p and delays that vary by less than the
// slack, a false alarm takes `missed` losses in a row (heartbeats_until_false_alarm() in
// theory.h).
struct MissedHeartbeats {
  static constexpr const char* name = "missed heartbeats";
  Duration interval = seconds(1);
  uint32_t missed = 3;
  Duration slack = interval / 2;

  Instant trusted_until(const Heard& heard) const { return heard.at + interval * missed + slack; }
};

// Learns from its mistakes: each time a suspected peer is heard again, the timeout grows.
//
// Chandra & Toueg, "Unreliable Failure Detectors for Reliable Distributed Systems", 1996: the
// implementation of an eventually perfect detector in partial synchrony. Assumes: crashes; there
// are bounds on delay and speed, but nobody knows them, and they may hold only from some time on,
// from when on nothing is lost either. Guarantees: from some later time on it suspects all that
// have crashed and nobody else, if only `timeout_max` is above the bounds. What it pays: a single
// bad hour makes it slow for good.
struct EventuallyPerfect {
  static constexpr const char* name = "eventually perfect";
  Duration timeout = seconds(1);          // of today
  Duration growth = milliseconds(500);    // with each mistake
  Duration timeout_max = seconds(3'600);  // it grows no further
  uint64_t mistakes = 0;

  Instant trusted_until(const Heard& heard);
};

}  // namespace coterie::detect
