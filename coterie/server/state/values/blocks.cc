// See blocks.h and leaf_storage.h.
#include "coterie/server/state/values/blocks.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/format/block_end.h"
#include "coterie/server/state/values/leaf_storage.h"

namespace coterie::state {

namespace {

constexpr int64_t work_of_block = 512, work_of_block_read = 16 << 10;
// Equal elements give no hint where to cut, so a change among them would move all later ends.
constexpr unsigned neighbours_in_a_row_max = 4;

StoredValue& block_of_leaf(const tree::Node* leaf) { return *tree::stored_leaf(leaf).block; }

class BlockCutter {
 public:
  BlockCutter(tree::Node*& root, const LeafType& type, StoredValues& values, LeafPass& pass)
      : root_(root), type_(type), values_(values), pass_(pass) {}

  bool run(bool is_growing) {
    for (;;) {
      const tree::PlacedLeaf next = tree::next_leaf(root_, pass_.rank, false);
      if (next.leaf == nullptr) break;
      if (std::exchange(pass_.rank, next.first) != next.first) neighbours_ = 0;
      if (pass_.work_left <= 0 && neighbours_ == 0) return true;
      const unsigned neighbours_before = neighbours_;
      const auto [end, is_cut] = find_end();
      if (!is_cut && is_growing && end == tree::size_of(root_)) break;
      if (!store_up_to(end)) return false;
      if (neighbours_ == neighbours_before) neighbours_ = 0;
    }
    pass_.rank = tree::size_of(root_);
    return true;
  }

 private:
  // Of the block that begins at the pass's rank, and whether its last element is one that ends a block.
  std::pair<uint64_t, bool> find_end() {
    uint64_t end = pass_.rank, bytes = 0;
    for (;;) {
      const tree::Node* leaf = tree::leaf_at(root_, end).leaf;
      if (leaf == nullptr) return {end, false};
      if (leaf->is_stored_leaf()) {
        if (!load_neighbour(block_of_leaf(leaf), end)) return {end, false};
        continue;
      }
      for (unsigned i = 0; i < leaf->count; ++i) {
        const ElementParts element = type_.parts(leaf, i);
        const uint64_t own = type_.encoded_bytes(element) + block_element_allowance;
        ++end;
        bytes += own;
        if (element_ends_block(element.name, own, bytes, values_.block_bytes)) return {end, true};
      }
    }
  }

  bool load_neighbour(StoredValue& block, uint64_t rank) {
    if (neighbours_ == neighbours_in_a_row_max || values_.storage() == nullptr) return false;
    if (!block.is_cached()) {
      pass_.work_left -= work_of_block_read;
      if (block.is_missing || !values_.storage()->try_load(block)) return false;
    }
    ++neighbours_;
    LeafStorage::load(root_, rank);
    return true;
  }

  bool store_up_to(uint64_t end) {
    const uint64_t first = pass_.rank, size = tree::size_of(root_);
    COTERIE_ASSERT(first < end && end <= size);
    tree::Node* content = type_.make(static_cast<unsigned>(end - first));
    for (uint64_t rank = first; rank < end; rank = first + content->count) {
      const tree::Node* leaf = tree::leaf_at(root_, rank).leaf;
      type_.append_copies(content, leaf, 0,
                          static_cast<unsigned>(std::min<uint64_t>(leaf->count, end - rank)));
    }
    tree::Node* stored = store(content);
    if (stored == nullptr) return false;
    for (uint64_t left = end - first; left > 0;) {
      tree::Node* leaf = type_.take_leaf(root_, first);
      const auto taken = static_cast<unsigned>(std::min<uint64_t>(leaf->count, left));
      if (const unsigned kept = leaf->count - taken; kept > 0) {
        tree::Node* rest = type_.make(kept);
        type_.append_copies(rest, leaf, taken, kept);
        type_.put_leaf(root_, first, rest);
      }
      type_.release(leaf);
      left -= taken;
    }
    type_.put_leaf(root_, first, stored);
    COTERIE_ASSERT(stored->count == end - first && tree::size_of(root_) == size);
    pass_.rank = end;
    pass_.work_left -= work_of_block + block_of_leaf(stored).heap;
    values_.make_room_for(0);
    return true;
  }

  // The content goes to the cache. nullptr: the disk has no room.
  tree::Node* store(tree::Node* content) {
    StoredRef block = values_.store(type_.summary(content), type_.encode(content).view());
    if (!block) return type_.release(content), nullptr;
    const estimate::TextSums texts = type_.texts(content);
    const std::string_view name = type_.is_second_order() ? type_.parts(content, 0).name : "";
    tree::StoredLeaf leaf;
    leaf.first_place = type_.place(content, 0);
    leaf.last_place = type_.place(content, content->count - 1u);
    leaf.slab_bytes = static_cast<uint32_t>(texts.slabs);
    leaf.long_texts = static_cast<uint16_t>(texts.too_long);
    leaf.is_prefix_whole = name.size() <= tree::StoredLeaf::prefix_bytes_max;
    tree::Node* stored =
        make_stored_leaf(leaf, name.substr(0, tree::StoredLeaf::prefix_bytes_max), block);
    values_.cache.fill(*block, content);
    return stored;
  }

  tree::Node*& root_;
  const LeafType& type_;
  StoredValues& values_;
  LeafPass& pass_;
  unsigned neighbours_ = 0;  // that were loaded for the last blocks in a row
};

}  // namespace

bool store_leaves(tree::Node*& root, const LeafType& type, StoredValues& values, LeafPass& pass,
                  bool is_growing) {
  return BlockCutter(root, type, values, pass).run(is_growing);
}

bool load_leaves(tree::Node*& root, LeafPass& pass) {
  while (pass.work_left > 0) {
    const tree::PlacedLeaf next = tree::next_leaf(root, pass.rank, true);
    if (next.leaf == nullptr) return pass.rank = tree::size_of(root), true;
    StoredValue& block = block_of_leaf(next.leaf);
    StoredValues& values = *block.table;
    pass.work_left -= work_of_block_read + block.heap;
    values.make_room_for(block.heap);
    if (!block.is_cached() && !values.storage()->try_load(block)) return false;
    pass.rank = next.end();
    LeafStorage::load(root, next.first);
  }
  return true;
}

tree::Node* make_stored_leaf(tree::StoredLeaf leaf, std::string_view prefix, StoredRef block) {
  leaf.count = static_cast<uint16_t>(block->count);
  leaf.digest = block->digest;
  leaf.digest_known = true;
  leaf.prefix_bytes = static_cast<uint8_t>(prefix.size());
  leaf.block = block.hand_over();
  auto* made = new (allocate_or_stop(sizeof leaf + prefix.size())) tree::StoredLeaf(leaf);
  prefix.copy(reinterpret_cast<char*>(made + 1), prefix.size());
  return made;
}

estimate::TextSums texts_of_leaf(const tree::Node* leaf, const LeafType& type) {
  if (!leaf->is_stored_leaf()) return type.texts(leaf);
  const tree::StoredLeaf& stored = tree::stored_leaf(leaf);
  return {stored.block->nominal - 1 - leaf->count * type.framing_bytes(), stored.slab_bytes,
          stored.long_texts};
}

const tree::Node* LeafStorage::content(const tree::Node* leaf) {
  return block_of_leaf(leaf).leaf();
}

bool LeafStorage::make_room(tree::Node*& root, const tree::Node* leaf) {
  const StoredValue& block = block_of_leaf(leaf);
  StoredValues& values = *block.table;
  values.changing_bytes += block.heap;
  if (values.changing_bytes <= values.limits.changing_bytes_max) return false;
  const LeafType& type = LeafType::of(block);
  const auto stored_bytes = [&] {
    const tree::StoredPart part = tree::stored_part(root);
    return part.slab_bytes + part.elements * type.element_bytes;
  };
  // Earlier commands may have changed far more, which is left to a sweep.
  constexpr int64_t work_of_changed_byte = 8;
  LeafPass pass{.work_left = static_cast<int64_t>(values.changing_bytes) * work_of_changed_byte};
  const uint64_t goal = stored_bytes() + values.changing_bytes;
  // What this tree cannot store is left to the command's other trees.
  const bool has_room = store_leaves(root, type, values, pass);
  values.changing_bytes =
      has_room ? std::min(goal - std::min(goal, stored_bytes()), values.limits.changing_bytes_max)
               : 0;
  return true;
}

void LeafStorage::load(tree::Node*& root, uint64_t rank) {
  StoredValue& block = block_of_leaf(tree::leaf_at(root, rank).leaf);
  const LeafType& type = LeafType::of(block);
  const tree::Node* elements = block.leaf();
  tree::Node* stored = type.take_leaf(root, rank);
  // Each has room for one more element.
  const unsigned count = elements->count, leaves = (count - 1) / (type.leaf_max - 1) + 1;
  for (unsigned i = 0, first = 0; i < leaves; ++i) {
    const unsigned end = count * (i + 1) / leaves;
    tree::Node* leaf = type.make(end - first + 1);
    type.append_copies(leaf, elements, first, end - first);
    type.put_leaf(root, rank + std::exchange(first, end), leaf);
  }
  type.release(stored);
}

void LeafStorage::destroy(tree::Node* leaf) {
  const StoredRef block = StoredRef::take_over(tree::stored_leaf(leaf).block);
  note_freed(4);
  std::free(leaf);
}

void LeafStorage::defragment(tree::Node*& leaf, Mover& mover) {
  mover.offer(leaf, sizeof(tree::StoredLeaf) + tree::stored_leaf(leaf).prefix_bytes);
  StoredValue*& block = static_cast<tree::StoredLeaf*>(leaf)->block;
  StoredRef reference = StoredRef::take_over(block);
  reference.defragment(mover);
  block = reference.hand_over();
}

}  // namespace coterie::state
