// A Lamport clock counts instead of telling the time: an event is given a number higher than that
// of every event that could have caused it. With the node's id against ties, all events of a system
// stand in one order, which every node works out alike and which never puts an effect before its
// cause. The converse does not hold: of two events that know nothing of each other one has the
// lower stamp as well. Who must tell those apart needs a vector clock (vector.h).
//
// Lamport 1978, "Time, Clocks, and the Ordering of Events in a Distributed System", IR1 and IR2.
// Assumes: any delays and losses; nodes may crash but do not lie, and one that returns first calls
// receive() with the newest stamp it gave out, or takes a new id.
// Guarantees: a happened before b => stamp(a) < stamp(b).
// Cost: one number in each message, no messages of its own.
#pragma once

#include <compare>
#include <cstdint>

#include "coterie/base/ids.h"

namespace coterie::clock {

// Sorts first by time, then by node. No two events have the same.
struct LamportStamp {
  uint64_t time = 0;  // 0: before all events
  NodeId node;

  auto operator<=>(const LamportStamp&) const = default;
};

class LamportClock {
 public:
  using Stamp = LamportStamp;

  explicit LamportClock(NodeId self) : self_(self) {}

  // Something happens here. When it is the sending of a message, the stamp goes with it.
  Stamp tick();
  // A message that was stamped `sent` arrives: the stamp of its arrival, later than both.
  Stamp receive(Stamp sent);

  Stamp last() const { return {time_, self_}; }  // of the newest event here

 private:
  NodeId self_;
  uint64_t time_ = 0;
};

}  // namespace coterie::clock
