// Finds, removes and inserts whole leaves of a tree (cow_tree.h) without looking at their elements. So it reads
// no stored leaf, and one instance serves all ordered trees and another all sequences.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "coterie/server/state/containers/cow_tree.h"

namespace coterie::state {

namespace tree {

struct PlacedLeaf {
  const Node* leaf = nullptr;  // nullptr: there is none
  uint64_t first = 0;          // the rank of its first element

  uint64_t end() const { return first + leaf->count; }
};

// In all of these, a root of nullptr is an empty tree. REQUIRES: the places are not uniform
uint64_t size_of(const Node* root);
PlacedLeaf leaf_at(const Node* root, uint64_t rank);
// The first leaf that ends after the rank, and that is stored, or is not.
PlacedLeaf next_leaf(const Node* root, uint64_t rank, bool is_stored);
// The leaf in which a search for the place ends. Among equal places it goes by the `name`, as far as
// the prefixes of stored leaves tell. Without one it looks for the last element below the place.
const Node* leaf_of_place(const Node* root, uint64_t place, std::optional<std::string_view> name);
// The first leaf that begins above the place. nullptr: there is none.
const Node* leaf_after_place(const Node* root, uint64_t place);

}  // namespace tree

template <class Traits>
class TreeSplice {
 public:
  // The caller gets the tree's reference to it. REQUIRES: the rank exists
  static tree::Node* take_leaf(tree::Node*& root, uint64_t rank) {
    if (root->height == 0) return std::exchange(root, nullptr);
    tree::Node* leaf = take_from(root, rank);
    while (root->height > 0 && root->count == 1)
      N::free_shell(std::exchange(root, N::inner(root).children[0]));
    return leaf;
  }

  // The tree gets the caller's reference. REQUIRES: a leaf begins at the rank, or the tree ends there
  static void put_leaf(tree::Node*& root, uint64_t rank, tree::Node* leaf) {
    if (root == nullptr) {
      root = leaf;
    } else if (root->height == 0) {
      root = rank == 0 ? Tree::join(leaf, root) : Tree::join(root, leaf);
    } else if (tree::Node* right = put_into(root, true, rank, leaf)) {
      root = Tree::join(root, right);
    }
  }

 private:
  using Tree = CowTree<Traits>;
  using N = tree::Nodes<Traits>;

  static tree::Node* take_from(tree::Node*& slot, uint64_t rank) {
    N::unshare(slot);
    tree::WideInner& node = N::inner(slot);
    typename Tree::ByRank where{.rank = rank};
    const unsigned i = where.child(node);
    tree::Node* leaf = node.children[i];
    if (node.height > 1) {
      leaf = take_from(node.children[i], where.rank);
      Tree::shrink_child(node, i);
    } else {
      node.move_children(i, i + 1, node.count - i - 1u);
      --node.count;
    }
    node.total -= leaf->count;
    node.stored.remove(tree::stored_part(leaf));
    return leaf;
  }

  // Returns the new right neighbour if the node had to be split.
  static tree::Node* put_into(tree::Node*& slot, bool last, uint64_t rank, tree::Node* leaf) {
    N::unshare(slot);
    tree::WideInner& node = N::inner(slot);
    node.total += leaf->count;
    node.stored.add(tree::stored_part(leaf));
    typename Tree::ByRank where{.rank = rank, .inserting = true};
    const unsigned i = where.child(node);
    if (node.height == 1) return Tree::insert_child(node, last, where.rank == 0 ? i : i + 1, leaf);
    tree::Node* right = put_into(node.children[i], last && i + 1 == node.count, where.rank, leaf);
    Tree::describe_child(node, i);
    return right == nullptr ? nullptr : Tree::insert_child(node, last, i + 1, right);
  }
};

}  // namespace coterie::state
