// The leaves of a large collection go to the disk in blocks (docs/decisions/0117-blocks.md). In its tree, a
// tree::StoredLeaf takes the place of each block. Readers use the cached content, and a change first turns the
// block back into ordinary leaves.
//
// A pointer to an element of a stored leaf is valid until StoredValues::recent_blocks other blocks have been
// used, or StoredValues::trim() is called. A visit keeps the leaf at which it stands.
//
// Where a block ends depends on the elements alone (format/block_end.h). So all replicas of a collection have
// blocks of the same names.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/server/state/containers/tree_splice.h"
#include "coterie/server/state/values/leaf_type.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

// The size of a block is the sum of its elements' encoded bytes, each with this allowance.
inline constexpr uint64_t block_element_allowance = 16;

// How far a pass over the leaves of a tree has come.
struct LeafPass {
  uint64_t rank = 0;      // the size of the tree once it is done
  int64_t work_left = 0;  // in bytes that take as long to store
};

// Both return false if the disk is full or damaged. `is_growing`: more leaves will be appended, so the last ones
// stay in memory unless they end a block.
bool store_leaves(tree::Node*& root, const LeafType& type, StoredValues& values, LeafPass& pass,
                  bool is_growing = false);
bool load_leaves(tree::Node*& root, LeafPass& pass);

// `leaf` has the places, the sums and the prefix's size.
tree::Node* make_stored_leaf(tree::StoredLeaf leaf, std::string_view prefix, StoredRef block);
// Of any leaf. It reads nothing.
estimate::TextSums texts_of_leaf(const tree::Node* leaf, const LeafType& type);

}  // namespace coterie::state
