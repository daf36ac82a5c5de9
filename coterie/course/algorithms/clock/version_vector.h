// A version vector says what has been seen: for every node the number of its newest event, and with
// it all that came before. Two of them tell which of two states knows more, or that each knows what
// the other does not: a conflict. Nodes that did nothing are not in it, so it needs no fixed number
// of nodes, and vectors of different lengths compare as they should: absent is 0.
//
// Parker et al. 1983 (version vectors), Fidge 1988 and Mattern 1989 (vector time).
// Cost: an entry for each node that ever did something; compare and merge are linear in that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <vector>

#include "coterie/base/ids.h"

namespace coterie::clock {

// How one thing stands to another in time. `before`: the first could have caused the second.
enum class Order : uint8_t { equal, before, after, concurrent };
const char* order_name(Order order);

// One event: the `counter`th of `node`, counted from 1.
struct Dot {
  NodeId node;
  uint64_t counter = 0;

  auto operator<=>(const Dot&) const = default;
};

class VersionVector {
 public:
  VersionVector() = default;
  // In any order; of several entries of a node the highest counts.
  VersionVector(std::initializer_list<Dot> seen);

  uint64_t counter(NodeId node) const;  // 0 when nothing of it was seen
  bool includes(Dot dot) const { return dot.counter <= counter(dot.node); }

  void include(Dot dot);                   // with all that came before it on its node
  void merge(const VersionVector& other);  // then includes what either did
  void forget(NodeId node);                // as if nothing of it had been seen

  // `before` when all that is seen here is seen there, and more. Equal ones are equal, not
  // concurrent.
  Order compare(const VersionVector& other) const;
  bool operator==(const VersionVector&) const = default;

  const std::vector<Dot>& entries() const { return entries_; }  // by node; no counter is 0
  size_t size() const { return entries_.size(); }
  bool empty() const { return entries_.empty(); }
  std::string text() const;  // "{1:4 3:1}"

 private:
  std::vector<Dot> entries_;
};

}  // namespace coterie::clock
