// The observed-remove set of or_set.h in a form that can be sent in parts: each change returns a
// delta, a small set that has the same effect on whoever merges it. A delta has seen only the
// additions that it is about, so what a set has seen may have gaps, which a version vector alone
// cannot say.
//
// The add-wins set of Almeida, Shoker & Baquero, "Delta State Replicated Data Types", 2018.
// Assumes and guarantees: as OrSet. Cost: a merge reads both sets.
#pragma once

#include <cstddef>
#include <map>
#include <set>

#include "coterie/base/ids.h"
#include "coterie/course/algorithms/clock/version_vector.h"

namespace coterie::crdt {

// Any set of events: a version vector, and those beyond a gap.
class CausalContext {
 public:
  bool includes(clock::Dot dot) const { return prefix_.includes(dot) || beyond_.contains(dot); }
  clock::Dot next(NodeId replica) const { return {replica, prefix_.counter(replica) + 1}; }
  size_t size() const { return prefix_.size() + beyond_.size(); }

  void include(clock::Dot dot) { beyond_.insert(dot), compact(); }
  void merge(const CausalContext& other) {
    prefix_.merge(other.prefix_);
    beyond_.insert(other.beyond_.begin(), other.beyond_.end());
    compact();
  }

  bool operator==(const CausalContext&) const = default;

 private:
  void compact() {
    for (const clock::Dot& dot : beyond_) {
      if (dot == next(dot.node)) prefix_.include(dot);
    }
    std::erase_if(beyond_, [&](const clock::Dot& dot) { return prefix_.includes(dot); });
  }

  clock::VersionVector prefix_;
  std::set<clock::Dot> beyond_;
};

// REQUIRES: Element has an order.
template <class Element>
class DeltaSet {
 public:
  // Both return the delta and change nothing: merge it, here first.
  [[nodiscard]] DeltaSet addition(NodeId replica, const Element& element) const {
    DeltaSet delta = removal(element);
    delta.additions_.emplace(seen_.next(replica), element);
    delta.seen_.include(seen_.next(replica));
    return delta;
  }
  [[nodiscard]] DeltaSet removal(const Element& element) const {
    DeltaSet delta;
    for (const auto& [dot, added] : additions_) {
      if (added == element) delta.seen_.include(dot);
    }
    return delta;
  }

  void merge(const DeltaSet& other) {
    std::erase_if(additions_, [&](const auto& own) {
      return other.seen_.includes(own.first) && !other.additions_.contains(own.first);
    });
    for (const auto& [dot, element] : other.additions_) {
      if (!seen_.includes(dot)) additions_.emplace(dot, element);
    }
    seen_.merge(other.seen_);
  }

  std::set<Element> elements() const {
    std::set<Element> all;
    for (const auto& [dot, element] : additions_) all.insert(element);
    return all;
  }
  size_t entries() const { return additions_.size() + seen_.size(); }  // what sending it costs

  bool operator==(const DeltaSet&) const = default;

 private:
  std::map<clock::Dot, Element> additions_;  // that were not removed
  CausalContext seen_;
};

}  // namespace coterie::crdt
