// Decides when a process hears that a connection is slow (Process::on_slow_link). On a link with room
// to spare, a frame is whole almost as soon as it begins. On a saturated one, some frame is unfinished
// most of the time.
#pragma once

#include <utility>

#include "coterie/server/world/world.h"

namespace coterie::world {

class SlowLinkWatch {
 public:
  // After each read. `within_frame`: it has left a frame unfinished. Returns whether a report is due.
  bool on_read(bool within_frame, Instant now) {
    if (std::exchange(within_frame_, within_frame)) waited_ = waited_ + (now - read_at_);
    read_at_ = now;
    const Duration period = now - period_began_;
    if (period < slow_link_interval) return false;
    period_began_ = now;
    return std::exchange(waited_, {}) * 2 > period;
  }

 private:
  bool within_frame_ = false;
  Instant read_at_;
  Instant period_began_;
  Duration waited_;  // for the rest of a frame, in this period
};

}  // namespace coterie::world
