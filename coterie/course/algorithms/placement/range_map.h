// Partitioning by ranges: the keys, in the order of their bytes, are cut into ranges, and a table
// says which node has each. Neighbouring keys stay together, so a scan asks few nodes; for the same
// reason keys that rise, such as timestamps, are all written to one. Unlike a hash function the
// table is state: somebody must keep it, and split ranges that grow.
//
// Chang et al., "Bigtable", 2006, sections 2 and 5.1, where ranges are called tablets.
//
// Every key is in exactly one range, at all times. A lookup is a binary search.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"

namespace coterie::placement {

struct Range {
  std::string first;               // its least key
  std::optional<std::string> end;  // the least key after it; none: it is the last range
  NodeId owner;

  bool operator==(const Range&) const = default;
};

class RangeMap {
 public:
  explicit RangeMap(NodeId owner) : owners_{{"", owner}} {}  // one range with all keys

  // One range for each node, in their order, with about equally many of the different keys of
  // `sample`. With fewer keys than nodes the last nodes get none. REQUIRES: there are nodes
  static RangeMap from_sample(std::vector<std::string> sample, std::span<const NodeId> nodes);

  NodeId owner(std::string_view key) const;
  // The ranges that hold the keys from `first` to `last`, both included, in order.
  std::vector<Range> overlapping(std::string_view first, std::string_view last) const;
  size_t size() const { return owners_.size(); }

  // A new range begins at `key`; no key changes its owner. False: one begins there already.
  bool split(std::string_view key);
  // Undoes split(key). False: no two ranges of one owner meet there.
  bool merge(std::string_view key);
  void assign(std::string_view key, NodeId owner);  // the whole range that `key` is in

 private:
  std::map<std::string, NodeId, std::less<>> owners_;  // by first key; "" is always there
};

}  // namespace coterie::placement
