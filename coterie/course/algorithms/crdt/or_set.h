// The observed-remove set (OR-Set), a set CRDT that several replicas change alone. The difficulty
// is an element that one copy has and the other has not: was it added here, or removed there? A
// mere union answers "added", and so brings back what was removed. Here every addition has a number
// of its own, and each replica knows which additions it has seen. An addition that the other has
// seen and holds no more was removed; one that it has not seen is new. So a removal takes away
// exactly the additions it has observed, and an element that is added and removed at the same time
// stays.
//
// Observed-remove set of Shapiro et al. 2011, section 3.3.5, without its tombstones: Bieniusa,
// Zawirski, Preguica, Shapiro, Baquero, Balegas & Duarte, "An Optimized Conflict-free Replicated
// Set", 2012, figure 2.
// Assumes: any loss, order and repetition of messages; crashes; a replica that comes back remembers
// the set it held (a wiped one takes a new NodeId).
// Guarantees: replicas that have merged what the others held, directly or not, are equal.
// Cost: no message to change it. Removed elements leave nothing behind; what stays is one number
// for each replica that ever added anything, and for each element one for each replica that added
// it while none had seen the others'.
#pragma once

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/course/algorithms/clock/version_vector.h"

namespace coterie::crdt {

// REQUIRES: Element has an order.
template <class Element>
class OrSet {
 public:
  void add(NodeId replica, const Element& element);
  bool remove(const Element& element);  // false: it is not there

  bool contains(const Element& element) const { return additions_.contains(element); }
  std::vector<Element> elements() const;  // in order
  size_t size() const { return additions_.size(); }
  size_t numbers() const;  // kept besides the elements
  void merge(const OrSet& other);

  bool operator==(const OrSet&) const = default;

 private:
  using Additions = clock::VersionVector;  // the newest of each replica that was not removed

  // Adds to `kept` what of `mine` survives: what the other holds too, or has never seen.
  static void survive(const Additions& mine, const Additions* theirs,
                      const clock::VersionVector& they_saw, Additions& kept);

  std::map<Element, Additions> additions_;
  clock::VersionVector seen_;  // all additions that ever reached this replica
};

template <class Element>
void OrSet<Element>::add(NodeId replica, const Element& element) {
  const clock::Dot addition{replica, seen_.counter(replica) + 1};
  seen_.include(addition);
  additions_[element] = {addition};  // the one that all others were observed by replaces them
}

template <class Element>
bool OrSet<Element>::remove(const Element& element) {
  return additions_.erase(element) > 0;
}

template <class Element>
std::vector<Element> OrSet<Element>::elements() const {
  std::vector<Element> elements;
  elements.reserve(additions_.size());
  for (const auto& [element, additions] : additions_) elements.push_back(element);
  return elements;
}

template <class Element>
size_t OrSet<Element>::numbers() const {
  size_t sum = seen_.size();
  for (const auto& [element, additions] : additions_) sum += additions.size();
  return sum;
}

template <class Element>
void OrSet<Element>::survive(const Additions& mine, const Additions* theirs,
                             const clock::VersionVector& they_saw, Additions& kept) {
  for (const clock::Dot& addition : mine.entries()) {
    const bool shared = theirs != nullptr && theirs->counter(addition.node) == addition.counter;
    if (shared || !they_saw.includes(addition)) kept.include(addition);
  }
}

template <class Element>
void OrSet<Element>::merge(const OrSet& other) {
  std::map<Element, Additions> merged;
  const auto take = [&merged](const OrSet& one, const OrSet& another) {
    for (const auto& [element, additions] : one.additions_) {
      const auto theirs = another.additions_.find(element);
      Additions kept;
      survive(additions, theirs == another.additions_.end() ? nullptr : &theirs->second,
              another.seen_, kept);
      if (!kept.empty()) merged[element].merge(kept);
    }
  };
  take(*this, other);
  take(other, *this);
  additions_ = std::move(merged);
  seen_.merge(other.seen_);
}

}  // namespace coterie::crdt
