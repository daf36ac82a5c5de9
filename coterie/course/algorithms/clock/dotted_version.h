// Dotted version vectors: they find the siblings of a key, the concurrent values that a leaderless
// store must keep, since none was written by somebody who had seen another. Each value carries a
// dot, the one event that wrote it; one version vector, the context, says which dots have been seen
// altogether. A value is dropped exactly when a writer had seen it. So the siblings are those that
// are truly concurrent, whatever number of clients write through one replica, and the vector has an
// entry for each replica, not for each client. To delete is to write a value that says so.
//
//   reader:  siblings.values(), siblings.context()
//   writer:  siblings.update(replica, context_it_read, value)      then send the siblings to others
//   others:  siblings.sync(received)
//
// Preguica, Baquero, Almeida, Fonte & Goncalves 2010 and 2012 (dotted version vectors). One context
// for all values of a key: Almeida et al. 2014 (dotted version vector sets).
// Assumes: any loss, order and repetition of messages; a replica that comes back has not forgotten
// the dots it gave out (a wiped one takes a new NodeId); contexts come from context() of this key.
// Guarantees: replicas that have synced with each other, directly or not, hold the same siblings.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "coterie/course/algorithms/clock/version_vector.h"

namespace coterie::clock {

template <class Value>
class Siblings {
 public:
  struct Entry {
    Dot dot;
    Value value;

    bool operator==(const Entry&) const = default;
  };

  // A client that has seen `context` writes `value` through the replica `at`, which must be the one
  // that holds this object. What it had seen is replaced, what it had not seen stays beside. A
  // client that has read nothing passes {}. Returns the dot of the new value; that is no context,
  // and a client that writes again reads first: it has not seen all that came before its dot. Every
  // write with an old context adds a sibling: who keeps them sets a limit by size().
  Dot update(NodeId at, const VersionVector& context, Value value);

  // Takes in what another replica holds. In any order, as often as one likes.
  void sync(const Siblings& other);

  // All that has been seen here. Goes with the values to the reader, and comes back with its write.
  const VersionVector& context() const { return context_; }
  const std::vector<Entry>& entries() const { return entries_; }  // by dot
  std::vector<Value> values() const;                              // in the same order
  size_t size() const { return entries_.size(); }
  bool empty() const { return entries_.empty(); }

  bool operator==(const Siblings&) const = default;

 private:
  std::vector<Entry> entries_;  // by dot; the context includes them all
  VersionVector context_;
};

template <class Value>
Dot Siblings<Value>::update(NodeId at, const VersionVector& context, Value value) {
  std::erase_if(entries_, [&](const Entry& entry) { return context.includes(entry.dot); });
  context_.merge(context);
  const Dot dot{at, context_.counter(at) + 1};
  context_.include(dot);
  const auto place = std::upper_bound(entries_.begin(), entries_.end(), dot,
                                      [](Dot a, const Entry& b) { return a < b.dot; });
  entries_.insert(place, Entry{dot, std::move(value)});
  return dot;
}

template <class Value>
void Siblings<Value>::sync(const Siblings& other) {
  std::vector<Entry> kept;
  kept.reserve(entries_.size() + other.entries_.size());
  auto mine = entries_.begin();
  auto theirs = other.entries_.begin();
  while (mine != entries_.end() || theirs != other.entries_.end()) {
    if (theirs == other.entries_.end() || (mine != entries_.end() && mine->dot < theirs->dot)) {
      if (!other.context_.includes(mine->dot)) kept.push_back(std::move(*mine));
      ++mine;
    } else if (mine == entries_.end() || theirs->dot < mine->dot) {
      if (!context_.includes(theirs->dot)) kept.push_back(*theirs);
      ++theirs;
    } else {
      kept.push_back(std::move(*mine));
      ++mine, ++theirs;
    }
  }
  entries_ = std::move(kept);
  context_.merge(other.context_);
}

template <class Value>
std::vector<Value> Siblings<Value>::values() const {
  std::vector<Value> values;
  values.reserve(entries_.size());
  for (const Entry& entry : entries_) values.push_back(entry.value);
  return values;
}

}  // namespace coterie::clock
