// Whether a following Redis has executed a transaction. It drops one that has a command which it lacks, and still
// acknowledges the offset behind it. So the transaction itself asks for acknowledgements, which carry the offset
// at which it begins.
//
// Redis also sends one unasked every second. The proof therefore holds only with more acknowledgements than the
// time that has passed can explain. No delay on a link can make a false proof, but one can spoil a true proof.
#pragma once

#include <algorithm>
#include <cstdint>

#include "coterie/base/time.h"

namespace coterie::server {

class ExecutionProof {
 public:
  ExecutionProof() = default;
  // For the transaction that will begin at `offset`, which the follower cannot have reached before `since`.
  ExecutionProof(uint64_t offset, Instant since) : offset_(offset), since_(since) {}

  // Returns how many acknowledgements the transaction must ask for at its end, so that the follower may stand
  // still for about `patience`.
  int64_t ask(Instant now, Duration patience) {
    return asked_ = std::max<int64_t>(unasked_max(now + patience) - received_, 0) + 1;
  }
  void on_acknowledged(uint64_t offset) { received_ += offset == offset_ ? 1 : 0; }

  bool holds(Instant now) const { return !is_refuted() && received_ > unasked_max(now); }
  // Once the follower has passed the transaction: it has certainly dropped it.
  bool is_refuted() const { return received_ < asked_; }

 private:
  // Its clock may be a tenth faster, and a change of its `hz` can shorten one period.
  int64_t unasked_max(Instant now) const { return 2 + (now - since_).ms() / 900; }

  uint64_t offset_ = 0;
  Instant since_;
  int64_t asked_ = 0, received_ = 0;
};

}  // namespace coterie::server
