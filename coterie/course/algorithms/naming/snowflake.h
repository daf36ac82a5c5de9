// Identifiers that are unique without any message, and sort by time: 41 bits of milliseconds, 10 of
// the worker's number, 12 of a counter within the millisecond (Twitter's Snowflake, 2010).
//
//   Assumes     No two generators have the same worker number, and one that starts again is told
//               the last millisecond that it may have used.
//   Guarantees  The identifiers of a generator rise, and differ from those of all others.
//   Does not    Work while its clock is behind a time that it has used: it refuses. Between
//               generators the order is as good as their clocks.
#pragma once

#include <cstdint>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::naming {

class Snowflake {
 public:
  static constexpr int time_bits = 41, worker_bits = 10, counter_bits = 12;
  static constexpr WallTime epoch{1'288'834'974'657};  // Twitter's, in November 2010

  struct Parts {
    WallTime time;
    uint32_t worker = 0;
    uint32_t counter = 0;
    bool operator==(const Parts&) const = default;
  };
  static Parts parts_of(uint64_t identifier);

  // Only times after `used_until` are used. REQUIRES: worker < 1024
  explicit Snowflake(uint32_t worker, WallTime used_until = {});

  // Fault::refused: the clock has gone back, or this millisecond's 4,096 are used up; both pass.
  // Fault::invalid: `now` is not within the 69 years from the epoch on.
  Result<uint64_t> next(WallTime now);
  // This time or a later one must be durable before an identifier is given out.
  WallTime used_until() const { return last_; }

 private:
  uint32_t worker_;
  WallTime last_;
  uint32_t used_ = 1u << counter_bits;  // of the counters of `last_`
};

}  // namespace coterie::naming
