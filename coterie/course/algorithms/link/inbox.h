// The receiving side of a link: messages come early, twice or not at all, and are delivered once
// each, in order. What came early waits, in a buffer with a limit.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "coterie/course/algorithms/link/options.h"
#include "coterie/course/algorithms/link/segment.h"

namespace coterie::link {

class Inbox {
 public:
  explicit Inbox(const Options& options);

  enum class Arrival : uint8_t {
    in_order,  // delivered, and what had waited for it
    early,     // kept
    again,     // it had arrived before
    no_room,   // too early to be kept: the sender must send it again
  };
  // Appends to `delivered` what is now in order. REQUIRES: sequence > 0
  Arrival take(uint64_t sequence, Payload&& payload, std::vector<Payload>& delivered);

  // Writes what has arrived into a segment for the sender.
  void acknowledge(Segment& segment) const;

  uint64_t arrived() const { return arrived_; }  // all up to this one
  size_t waiting() const { return early_.size(); }

 private:
  void note_early(uint64_t sequence);

  uint64_t room_;
  bool keeps_early_;
  uint64_t arrived_ = 0;
  std::map<uint64_t, Payload> early_;
  std::vector<Range> ranges_;  // of early_, the one of the newest arrival first
};

}  // namespace coterie::link
