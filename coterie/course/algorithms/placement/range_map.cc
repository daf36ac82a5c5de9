// See range_map.h.
#include "coterie/course/algorithms/placement/range_map.h"

#include <algorithm>
#include <cstdint>
#include <iterator>

#include "coterie/base/assert.h"

namespace coterie::placement {

RangeMap RangeMap::from_sample(std::vector<std::string> sample, std::span<const NodeId> nodes) {
  COTERIE_ASSERT(!nodes.empty());
  std::sort(sample.begin(), sample.end());
  sample.erase(std::unique(sample.begin(), sample.end()), sample.end());
  RangeMap map(nodes.front());
  const size_t ranges = std::min(nodes.size(), sample.size());
  for (size_t i = 1; i < ranges; ++i)
    map.owners_[sample[static_cast<size_t>(uint64_t{i} * sample.size() / ranges)]] = nodes[i];
  return map;
}

NodeId RangeMap::owner(std::string_view key) const {
  return std::prev(owners_.upper_bound(key))->second;
}

std::vector<Range> RangeMap::overlapping(std::string_view first, std::string_view last) const {
  std::vector<Range> ranges;
  if (last < first) return ranges;
  const auto end = owners_.upper_bound(last);
  for (auto range = std::prev(owners_.upper_bound(first)); range != end; ++range) {
    ranges.push_back({range->first, std::nullopt, range->second});
    if (const auto next = std::next(range); next != owners_.end()) ranges.back().end = next->first;
  }
  return ranges;
}

bool RangeMap::split(std::string_view key) { return owners_.emplace(key, owner(key)).second; }

bool RangeMap::merge(std::string_view key) {
  const auto range = owners_.find(key);
  if (range == owners_.end() || range == owners_.begin()) return false;
  if (std::prev(range)->second != range->second) return false;
  owners_.erase(range);
  return true;
}

void RangeMap::assign(std::string_view key, NodeId owner) {
  std::prev(owners_.upper_bound(key))->second = owner;
}

}  // namespace coterie::placement
