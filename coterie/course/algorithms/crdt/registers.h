// Register CRDTs: two rules for what a register holds after two replicas have written it
// concurrently.
//
//   LwwRegister   the last writer wins, by the writers' wall clocks. One of the two writes is gone,
//                 and nobody is told. A clock that is ahead wins over what was written after it.
//   MvRegister    multi-value: both, until somebody who has seen both writes again.
//
// Shapiro, Preguica, Baquero & Zawirski 2011, sections 3.2.1 and 3.2.2; the first is Thomas's write
// rule (Johnson & Thomas 1975).
// Assumes: any loss, order and repetition of messages; crashes; a replica that comes back remembers
// what it held (a wiped one takes a new NodeId).
// Guarantees: replicas that have merged what the others held, directly or not, are equal.
// Cost: no message to write. An LwwRegister keeps one value and a stamp, an MvRegister as many
// values as were written concurrently and an entry for each replica that ever wrote.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/clock/dotted_version.h"

namespace coterie::crdt {

template <class Value>
class LwwRegister {
 public:
  // The time says who wins; the rest only makes every stamp different.
  struct Stamp {
    WallTime at;
    NodeId by;
    uint64_t number = 0;  // among those of one replica in one millisecond

    auto operator<=>(const Stamp&) const = default;
  };

  // `now` is what the replica's wall clock shows. False when the register holds a value with a
  // later stamp: then this one is lost at once.
  bool set(NodeId replica, WallTime now, Value value);

  const Value& value() const { return value_; }  // Value{} before the first set()
  const Stamp& stamp() const { return stamp_; }  // by node 0 before it
  void merge(const LwwRegister& other);

  bool operator==(const LwwRegister&) const = default;

 private:
  Value value_{};
  Stamp stamp_;
};

template <class Value>
class MvRegister {
 public:
  // Replaces all that this replica holds.
  void set(NodeId replica, Value value) {
    const clock::VersionVector seen = siblings_.context();
    siblings_.update(replica, seen, std::move(value));
  }

  // None before the first set(), more than one after a conflict; in the same order everywhere.
  std::vector<Value> values() const { return siblings_.values(); }
  void merge(const MvRegister& other) { siblings_.sync(other.siblings_); }

  bool operator==(const MvRegister&) const = default;

 private:
  clock::Siblings<Value> siblings_;
};

template <class Value>
bool LwwRegister<Value>::set(NodeId replica, WallTime now, Value value) {
  Stamp stamp{now, replica, 0};
  if (stamp_.at == now && stamp_.by == replica) stamp.number = stamp_.number + 1;
  if (stamp < stamp_) return false;
  value_ = std::move(value);
  stamp_ = stamp;
  return true;
}

template <class Value>
void LwwRegister<Value>::merge(const LwwRegister& other) {
  if (stamp_ < other.stamp_) *this = other;
}

}  // namespace coterie::crdt
