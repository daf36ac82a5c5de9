// See tree_splice.h.
#include "coterie/server/state/containers/tree_splice.h"

#include <algorithm>

namespace coterie::state::tree {

namespace {

const WideInner& wide_inner(const Node* node) { return *static_cast<const WideInner*>(node); }

PlacedLeaf next_leaf_in(const Node* node, uint64_t first, uint64_t rank, bool is_stored) {
  const uint64_t stored = stored_part(node).elements;
  if (stored == (is_stored ? 0 : size_of(node))) return {};
  if (node->height == 0) return {node, first};
  const WideInner& inner = wide_inner(node);
  for (unsigned i = 0; i < inner.count; first += inner.totals[i++]) {
    if (first + inner.totals[i] <= rank) continue;
    const PlacedLeaf found = next_leaf_in(inner.children[i], first, rank, is_stored);
    if (found.leaf != nullptr) return found;
  }
  return {};
}

bool may_begin_after(const Node* node, std::string_view name) {
  while (node->height > 0) node = wide_inner(node).children[0];
  if (!node->is_stored_leaf()) return false;
  const std::string_view prefix = stored_leaf(node).prefix();
  return name.substr(0, prefix.size()) < prefix;
}

}  // namespace

uint64_t size_of(const Node* root) {
  if (root == nullptr) return 0;
  return root->height == 0 ? root->count : wide_inner(root).total;
}

PlacedLeaf leaf_at(const Node* root, uint64_t rank) {
  if (rank >= size_of(root)) return {};
  PlacedLeaf found{root, 0};
  while (found.leaf->height > 0) {
    const WideInner& inner = wide_inner(found.leaf);
    unsigned i = 0;
    for (; rank >= found.first + inner.totals[i]; ++i) found.first += inner.totals[i];
    found.leaf = inner.children[i];
  }
  return found;
}

PlacedLeaf next_leaf(const Node* root, uint64_t rank, bool is_stored) {
  return rank < size_of(root) ? next_leaf_in(root, 0, rank, is_stored) : PlacedLeaf();
}

const Node* leaf_of_place(const Node* root, uint64_t place, std::optional<std::string_view> name) {
  while (root != nullptr && root->height > 0) {
    const WideInner& inner = wide_inner(root);
    const auto [equal, above] = std::equal_range(inner.places, inner.places + inner.count, place);
    Node* const* end = inner.children + (equal - inner.places);
    if (name) {
      end = std::partition_point(end, inner.children + (above - inner.places),
                                 [&](const Node* one) { return !may_begin_after(one, *name); });
    }
    root = end == inner.children ? *end : end[-1];
  }
  return root;
}

const Node* leaf_after_place(const Node* root, uint64_t place) {
  const Node* next = nullptr;
  while (root != nullptr && root->height > 0) {
    const WideInner& inner = wide_inner(root);
    const auto i = std::upper_bound(inner.places, inner.places + inner.count, place) - inner.places;
    if (i < inner.count) next = inner.children[i];
    root = i > 0 ? inner.children[i - 1] : nullptr;
  }
  return leaf_at(next, 0).leaf;
}

}  // namespace coterie::state::tree
