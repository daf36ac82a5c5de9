// A hybrid logical clock gives stamps that look like wall time and never put an effect before its
// cause. It follows the wall clock while that runs ahead of all stamps seen, and counts on from the
// highest stamp while it does not. So "as of 10:00" keeps its meaning, as with a wall clock, and
// the later write wins, as with a Lamport clock, even when the clocks of two nodes disagree.
//
// Kulkarni, Demirbas, Madappa, Avva & Leone 2014, "Logical Physical Clocks and Consistent Snapshots
// in Globally Distributed Databases", figure 5. Both parts are one number here: 48 bits of
// milliseconds, 16 bits that count. Counting past the 16 bits goes on into the next millisecond,
// which keeps the order.
// Assumes: any delays and losses; nodes do not lie, but their wall clocks may be wrong, drift and
// step. A node that returns first calls receive() with the newest stamp it gave out; when that is
// refused, as its clock was set back meanwhile, it waits. Or it takes a new id.
// Guarantees: a happened before b => stamp(a) < stamp(b). A stamp shows the highest wall clock that
// the event could know of, later only if more than 65,536 events fell into one millisecond; and it
// is at most `ahead_max` ahead of the clock here, as long as that does not step back.
//
// A clock that jumps ahead by more than `ahead_max` cuts its node off: others refuse what it sends.
// Setting it right is not enough, as no clock here ever runs back; they listen again when their own
// clocks have come near its newest stamp, or when it starts anew under a new id.
// Cost: 64 bits in each message.
#pragma once

#include <compare>
#include <cstdint>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::clock {

// Sorts as the number it is. Two nodes may give the same one: break ties by node.
struct HybridStamp {
  uint64_t bits = 0;

  static constexpr int counter_bits = 16;
  constexpr auto operator<=>(const HybridStamp&) const = default;
  constexpr WallTime wall() const { return {static_cast<int64_t>(bits >> counter_bits)}; }
  constexpr uint64_t counter() const { return bits & ((uint64_t{1} << counter_bits) - 1); }
};

class HybridClock {
 public:
  using Stamp = HybridStamp;

  // A stamp from a clock that is further ahead than this is not taken over.
  explicit HybridClock(Duration ahead_max = milliseconds(500)) : ahead_max_(ahead_max) {}

  // Something happens here. When it is the sending of a message, the stamp goes with it.
  Stamp tick(WallTime wall);
  // A message that was stamped `sent` arrives: the stamp of its arrival, later than both. Refused
  // when `sent` is more than `ahead_max` ahead of `wall`: one of the two clocks is wrong, and
  // taking the stamp over would carry the error to all. The message must then be dropped, not just
  // its stamp, or an effect could be stamped before its cause. Nothing has changed here.
  Result<Stamp> receive(Stamp sent, WallTime wall);

  Stamp last() const { return last_; }  // of the newest event here

 private:
  Duration ahead_max_;
  Stamp last_;
};

}  // namespace coterie::clock
