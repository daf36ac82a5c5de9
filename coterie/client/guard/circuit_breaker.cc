// See circuit_breaker.h.
#include "coterie/client/guard/circuit_breaker.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::guard {

const char* breaker_state_name(BreakerState state) {
  switch (state) {
    case BreakerState::closed:
      return "closed";
    case BreakerState::open:
      return "open";
    case BreakerState::half_open:
      return "half-open";
  }
  return "?";
}

CircuitBreaker::CircuitBreaker(const Options& options, Instant now)
    : options_(options), window_(options.window, slots, now), since_(now) {
  COTERIE_ASSERT(options.probes > 0);
  COTERIE_ASSERT(options.failure_percent > 0 && options.failure_percent <= 100);
}

std::optional<CircuitBreaker::Permit> CircuitBreaker::admit(Instant now) {
  if (when(now) > now) return std::nullopt;
  if (state_ == BreakerState::open) change(BreakerState::half_open, {}, now);
  if (state_ == BreakerState::half_open) {
    if (probes_passed_ == options_.probes) {
      COTERIE_COVERAGE_MARK("breaker: probes were never heard of");
      change(BreakerState::half_open, {}, now);
    }
    ++probes_passed_;
    since_ = now;
  }
  return Permit{period_};
}

void CircuitBreaker::record(Permit permit, Outcome outcome, Instant now) {
  if (permit.period != period_) {
    COTERIE_COVERAGE_MARK("breaker: an outcome of an earlier period");
    return;
  }
  const bool failed = !is_answer(outcome);
  if (state_ == BreakerState::half_open) {
    probes_answered_ += failed ? 0 : 1;
    if (failed) {
      change(BreakerState::open, {probes_answered_ + 1, 1}, now);
    } else if (probes_answered_ == options_.probes) {
      change(BreakerState::closed, {probes_answered_, 0}, now);
    }
    return;
  }
  Calls& calls = window_.at(now);
  ++calls.all;
  calls.failed += failed ? 1 : 0;
  if (!failed) return;
  const Calls sum = recent(now);
  if (sum.all >= options_.calls_min && sum.failed * 100 >= sum.all * options_.failure_percent) {
    change(BreakerState::open, sum, now);
  }
}

Instant CircuitBreaker::when(Instant now) const {
  switch (state_) {
    case BreakerState::closed:
      return now;
    case BreakerState::open:
      return std::max(now, since_ + options_.open_for);
    case BreakerState::half_open:
      if (probes_passed_ < options_.probes) return now;
      return std::max(now, since_ + options_.probe_timeout);
  }
  return now;
}

CircuitBreaker::Calls CircuitBreaker::recent(Instant now) const {
  Calls sum;
  window_.each(now, [&](const Calls& calls) {
    sum.all += calls.all;
    sum.failed += calls.failed;
  });
  return sum;
}

void CircuitBreaker::change(BreakerState to, const Calls& why, Instant now) {
  if (transitions_.size() == transitions_max) transitions_.erase(transitions_.begin());
  transitions_.push_back({now, state_, to, why.all, why.failed});
  state_ = to;
  since_ = now;
  ++period_;
  probes_passed_ = probes_answered_ = 0;
  if (to == BreakerState::closed) window_ = {options_.window, slots, now};
}

std::string transition_text(const CircuitBreaker::Transition& transition) {
  std::string text =
      fmt::format("{:.3f} s: {} -> {}", Duration{transition.at.ns}.seconds(),
                  breaker_state_name(transition.from), breaker_state_name(transition.to));
  if (transition.calls > 0) {
    text += fmt::format(", {} of {} calls failed", transition.failures, transition.calls);
  }
  return text;
}

}  // namespace coterie::guard
