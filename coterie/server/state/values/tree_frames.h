// The frames that hold a collection tree by tree (docs/formats/state-snapshot.md#collections-in-blocks). A
// checkpoint names the stored leaves in them. Any snapshot, and a move of slots, uses them for a large collection
// with two orders, so that each tree is read and built in its own order, and no block is visited twice.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "coterie/server/state/values/collection_trees.h"
#include "coterie/server/state/values/record.h"

namespace coterie::state {

// A sorted set, or a hash with deadlines.
bool has_two_orders(const Value& value);
// The fields of the first frame that follow the key.
void write_tree_sizes(snapshot::FrameWriter& frame, const Value& value);
// Writes one frame, and returns the next position. `checkpoint`: 0 if it is for none.
uint64_t write_leaves(snapshot::FrameWriter& frame, const CollectionTrees& trees, uint64_t position,
                      uint32_t checkpoint);

// Builds such a value. False always means that the frame is malformed.
class TreeReader {
 public:
  // REQUIRES: `value` is empty
  bool read_sizes(snapshot::FrameReader& in, Value& value, uint64_t positions);
  bool read_elements(snapshot::FrameReader& in, Value& value);
  // `value`: nullptr if only the names are wanted.
  bool read_names(snapshot::FrameReader& in, Value* value, StoredValues& values,
                  uint32_t checkpoint);
  std::span<const uint64_t> missing() const { return missing_; }
  uint64_t positions_missing() const;
  bool complete(Value& value) const;  // REQUIRES: no position is missing

  uint64_t unstored_bytes = 0;  // of the leaves that were read; the caller resets it

 private:
  bool append(const CollectionTrees& trees, tree::Node* leaf);
  void pass_full_trees();

  std::vector<uint64_t> missing_;  // of each tree
  size_t tree_ = 0;                // the one that is being read
  uint64_t string_size_ = 0;
  // Of the last element of that tree. The name is unknown after a stored leaf.
  uint64_t last_place_ = 0;
  std::optional<std::string> last_name_;
  // Elements of the first order count up, and those of the second down.
  uint64_t difference_of_orders_ = 0;
  bool has_names_ = false;
};

}  // namespace coterie::state
