// See version_vector.h.
#include "coterie/course/algorithms/clock/version_vector.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

namespace coterie::clock {

namespace {
auto place_of(const std::vector<Dot>& entries, NodeId node) {
  return std::lower_bound(entries.begin(), entries.end(), node,
                          [](const Dot& entry, NodeId id) { return entry.node < id; });
}
}  // namespace

const char* order_name(Order order) {
  static constexpr const char* names[] = {"equal", "before", "after", "concurrent"};
  return names[static_cast<size_t>(order)];
}

VersionVector::VersionVector(std::initializer_list<Dot> seen) {
  entries_.reserve(seen.size());
  for (const Dot& dot : seen) include(dot);
}

uint64_t VersionVector::counter(NodeId node) const {
  const auto at = place_of(entries_, node);
  return at != entries_.end() && at->node == node ? at->counter : 0;
}

void VersionVector::include(Dot dot) {
  if (dot.counter == 0) return;
  const auto at = entries_.begin() + (place_of(entries_, dot.node) - entries_.begin());
  if (at != entries_.end() && at->node == dot.node)
    at->counter = std::max(at->counter, dot.counter);
  else
    entries_.insert(at, dot);
}

void VersionVector::merge(const VersionVector& other) {
  const Order order = compare(other);
  if (order == Order::before) entries_ = other.entries_;
  if (order != Order::concurrent) return;
  std::vector<Dot> all;
  all.reserve(entries_.size() + other.entries_.size());
  std::merge(entries_.begin(), entries_.end(), other.entries_.begin(), other.entries_.end(),
             std::back_inserter(all));
  entries_.clear();
  for (const Dot& dot : all) {  // of two entries of a node the second is the higher one
    if (!entries_.empty() && entries_.back().node == dot.node) entries_.pop_back();
    entries_.push_back(dot);
  }
}

void VersionVector::forget(NodeId node) {
  std::erase_if(entries_, [&](const Dot& entry) { return entry.node == node; });
}

Order VersionVector::compare(const VersionVector& other) const {
  bool more_here = false, more_there = false;
  auto here = entries_.begin();
  auto there = other.entries_.begin();
  while (here != entries_.end() && there != other.entries_.end()) {
    if (here->node == there->node) {
      more_here |= here->counter > there->counter;
      more_there |= here->counter < there->counter;
      ++here, ++there;
    } else if (here->node < there->node) {
      more_here = true, ++here;
    } else {
      more_there = true, ++there;
    }
  }
  more_here |= here != entries_.end();
  more_there |= there != other.entries_.end();
  if (more_here) return more_there ? Order::concurrent : Order::after;
  return more_there ? Order::before : Order::equal;
}

std::string VersionVector::text() const {
  std::string text = "{";
  for (const Dot& entry : entries_)
    text += fmt::format("{}{}:{}", text.size() > 1 ? " " : "", entry.node, entry.counter);
  return text + "}";
}

}  // namespace coterie::clock
