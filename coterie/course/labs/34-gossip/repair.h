// What it costs to bring replicas together: by comparing Merkle trees, where nobody remembers what
// has changed, and by deltas, where the sender does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace coterie::labs::rumours {

// Of two replicas of a table. A key has 16 bytes, a hash 8, the number of a node of the tree 4.
struct TableSizes {
  size_t keys = 0, value_bytes = 0, branches = 0;

  size_t depth() const;  // the least with at most 16 keys to a leaf on average
  double bytes(double hashes, double listed_keys, double records) const;
  double all_bytes() const { return bytes(0, 0, static_cast<double>(keys)); }
  double expected_bytes(double changed) const;  // by theory.h
};

struct Repair {
  size_t changed = 0, found = 0;  // keys
  size_t hashes = 0;
  double bytes = 0;
};

// With 1, 4, 16 ... and at last all values changed on one replica. Without `hash_values` the trees
// cover only the keys. The bytes for one value are a mean over 100 keys, since leaves differ in size.
// REQUIRES: at least 100 keys
std::vector<Repair> repair_with_trees(const TableSizes& sizes, bool hash_values, uint64_t seed);

enum class Sending : uint8_t {
  whole_states,
  deltas,
  deltas_once,  // a delta that was sent is taken to have arrived
};

inline constexpr size_t set_size = 100, set_additions = 5;

struct Synchronized {
  size_t largest = 0, entries = 0;  // sent in one message, and in all
  size_t missing = 0;               // elements that some replica lacks in the end
};

// Three replicas share a set of `set_size` elements. One of them is cut off for a while, and
// meanwhile makes `set_additions` additions.
Synchronized synchronize_sets(Sending sending, double loss, uint64_t seed);

}  // namespace coterie::labs::rumours
