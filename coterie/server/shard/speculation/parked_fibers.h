// Bounds the speculations that wait on one node (resumable_speculation.h), each of which holds a stack and the
// heap of its script. A speculation that cannot be parked guesses instead, and asks again in its next fan-out.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/base/assert.h"

namespace coterie::shard {

class ParkedFibers {
 public:
  static constexpr size_t speculations_max = 16;

  // `bytes_max` bounds all parked fibers together. False: one more would exceed their number or their bytes.
  bool park(uint64_t bytes, uint64_t bytes_max) {
    if (count_ == speculations_max || (count_ > 0 && bytes_ + bytes > bytes_max)) return false;
    ++count_;
    bytes_ += bytes;
    return true;
  }
  void unpark(uint64_t bytes) {
    COTERIE_ASSERT(count_ > 0 && bytes_ >= bytes);
    --count_;
    bytes_ -= bytes;
  }

 private:
  size_t count_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace coterie::shard
