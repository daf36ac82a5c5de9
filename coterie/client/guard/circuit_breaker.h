// A circuit breaker stops calls to a service that has failed most of the last ones. The next would
// fail, too, only later: the caller waits in vain, and the service cannot recover. So the breaker
// opens and refuses at once, and tries from time to time whether it may close.
//
// Nygard, "Release It!", 2007, section 5.2.
//
//   closed     calls pass. Opens when, of at least `calls_min` in the window, `failure_percent`
//              or more failed.
//   open       calls are refused. After `open_for` the next call makes it half-open.
//   half-open  `probes` calls pass and the others are refused. One failure opens it again; when all
//              are answered it closes, and begins with an empty window.
//
// Only silence and refused connections are failures: an error of the application is an answer, and
// one client's wrong password must not cut off the others. Outcomes of calls that were let through
// before the last change of state decide nothing: a slow answer from before the outage is no news.
//
// One breaker guards one endpoint. It sends nothing of its own: a probe is a call that was to be
// made anyway. Constant time, bounded memory.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/client/guard/outcome.h"
#include "coterie/client/guard/sliding_window.h"

namespace coterie::guard {

enum class BreakerState : uint8_t { closed, open, half_open };
const char* breaker_state_name(BreakerState state);

class CircuitBreaker {
 public:
  struct Options {
    Duration window = seconds(10);
    uint64_t calls_min = 20;  // fewer say nothing
    uint64_t failure_percent = 50;
    Duration open_for = seconds(5);
    uint64_t probes = 3;
    // Probes of which nothing was heard for so long are given up, and others pass: a caller that
    // crashed must not keep the breaker half-open for ever. Longer than any attempt takes.
    Duration probe_timeout = seconds(60);
  };
  // Given to a call that may pass; handed back with its outcome.
  struct Permit {
    uint64_t period = 0;
  };
  struct Transition {
    Instant at;
    BreakerState from = BreakerState::closed;
    BreakerState to = BreakerState::closed;
    uint64_t calls = 0;     // that were decisive: of the window, or the probes
    uint64_t failures = 0;  // of these
  };
  static constexpr size_t transitions_max = 32;

  // Closed. REQUIRES: window >= 10 ns; probes > 0; failure_percent 1 to 100
  CircuitBreaker(const Options& options, Instant now);

  // Whether a call may be made now; nothing: it may not. record() is called for each that may.
  std::optional<Permit> admit(Instant now);
  void record(Permit permit, Outcome outcome, Instant now);

  // When admit() will let a call through if nothing is recorded before; `now` if it would at once.
  Instant when(Instant now) const;
  BreakerState state() const { return state_; }
  // The latest, oldest first; at most transitions_max.
  const std::vector<Transition>& transitions() const { return transitions_; }

 private:
  struct Calls {
    uint64_t all = 0;
    uint64_t failed = 0;
  };
  static constexpr size_t slots = 10;

  Calls recent(Instant now) const;
  void change(BreakerState to, const Calls& why, Instant now);

  Options options_;
  BreakerState state_ = BreakerState::closed;
  uint64_t period_ = 0;           // counts the changes of state
  SlidingWindow<Calls> window_;   // while closed
  Instant since_;                 // of the state; while half-open, of the last probe
  uint64_t probes_passed_ = 0;    // while half-open
  uint64_t probes_answered_ = 0;  // of these
  std::vector<Transition> transitions_;
};

// "12.300 s: closed -> open, 12 of 20 calls failed"
std::string transition_text(const CircuitBreaker::Transition& transition);

}  // namespace coterie::guard
