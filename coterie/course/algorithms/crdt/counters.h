// Counter CRDTs, which every replica may change alone. If all replicas changed one number, merging
// two copies could not tell five increments seen twice from ten. So each replica counts its own,
// nobody else touches that number, and of two copies the higher is the newer. The value is the sum.
//
// A GCounter only grows. A PnCounter is two of them: what was added, and what was taken away.
//
// Shapiro, Preguica, Baquero & Zawirski, "A comprehensive study of Convergent and Commutative
// Replicated Data Types", 2011, sections 3.1.1 and 3.1.3.
// Assumes: any loss, order and repetition of messages; crashes; a replica that comes back remembers
// its own count (a wiped one takes a new NodeId).
// Guarantees: replicas that have merged what the others held, directly or not, are equal. No
// increment is lost or counted twice. There is no "exactly when": a bound such as "never below 0"
// cannot be kept by replicas that decide alone.
// Cost: no message to count; an entry for each replica that ever did.
#pragma once

#include <cstdint>

#include "coterie/base/ids.h"
#include "coterie/course/algorithms/clock/version_vector.h"

namespace coterie::crdt {

class GCounter {
 public:
  // What one replica may count: 2^15 of them together then stay within an int64_t.
  static constexpr uint64_t own_most = (uint64_t{1} << 48) - 1;

  // False, and nothing is counted, when the replica's own count would pass own_most.
  bool add(NodeId replica, uint64_t amount = 1);
  uint64_t value() const;
  void merge(const GCounter& other) { counts_.merge(other.counts_); }

  bool operator==(const GCounter&) const = default;

 private:
  clock::VersionVector counts_;  // the same lattice: a number for each node, the higher wins
};

class PnCounter {
 public:
  // A negative amount takes away. False as with GCounter.
  bool add(NodeId replica, int64_t amount = 1);
  int64_t value() const;
  void merge(const PnCounter& other);

  bool operator==(const PnCounter&) const = default;

 private:
  GCounter added_, taken_;
};

}  // namespace coterie::crdt
