// The trees of a list, hash, set, sorted set or paged string, for the code that treats all of their blocks
// alike (blocks.h). A *position* counts the elements of all trees, one tree after the other.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/server/state/values/blocks.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state {

// Valid until the value is changed by other means.
class CollectionTrees {
 public:
  struct Tree {
    tree::Node** root = nullptr;
    const LeafType* type = nullptr;

    uint64_t size() const { return tree::size_of(*root); }
  };
  struct Leaf : tree::PlacedLeaf {  // `first` is a position
    const LeafType* type = nullptr;
  };

  // There are none if the value is packed, is stored as a whole, or has another type.
  static CollectionTrees of(const Value& value);
  // Only through this may they be changed. It unpacks the value.
  static CollectionTrees for_write(Value& value);

  std::span<const Tree> all() const { return {trees_.data(), count_}; }
  bool empty() const { return count_ == 0; }
  uint64_t positions() const;
  tree::StoredPart stored() const;
  Leaf leaf_at(uint64_t position) const;
  Leaf next_stored_leaf(uint64_t position) const;
  StoredValue* missing_block() const;  // nullptr: there is none. It looks at all
  // Adds what blocks change about the estimates (docs/formats/estimate.md#blocks).
  void amend(Footprint& bytes, bool can_be_stored_whole) const;

  // As store_leaves() and load_leaves(), with a position as the rank.
  bool store(StoredValues& values, LeafPass& pass, bool is_growing) const;
  bool load(LeafPass& pass) const;
  // It keeps the sums of the value right. The caller sees to it that two orders agree in the end.
  void append(const Tree& to, tree::Node* leaf) const;
  // Completes a paged string whose leaves were appended. False: they do not fit the size.
  static bool set_string_size(Value& paged, uint64_t size);

  // For a reader of so many elements, in the order in which the value's commands count them.
  void want_ranks(uint64_t first, uint64_t count, WantedValues& wanted) const;
  void want_by_place(uint64_t first, uint64_t count, WantedValues& wanted) const;  // of a hash
  // For a reader of one tree after the other. Returns about how many bytes it gets.
  uint64_t want_positions(uint64_t first, uint64_t bytes_max, WantedValues& wanted) const;
  // For a search for this field or member. False: that would wait for the disk now.
  bool want_named(std::string_view name, WantedValues& wanted) const;
  uint64_t average_element_bytes() const;

 private:
  template <class Traits>
  void add(const CowTree<Traits>& tree, LeafKind kind);
  template <class Step>
  bool pass_over(LeafPass& pass, const Step& step) const;

  std::array<Tree, 3> trees_;
  size_t count_ = 0;
  estimate::TextSums* texts_ = nullptr;  // a paged string has none
};

// Of any leaf, or of nullptr. False: using it would wait for the disk now.
bool want_leaf(const tree::Node* leaf, WantedValues& wanted);
// Likewise, for WantedValues::read_ahead().
void read_leaf_ahead(const tree::Node* leaf, WantedValues& wanted);

}  // namespace coterie::state
