// A vector clock stamps every event with all that could have caused it: for each node, how many of
// its events are known. So two stamps tell whether one event came before the other or whether
// neither knew of the other, where a Lamport clock (lamport.h) puts one first in any case.
//
// Fidge 1988; Mattern 1989, "Virtual Time and Global States of Distributed Systems".
// Assumes: any delays and losses; nodes may crash but do not lie, and one that returns first calls
// receive() with the newest stamp it gave out, or takes a new id.
// Guarantees: a happened before b <=> stamp(a).compare(stamp(b)) == Order::before.
// Cost: each message carries an entry for every node heard of, `entries_max` at most. Beyond that
// the entry that has not changed for longest is forgotten. What then remains true is one direction:
// a stamp that compares as before did come before; but some that did compare as concurrent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "coterie/base/ids.h"
#include "coterie/course/algorithms/clock/version_vector.h"

namespace coterie::clock {

class VectorClock {
 public:
  using Stamp = VersionVector;

  // REQUIRES: entries_max > 0
  explicit VectorClock(NodeId self, size_t entries_max = 1'000);

  // Something happens here. When it is the sending of a message, the stamp goes with it. Valid
  // until the next call.
  const Stamp& tick();
  // A message that was stamped `sent` arrives: the stamp of its arrival.
  const Stamp& receive(const Stamp& sent);

  const Stamp& last() const { return seen_; }  // of the newest event here

 private:
  void prune();

  NodeId self_;
  size_t entries_max_;
  Stamp seen_;
  std::map<NodeId, uint64_t> changed_;  // which event here last changed its entry; not for self_
};

}  // namespace coterie::clock
