// See collection_trees.h.
#include "coterie/server/state/values/collection_trees.h"

#include <algorithm>

namespace coterie::state {

namespace {

// Calls visit(leaf, index, end) for the leaves with these ranks. `index` and `end` lie within the leaf.
template <class Visit>
void visit_leaves_of(const tree::Node* root, uint64_t first, uint64_t count,
                     const WantedValues& wanted, const Visit& visit) {
  constexpr uint64_t leaves_max = 4'096;
  const uint64_t size = tree::size_of(root), end = first + std::min(count, size);
  for (uint64_t i = 0; first < std::min(end, size) && i < leaves_max && !wanted.is_full(); ++i) {
    const tree::PlacedLeaf at = tree::leaf_at(root, first);
    visit(at.leaf, static_cast<unsigned>(first - at.first),
          static_cast<unsigned>(std::min(end, at.end()) - at.first));
    first = at.end();
  }
}

}  // namespace

void read_leaf_ahead(const tree::Node* leaf, WantedValues& wanted) {
  if (leaf != nullptr && leaf->is_stored_leaf()) wanted.read_ahead(*tree::stored_leaf(leaf).block);
}

bool want_leaf(const tree::Node* leaf, WantedValues& wanted) {
  if (leaf == nullptr || !leaf->is_stored_leaf()) return true;
  StoredValue& block = *tree::stored_leaf(leaf).block;
  wanted.add(block);
  return block.is_cached();
}

template <class Traits>
void CollectionTrees::add(const CowTree<Traits>& tree, LeafKind kind) {
  trees_[count_++] = {&const_cast<CowTree<Traits>&>(tree).root_for_write(), &LeafType::of(kind)};
}

CollectionTrees CollectionTrees::of(const Value& value) {
  CollectionTrees own;
  const estimate::TextSums* texts = nullptr;
  if (value.is_stored()) return own;
  if (value.is(ValueType::list) && !value.list().is_packed()) {
    own.add(value.list().tree(), LeafKind::list);
    texts = &value.list().form_.large().texts;
  } else if (value.is(ValueType::set) && !value.set().is_packed()) {
    own.add(value.set().tree(), LeafKind::set);
    texts = &value.set().form_.large().texts;
  } else if (value.is(ValueType::hash) && !value.hash().is_packed()) {
    const HashValue::Trees& trees = value.hash().trees();
    own.add(trees.persistent, LeafKind::fields);
    own.add(trees.expiring, LeafKind::expiring_fields);
    own.add(trees.by_deadline, LeafKind::field_deadlines);
    texts = &trees.texts;
  } else if (value.is(ValueType::sorted_set) && !value.sorted_set().is_packed()) {
    const SortedSetValue::Trees& trees = value.sorted_set().trees();
    own.add(trees.by_member, LeafKind::by_member);
    own.add(trees.by_score, LeafKind::by_score);
    texts = &trees.texts;
  } else if (value.is(ValueType::paged_string)) {
    own.add(value.as<PagedString>().pages(), LeafKind::pages);
  }
  own.texts_ = const_cast<estimate::TextSums*>(texts);
  return own;
}

CollectionTrees CollectionTrees::for_write(Value& value) {
  if (value.is(ValueType::list)) value.list().form_.large_for_write();
  if (value.is(ValueType::set)) value.set().form_.large_for_write();
  if (value.is(ValueType::hash)) value.hash().form_.large_for_write();
  if (value.is(ValueType::sorted_set)) value.sorted_set().form_.large_for_write();
  return of(value);
}

uint64_t CollectionTrees::positions() const {
  uint64_t sum = 0;
  for (const Tree& one : all()) sum += one.size();
  return sum;
}

tree::StoredPart CollectionTrees::stored() const {
  tree::StoredPart sum;
  for (const Tree& one : all()) sum.add(tree::stored_part(*one.root));
  return sum;
}

auto CollectionTrees::leaf_at(uint64_t position) const -> Leaf {
  uint64_t before = 0;
  for (const Tree& one : all()) {
    if (const tree::PlacedLeaf at = tree::leaf_at(*one.root, position - before); at.leaf != nullptr)
      return {{at.leaf, before + at.first}, one.type};
    before += one.size();
  }
  return {};
}

auto CollectionTrees::next_stored_leaf(uint64_t position) const -> Leaf {
  uint64_t before = 0;
  for (const Tree& one : all()) {
    const tree::PlacedLeaf at =
        tree::next_leaf(*one.root, position - std::min(position, before), true);
    if (at.leaf != nullptr) return {{at.leaf, before + at.first}, one.type};
    before += one.size();
  }
  return {};
}

StoredValue* CollectionTrees::missing_block() const {
  for (Leaf at = next_stored_leaf(0); at.leaf != nullptr; at = next_stored_leaf(at.end())) {
    if (StoredValue* block = tree::stored_leaf(at.leaf).block; block->is_missing) return block;
  }
  return nullptr;
}

void CollectionTrees::amend(Footprint& bytes, bool can_be_stored_whole) const {
  if (empty()) return;
  constexpr uint64_t field_bytes = 32;  // of which a hash keeps no sum by itself
  uint64_t size = texts_ != nullptr ? texts_->bytes : bytes.nominal, elements = 0, roots = 0;
  uint64_t in_memory = texts_ != nullptr ? texts_->slabs : 0, leaves = 0;
  for (const Tree& one : all()) {
    const uint64_t count = one.size();
    const tree::StoredPart part = tree::stored_part(*one.root);
    const LeafKind kind = one.type->kind;
    uint64_t element_bytes = one.type->element_bytes;
    if (kind == LeafKind::by_score) {
      size += texts_->bytes;
      const bool is_half_built = count < trees_[0].size();
      in_memory += is_half_built ? texts_->slabs / trees_[0].size() * (count - part.elements)
                                 : texts_->slabs - part.slab_bytes;
    } else if (kind == LeafKind::field_deadlines) {
      size += count * field_bytes;
      element_bytes += field_bytes;
    } else if (kind == LeafKind::pages) {
      element_bytes += estimate::slab_bytes(PagedString::page_bytes);
    } else {
      in_memory -= part.slab_bytes;
    }
    in_memory += (count - part.elements) * element_bytes;
    size += count * (one.type->framing_bytes() + block_element_allowance);
    elements += count;
    roots += count > 0 ? storable::root_bytes : 0;
    leaves += part.leaves;
  }
  if (can_be_stored_whole) {
    bytes.directory = roots + leaves * storable::block_overhead_bytes;
  } else {
    const uint64_t blocks = std::min(size / storable::block_bytes, elements);
    const uint64_t kept = roots + blocks * storable::block_overhead_bytes;
    bytes.storable = bytes.lately_storable = bytes.heap - std::min(bytes.heap, kept);
  }
  bytes.unstored = leaves == 0 ? bytes.storable : std::min(bytes.storable, in_memory);
}

template <class Step>
bool CollectionTrees::pass_over(LeafPass& pass, const Step& step) const {
  uint64_t before = 0;
  for (const Tree& one : all()) {
    const uint64_t size = one.size();
    if (pass.rank < before + size) {
      pass.rank -= before;
      const bool is_good = step(one);
      pass.rank += before;
      if (!is_good || pass.rank < before + size) return is_good;
    }
    before += size;
  }
  return true;
}

bool CollectionTrees::store(StoredValues& values, LeafPass& pass, bool is_growing) const {
  return pass_over(pass, [&](const Tree& one) {
    return store_leaves(*one.root, *one.type, values, pass, is_growing);
  });
}

bool CollectionTrees::load(LeafPass& pass) const {
  return pass_over(pass, [&](const Tree& one) { return load_leaves(*one.root, pass); });
}

void CollectionTrees::append(const Tree& to, tree::Node* leaf) const {
  if (texts_ != nullptr && !to.type->is_second_order()) *texts_ += texts_of_leaf(leaf, *to.type);
  to.type->put_leaf(*to.root, to.size(), leaf);
}

bool CollectionTrees::set_string_size(Value& paged, uint64_t size) {
  PagedString& string = paged.as<PagedString>();
  string.size_ = size;
  return size <= PagedString::bytes_max && PagedString::pages_for(size) == string.elements();
}

void CollectionTrees::want_ranks(uint64_t first, uint64_t count, WantedValues& wanted) const {
  const auto want = [&](const tree::Node* leaf, unsigned, unsigned) { want_leaf(leaf, wanted); };
  const Tree& last = all().back();
  if (last.type->kind != LeafKind::field_deadlines)
    return visit_leaves_of(*last.root, first, count, wanted, want);
  const auto want_fields = [&](const tree::Node* leaf, unsigned index, unsigned end) {
    if (!want_leaf(leaf, wanted)) return wanted.ask_for_second_look();
    const tree::Node* names = tree::Nodes<DeadlineTraits>::readable(leaf);
    for (; index < end; ++index) {
      const std::string_view name = last.type->parts(names, index).name;
      want_leaf(tree::leaf_of_place(*trees_[1].root, hash_of(name), name), wanted);
    }
  };
  visit_leaves_of(*last.root, first, count, wanted, want_fields);
  const uint64_t expiring = last.size() - std::min(last.size(), first);
  if (count > expiring)
    visit_leaves_of(*trees_[0].root, first + expiring - last.size(), count - expiring, wanted,
                    want);
}

void CollectionTrees::want_by_place(uint64_t first, uint64_t count, WantedValues& wanted) const {
  const auto want = [&](const tree::Node* leaf, unsigned, unsigned) { want_leaf(leaf, wanted); };
  visit_leaves_of(*trees_[1].root, first, count, wanted, want);
  const uint64_t expiring = trees_[1].size() - std::min(trees_[1].size(), first);
  if (count > expiring)
    visit_leaves_of(*trees_[0].root, first + expiring - trees_[1].size(), count - expiring, wanted,
                    want);
}

uint64_t CollectionTrees::want_positions(uint64_t first, uint64_t bytes_max,
                                         WantedValues& wanted) const {
  uint64_t bytes = 0;
  for (Leaf at = leaf_at(first); at.leaf != nullptr && bytes < bytes_max; at = leaf_at(at.end())) {
    want_leaf(at.leaf, wanted);
    // Most of the first leaf may have been read already.
    if (at.first >= first)
      bytes += texts_of_leaf(at.leaf, *at.type).bytes + at.leaf->count * at.type->framing_bytes();
  }
  return bytes;
}

bool CollectionTrees::want_named(std::string_view name, WantedValues& wanted) const {
  bool is_there = true;
  for (const Tree& one : all()) {
    if (one.type->is_ordered && !one.type->is_second_order())
      is_there &= want_leaf(tree::leaf_of_place(*one.root, hash_of(name), name), wanted);
  }
  return is_there;
}

uint64_t CollectionTrees::average_element_bytes() const {
  if (texts_ == nullptr) return PagedString::page_bytes;
  uint64_t elements = 0;
  for (const Tree& one : all()) elements += one.type->is_second_order() ? 0 : one.size();
  return 1 + texts_->bytes / std::max<uint64_t>(elements, 1);
}

}  // namespace coterie::state
