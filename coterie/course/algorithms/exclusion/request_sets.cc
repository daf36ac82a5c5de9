// See request_sets.h.
#include "coterie/course/algorithms/exclusion/request_sets.h"

#include <bit>

#include "coterie/base/assert.h"

namespace coterie::exclusion {

namespace {

// Adds higher offsets, up to `size` in all, until every difference modulo n is a bit of `covered`.
bool complete(std::vector<uint64_t>& offsets, uint64_t covered, uint64_t size, uint64_t n) {
  const uint64_t missing = n - static_cast<uint64_t>(std::popcount(covered));
  if (missing == 0) return true;
  const uint64_t pairs_to_come = size * (size - 1) - offsets.size() * (offsets.size() - 1);
  if (missing > pairs_to_come) return false;
  for (uint64_t next = offsets.back() + 1; next < n; ++next) {
    uint64_t with_next = covered;
    for (const uint64_t offset : offsets)
      with_next |= uint64_t{1} << (next - offset) | uint64_t{1} << (n - (next - offset));
    offsets.push_back(next);
    if (complete(offsets, with_next, size, n)) return true;
    offsets.pop_back();
  }
  return false;
}

}  // namespace

std::vector<std::vector<NodeId>> request_sets(uint64_t nodes) {
  COTERIE_ASSERT(nodes >= 1 && nodes <= request_sets_max);
  std::vector<uint64_t> offsets = {0};
  uint64_t size = 1;
  while (!complete(offsets, 1, size, nodes)) size += 1;
  std::vector<std::vector<NodeId>> sets(static_cast<size_t>(nodes));
  for (size_t i = 0; i < sets.size(); ++i)
    for (const uint64_t offset : offsets) sets[i].emplace_back((i + offset) % nodes + 1);
  return sets;
}

}  // namespace coterie::exclusion
