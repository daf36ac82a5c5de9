// See tree_frames.h.
#include "coterie/server/state/values/tree_frames.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

namespace {

bool frame_has_room(const snapshot::FrameWriter& frame) {
  return frame.frame_bytes() < snapshot::FrameWriter::tail_bytes_least;
}

void write_leaf_name(snapshot::FrameWriter& frame, const tree::StoredLeaf& leaf,
                     const LeafType& type, uint32_t checkpoint) {
  leaf.block->keep_for(checkpoint);
  write_summary(frame, leaf.block->summary());
  frame.put(leaf.slab_bytes);
  frame.put(leaf.long_texts);
  if (!type.is_ordered) return;
  frame.put(leaf.first_place);
  frame.put(leaf.last_place);
  if (!type.is_second_order()) return;
  frame.put<uint8_t>(leaf.is_prefix_whole ? 1 : 0);
  frame.put_bytes(leaf.prefix());
}

// nullptr: it is malformed.
tree::Node* read_leaf_name(snapshot::FrameReader& in, StoredValues& values, uint32_t checkpoint) {
  const std::optional<ValueSummary> summary = read_summary(in);
  StoredRef block =
      summary && summary->is_block() ? values.adopt(*summary, checkpoint) : StoredRef();
  if (!block) return nullptr;
  const LeafType& type = LeafType::of(*block);
  tree::StoredLeaf leaf;
  leaf.slab_bytes = in.get<uint32_t>();
  leaf.long_texts = in.get<uint16_t>();
  leaf.first_place = type.is_ordered ? in.get<uint64_t>() : 0;
  leaf.last_place = type.is_ordered ? in.get<uint64_t>() : 0;
  leaf.is_prefix_whole = type.is_second_order() && in.get<uint8_t>() != 0;
  const std::string_view prefix = type.is_second_order() ? in.get_bytes() : "";
  if (!in.ok() || leaf.first_place > leaf.last_place ||
      prefix.size() > tree::StoredLeaf::prefix_bytes_max ||
      block->nominal <= block->count * type.framing_bytes())
    return nullptr;
  return make_stored_leaf(leaf, prefix, std::move(block));
}

}  // namespace

bool has_two_orders(const Value& value) {
  return value.is(ValueType::sorted_set) || value.has_field_deadlines();
}

void write_tree_sizes(snapshot::FrameWriter& frame, const Value& value) {
  const CollectionTrees trees = CollectionTrees::of(value);
  for (const CollectionTrees::Tree& one : trees.all()) frame.put(one.size());
  if (value.is(ValueType::paged_string)) frame.put(value.as<PagedString>().size());
}

uint64_t write_leaves(snapshot::FrameWriter& frame, const CollectionTrees& trees, uint64_t position,
                      uint32_t checkpoint) {
  const auto is_named = [&](const tree::Node* leaf) {
    return checkpoint != 0 && leaf->is_stored_leaf();
  };
  CollectionTrees::Leaf at = trees.leaf_at(position);
  const bool has_names = is_named(at.leaf);
  frame.begin(has_names ? snapshot::FrameKind::named_leaves : snapshot::FrameKind::leaf_elements);
  for (; at.leaf != nullptr && is_named(at.leaf) == has_names && frame_has_room(frame);
       at = trees.leaf_at(position)) {
    if (has_names) {
      write_leaf_name(frame, tree::stored_leaf(at.leaf), *at.type, checkpoint);
      position = at.end();
      continue;
    }
    const tree::Node* leaf = at.leaf->is_stored_leaf() ? LeafStorage::content(at.leaf) : at.leaf;
    for (; position < at.end() && frame_has_room(frame); ++position)
      at.type->write(leaf, static_cast<unsigned>(position - at.first), frame);
  }
  frame.end();
  return position;
}

bool TreeReader::read_sizes(snapshot::FrameReader& in, Value& value, uint64_t positions) {
  constexpr uint64_t size_max = uint64_t{1} << 48;
  const CollectionTrees trees = CollectionTrees::for_write(value);
  for (const CollectionTrees::Tree& one : trees.all()) {
    const auto size = in.get<uint64_t>();
    if (size > size_max || (one.type->is_second_order() && size != missing_.back())) return false;
    missing_.push_back(size);
  }
  if (value.is(ValueType::paged_string)) string_size_ = in.get<uint64_t>();
  pass_full_trees();
  return in.ok() && positions_missing() == positions;
}

uint64_t TreeReader::positions_missing() const {
  return std::accumulate(missing_.begin(), missing_.end(), uint64_t{0});
}

void TreeReader::pass_full_trees() {
  for (; tree_ < missing_.size() && missing_[tree_] == 0; ++tree_) {
    last_place_ = 0;
    last_name_.reset();
  }
}

// It takes the leaf over, also if that is out of place.
bool TreeReader::append(const CollectionTrees& trees, tree::Node* leaf) {
  const CollectionTrees::Tree& to = trees.all()[tree_];
  const LeafType& type = *to.type;
  const bool is_stored = leaf->is_stored_leaf();
  const uint64_t first_place =
      is_stored ? tree::stored_leaf(leaf).first_place : type.place(leaf, 0);
  const bool repeats = type.is_ordered && !is_stored && last_name_ && first_place == last_place_ &&
                       type.parts(leaf, 0).name <= *last_name_;
  if (first_place < last_place_ || repeats || leaf->count > missing_[tree_] ||
      (is_stored && &LeafType::of(*tree::stored_leaf(leaf).block) != &type))
    return type.release(leaf), false;
  const unsigned last = leaf->count - 1u;
  last_place_ = is_stored ? tree::stored_leaf(leaf).last_place : type.place(leaf, last);
  last_name_.reset();
  if (!is_stored && type.is_ordered) last_name_ = type.parts(leaf, last).name;
  for (unsigned i = 0; !is_stored && type.has_number && i <= last; ++i) {
    const ElementParts element = type.parts(leaf, i);
    const uint64_t hash = hash_of(element.name, element.number);
    difference_of_orders_ += type.is_second_order() ? 0 - hash : hash;
  }
  if (!is_stored) unstored_bytes += type.texts(leaf).slabs + leaf->count * type.element_bytes;
  missing_[tree_] -= leaf->count;
  trees.append(to, leaf);
  pass_full_trees();
  return true;
}

bool TreeReader::read_elements(snapshot::FrameReader& in, Value& value) {
  const CollectionTrees trees = CollectionTrees::for_write(value);
  do {
    if (tree_ == missing_.size()) return false;
    const LeafType& type = *trees.all()[tree_].type;
    const auto most = static_cast<unsigned>(std::min<uint64_t>(type.leaf_max, missing_[tree_]));
    tree::Node* leaf = type.make(most);
    do {
      if (!type.read(in, leaf)) return type.release(leaf), false;
    } while (leaf->count < most && !in.at_end());
    if (!append(trees, leaf)) return false;
  } while (!in.at_end());
  return true;
}

bool TreeReader::read_names(snapshot::FrameReader& in, Value* value, StoredValues& values,
                            uint32_t checkpoint) {
  has_names_ = true;
  do {
    if (value != nullptr && tree_ == missing_.size()) return false;
    tree::Node* leaf = read_leaf_name(in, values, checkpoint);
    if (leaf == nullptr) return false;
    if (value == nullptr) {
      LeafStorage::destroy(leaf);
    } else if (!append(CollectionTrees::for_write(*value), leaf)) {
      return false;
    }
  } while (!in.at_end());
  return true;
}

// Stored leaves cannot be read yet. Their names vouch for them.
bool TreeReader::complete(Value& value) const {
  if (value.is(ValueType::paged_string))
    return CollectionTrees::set_string_size(value, string_size_);
  if (!has_names_ && difference_of_orders_ != 0) return false;
  if (!value.is(ValueType::hash) || value.is_stored() || value.has_stored_leaves()) return true;
  const HashValue& hash = value.hash();
  bool is_in_both = false;
  hash.expiring_tree().visit(0, [&](const ExpiringField& one) {
    is_in_both = hash.persistent_tree().find(one.field.view()) != nullptr;
    return !is_in_both;
  });
  return !is_in_both;
}

}  // namespace coterie::state
