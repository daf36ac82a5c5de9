// A follower's reading of log time between entries. Each reply to a request for a read index says
// where the leader's log time stands, and the follower goes on from there by its monotonic clock.
// The reply that lets a read be served was sent after the read arrived, so the reading lies between
// the arrival of the read and its answer.
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::node {

class LeaderClock {
 public:
  // A reply that was overtaken by a later one changes nothing. One that is a minute earlier means that
  // log time has been set back.
  void heard(Term term, int64_t log_time_ms, Instant now) {
    if (log_time_ms <= 0 || term < term_) return;
    if (term == term_ && log_time_ms <= log_time_ms_ && log_time_ms_ - log_time_ms < 60'000) return;
    term_ = term;
    log_time_ms_ = log_time_ms;
    heard_at_ = now;
  }

  // None: the leader of `term` has not said it.
  std::optional<int64_t> reading_ms(Term term, Instant now) const {
    if (log_time_ms_ == 0 || term != term_) return std::nullopt;
    return log_time_ms_ + (now - heard_at_).ms();
  }

 private:
  Term term_;
  int64_t log_time_ms_ = 0;
  Instant heard_at_;
};

}  // namespace coterie::node
