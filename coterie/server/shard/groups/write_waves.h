// Group commit across the groups (docs/internals/transactions.md). Under load, a node sends the writes
// for all near leaders at the same moment, as a wave, and gathers the next wave until that one is answered.
// Each group then gets one large entry instead of several small ones.
//
// A write is only ever delayed, by hold_max at most, so safety does not depend on this class.
#pragma once

#include <cstdint>

#include "coterie/base/time.h"

namespace coterie::shard {

class WriteWaves {
 public:
  static constexpr Duration hold_max = milliseconds(10);

  // The sum over a node's links to near leaders.
  struct Load {
    uint64_t unsent = 0, under_way = 0;  // writes
    uint64_t unsent_bytes = 0;
    uint64_t groups = 0;   // with writes of either kind
    uint64_t awaited = 0;  // groups that have not answered their part of the last wave
  };

  // When the unsent writes may leave. Call it whenever the load may have changed.
  Instant opens_at(const Load& load, Instant now);
  // They have left. In `load` they are still unsent, and their groups are already awaited.
  void sent(const Load& load, Instant now);

 private:
  Load wave_;  // empty: it was too small to wait for
  Instant sent_at_;
  Instant first_answered_at_ = Instant::never(), answered_at_ = Instant::never();
};

}  // namespace coterie::shard
