// Bounds the rehearsals that wait on one node (resumable_rehearsal.h), each of which holds a stack and the
// heap of its script. One that finds no room guesses instead, and asks again in its next round.
#pragma once

#include <cstddef>
#include <cstdint>

namespace coterie::shard {

class WaitingRoom {
 public:
  static constexpr size_t rehearsals_max = 16;

  // `bytes_max`: for all together. False: there is no room.
  bool enter(uint64_t bytes, uint64_t bytes_max) {
    if (count_ == rehearsals_max || (count_ > 0 && bytes_ + bytes > bytes_max)) return false;
    ++count_;
    bytes_ += bytes;
    return true;
  }
  void leave(uint64_t bytes) {
    --count_;
    bytes_ -= bytes;
  }

 private:
  size_t count_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace coterie::shard
