// A read that meets a lock asks again instead of writing to the log, because most locks end within a
// commit. But a key that passes from one transaction to the next may never be free.
#pragma once

#include <cstdint>
#include <utility>

namespace coterie::shard {

class LockWait {
 public:
  // `holder`: as in RoutedOutcome. False: the read needs a place in the queue for its keys.
  bool meets(uint64_t holder) {
    holders_ += std::exchange(holder_, holder) != holder ? 1 : 0;
    ++tries_;
    return holder != 0 && holders_ <= holders_max;
  }
  unsigned tries() const { return tries_; }

 private:
  static constexpr unsigned holders_max = 2;

  uint64_t holder_ = 0;
  unsigned holders_ = 0, tries_ = 0;
};

}  // namespace coterie::shard
