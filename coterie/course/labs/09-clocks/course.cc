// See course.h.
#include "coterie/course/labs/09-clocks/course.h"

#include <algorithm>

namespace coterie::labs::order {

using clock::Order;

Order course_compare(const std::vector<uint64_t>& a, const std::vector<uint64_t>& b) {
  bool none_more = true, none_less = true, some_more = false, some_less = false;
  for (size_t i = 0; i < std::min(a.size(), b.size()); ++i) {
    none_more &= a[i] <= b[i], none_less &= a[i] >= b[i];
    some_more |= a[i] > b[i], some_less |= a[i] < b[i];
  }
  if (none_more && some_less) return Order::before;
  if (!none_more && none_less && some_more) return Order::after;
  return Order::concurrent;
}

Order course_compare(const clock::VersionVector& a, const clock::VersionVector& b, uint64_t nodes) {
  std::vector<uint64_t> one(nodes), other(nodes);
  for (uint64_t node = 1; node <= nodes; ++node) {
    one[node - 1] = a.counter(NodeId(node));
    other[node - 1] = b.counter(NodeId(node));
  }
  return course_compare(one, other);
}

}  // namespace coterie::labs::order
