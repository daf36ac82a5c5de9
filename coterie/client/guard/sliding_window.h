// A sliding window over time, as a ring of slots. A count since the beginning says nothing of now,
// and a list of all that happened grows for ever. So time is cut into slots, and a ring keeps the
// last few: the newest is written, the oldest is forgotten whole.
//
// The window reaches back between `length` less one slot and `length`: covered() says how far, and
// a rate is the sum over the window divided by that. Memory: `slots` times a T.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/time.h"

namespace coterie::guard {

// T{} is an empty slot.
template <class T>
class SlidingWindow {
 public:
  // Empty. REQUIRES: slots > 0, length >= slots nanoseconds
  SlidingWindow(Duration length, size_t slots, Instant now)
      : began_(now), slot_ns_(length.ns / static_cast<int64_t>(slots)), slots_(slots) {
    COTERIE_ASSERT(slot_ns_ > 0);
  }

  // The slot that `now` lies in, to write to; valid until the next call. A `now` before the latest
  // one counts as that one.
  T& at(Instant now) {
    const int64_t next = std::max(number(now), newest_);
    // What has left the ring is cleared as it is entered again; after a long pause that is all.
    for (int64_t i = std::max(newest_, next - size()) + 1; i <= next; ++i) slot(i) = T{};
    newest_ = next;
    return slot(newest_);
  }

  // visit(const T&) for each slot in the window at `now`, oldest first.
  template <class Visit>
  void each(Instant now, Visit&& visit) const {
    for (int64_t i = oldest(now); i <= newest_; ++i) {
      visit(slots_[static_cast<size_t>(i % size())]);
    }
  }

  // How much of the past each() tells of: less than a window when it began less than that ago.
  Duration covered(Instant now) const {
    return std::max(now - (began_ + nanoseconds(oldest(now) * slot_ns_)), Duration{});
  }

 private:
  int64_t size() const { return static_cast<int64_t>(slots_.size()); }
  int64_t number(Instant now) const { return std::max<int64_t>((now - began_).ns, 0) / slot_ns_; }
  int64_t oldest(Instant now) const {
    return std::max<int64_t>(std::max(number(now), newest_) - size() + 1, 0);
  }
  T& slot(int64_t i) { return slots_[static_cast<size_t>(i % size())]; }

  Instant began_;
  int64_t slot_ns_;
  int64_t newest_ = 0;
  std::vector<T> slots_;
};

}  // namespace coterie::guard
