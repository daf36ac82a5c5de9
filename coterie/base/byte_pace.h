// Spaces out what is sent, to keep a rate. The sender waits until free_at(), sends, and charges the bytes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "coterie/base/time.h"

namespace coterie {

class BytePace {
 public:
  // 0: no limit. Another rate forgives what was sent too early.
  void set_rate(uint64_t bytes_per_second) {
    if (std::exchange(rate_, bytes_per_second) != bytes_per_second) free_at_ = {};
  }
  uint64_t rate() const { return rate_; }
  Instant free_at() const { return free_at_; }

  // How much of `usual_bytes` to send at a time, so that something is sent several times a second.
  uint64_t piece_bytes(uint64_t usual_bytes) const {
    return rate_ == 0 ? usual_bytes : std::min(std::max<uint64_t>(rate_ / 8, 1'024), usual_bytes);
  }
  void charge(uint64_t bytes, Instant now) {
    constexpr Duration slack = milliseconds(20);  // makes up for timers that fire late
    if (rate_ == 0) return;
    free_at_ = std::max(free_at_, now - slack) +
               nanoseconds(static_cast<int64_t>(bytes * 1'000'000'000 / rate_));
  }

 private:
  uint64_t rate_ = 0;
  Instant free_at_;
};

}  // namespace coterie
