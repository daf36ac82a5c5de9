// The operations of a CowTree (cow_tree.h), where they take more than a line.
//
// Invariants: no node is empty; all leaves have height 0 and the children of a node of height h
// have height h - 1; an inner node knows total and first place of each child; a root that is an
// inner node has two children at least. A tree that grows at its end or its front leaves full
// leaves behind; elsewhere nodes split in halves. A node that falls below a quarter joins a neighbour if
// both together fill no more than half a node, and neither is a stored leaf.
#pragma once

#include "coterie/server/state/containers/cow_tree.h"

namespace coterie::state {

template <class Traits>
auto CowTree<Traits>::at(uint64_t rank) const -> const Element* {
  const Node* node = root_;
  ByRank where{.rank = rank};
  while (node->height > 0) node = N::inner(node).children[where.child(N::inner(node))];
  COTERIE_ASSERT(where.rank < node->count);
  return N::elements(N::readable(node)) + where.rank;
}

template <class Traits>
uint64_t CowTree<Traits>::place_at(uint64_t rank) const {
  const Node* node = root_;
  ByRank where{.rank = rank};
  while (where.rank > 0 && node->height > 0)
    node = N::inner(node).children[where.child(N::inner(node))];
  if (where.rank == 0) return N::first_place(node);
  if (N::is_stored(node) && where.rank + 1 == node->count)
    return tree::stored_leaf(node).last_place;
  return N::places(N::readable(node))[where.rank];
}

template <class Traits>
template <class Locator>
void CowTree<Traits>::load_leaf(const Locator& where) {
  // Making room may cut the leaves anew, so the search is repeated after that.
  for (bool has_room = false;; has_room = true) {
    Locator own = where;
    const Node* node = root_;
    uint64_t first = 0;
    while (node->height > 0) {
      const Inner& here = N::inner(node);
      const unsigned i = own.child(here);
      for (unsigned j = 0; j < i; ++j) first += here.totals[j];
      node = here.children[i];
    }
    if (!N::is_stored(node)) return;
    if (has_room || !Traits::Storage::make_room(root_, node))
      return Traits::Storage::load(root_, first);
  }
}

template <class Traits>
auto CowTree<Traits>::at_for_write(uint64_t rank) -> Element* {
  Node** slot = &root_;
  ByRank where{.rank = rank};
  prepare(where);
  for (;;) {
    N::unshare(*slot);
    if ((*slot)->height == 0) break;
    Inner& node = N::inner(*slot);
    slot = &node.children[where.child(node)];
  }
  COTERIE_ASSERT(where.rank < (*slot)->count);
  return N::elements(*slot) + where.rank;
}

template <class Traits>
template <class Probe>
auto CowTree<Traits>::find(const Probe& probe, uint64_t place) const -> const Element* {
  if (root_ == nullptr) return nullptr;
  ByProbe<Probe> where{probe, place};
  const Node* node = root_;
  while (node->height > 0) node = N::inner(node).children[where.child(N::inner(node))];
  node = N::readable(node);
  const unsigned position = where.position(node);
  return where.found ? N::elements(node) + position : nullptr;
}

template <class Traits>
template <class Probe>
auto CowTree<Traits>::find_for_write(const Probe& probe, uint64_t place) -> Element* {
  if (root_ == nullptr) return nullptr;
  ByProbe<Probe> where{probe, place};
  prepare(where);
  Node** slot = &root_;
  for (;;) {
    N::unshare(*slot);
    if ((*slot)->height == 0) break;
    Inner& node = N::inner(*slot);
    slot = &node.children[where.child(node)];
  }
  const unsigned position = where.position(*slot);
  return where.found ? N::elements(*slot) + position : nullptr;
}

template <class Traits>
auto CowTree<Traits>::insert(Element element, uint64_t place) -> std::pair<Element*, bool> {
  // A view into the element stays right: it is moved when nobody asks more
  const auto probe = Traits::probe(element);
  ByProbe<typename Traits::Probe> where{probe, place};
  bool inserted = false;
  Element* at = insert_with(where, element, inserted);
  return {at, inserted};
}

template <class Traits>
template <class Probe>
auto CowTree<Traits>::find_or_insert(const Probe& probe, uint64_t place)
    -> std::pair<Element*, bool> {
  ByProbe<Probe> where{probe, place};
  Element element;
  bool inserted = false;
  Element* at = insert_with(where, element, inserted);
  return {at, inserted};
}

template <class Traits>
auto CowTree<Traits>::insert_at(uint64_t rank, Element element) -> Element* {
  COTERIE_ASSERT(rank <= size());
  ByRank where{.rank = rank, .inserting = true, .found = false};
  bool inserted = false;
  return insert_with(where, element, inserted);
}

template <class Traits>
template <class Locator>
auto CowTree<Traits>::insert_with(Locator& where, Element& element, bool& inserted) -> Element* {
  prepare(where);
  if (root_ == nullptr) root_ = N::new_leaf(1);
  Element* at = nullptr;
  Node* right = insert_into(root_, true, where, element, at, inserted);
  if (right != nullptr) root_ = join(root_, right);
  return at;
}

template <class Traits>
tree::Node* CowTree<Traits>::join(Node* left, Node* right) {
  Inner* root = N::new_inner(left->height + 1u);
  root->count = 2;
  root->children[0] = left;
  root->children[1] = right;
  describe_child(*root, 0);
  describe_child(*root, 1);
  root->recount();
  if constexpr (N::storable) tree::recount_stored(*root);
  return root;
}

// Returns the new right neighbour when the node had to be split. `last`: no node of its height follows it.
template <class Traits>
template <class Locator>
tree::Node* CowTree<Traits>::insert_into(Node*& slot, bool last, Locator& where, Element& element,
                                         Element*& at, bool& inserted) {
  N::unshare(slot);
  if (slot->height == 0) return insert_into_leaf(slot, last, where, element, at, inserted);
  Inner& node = N::inner(slot);
  const unsigned i = where.child(node);
  Node* right =
      insert_into(node.children[i], last && i + 1 == node.count, where, element, at, inserted);
  if (!inserted) return nullptr;
  ++node.total;
  describe_child(node, i);
  return right == nullptr ? nullptr : insert_child(node, last, i + 1, right);
}

template <class Traits>
template <class Locator>
tree::Node* CowTree<Traits>::insert_into_leaf(Node*& slot, bool last, Locator& where,
                                              Element& element, Element*& at, bool& inserted) {
  unsigned position = where.position(slot);
  if (where.found) {
    at = N::elements(slot) + position;
    return nullptr;
  }
  inserted = true;
  Node* right = nullptr;
  Node** target = &slot;
  if (slot->count == leaf_max) {
    const unsigned kept = last && position == leaf_max ? leaf_max
                          : position == 0              ? 0
                                                       : leaf_max / 2;
    const bool halves = kept == leaf_max / 2;
    // The leaf at a growing end will fill up, unless that end is the end of the range of places.
    const bool tight = halves || (N::uniform && kept > 0);
    right = N::new_leaf(tight ? leaf_max - kept + 1 : leaf_max);
    N::move_elements(right, 0, slot, kept, leaf_max - kept);
    right->count = static_cast<uint16_t>(leaf_max - kept);
    slot->count = static_cast<uint16_t>(kept);
    if (halves) N::resize_leaf(slot, kept + 1);
    if (position > kept || position == leaf_max) {
      target = &right;
      position -= kept;
    }
  } else {
    N::grow_leaf(slot, slot->count + 1u);
  }
  Node* leaf = *target;
  N::move_elements(leaf, position + 1, leaf, position, leaf->count - position);
  if constexpr (Traits::ordered) N::places(leaf)[position] = static_cast<Place>(where.place());
  at = new (N::elements(leaf) + position) Element(std::move(element));
  ++leaf->count;
  return right;
}

// Returns the new right neighbour of `node` when it had to be split. The total of `node` counts the
// child's elements.
template <class Traits>
tree::Node* CowTree<Traits>::insert_child(Inner& node, bool last, unsigned position, Node* child) {
  Inner* right = nullptr;
  Inner* target = &node;
  if (node.count == tree::inner_max) {
    const unsigned kept =
        last && position == tree::inner_max ? tree::inner_max : tree::inner_max / 2;
    right = N::new_inner(node.height);
    right->take_children(0, node, kept, tree::inner_max - kept);
    right->count = static_cast<uint16_t>(tree::inner_max - kept);
    node.count = static_cast<uint16_t>(kept);
    if (position > kept || position == tree::inner_max) {
      target = right;
      position -= kept;
    }
  }
  target->move_children(position + 1, position, target->count - position);
  target->children[position] = child;
  ++target->count;
  describe_child(*target, position);
  if (right != nullptr) {
    right->recount();
    node.recount();
    if constexpr (N::storable) {
      if (node.stored.leaves > 0) tree::recount_stored(*right);
      node.stored.remove(right->stored);
    }
  }
  return right;
}

template <class Traits>
auto CowTree<Traits>::erase_at(uint64_t rank) -> Element {
  COTERIE_ASSERT(rank < size());
  ByRank where{.rank = rank};
  return erase_with(where);
}

template <class Traits>
template <class Probe>
bool CowTree<Traits>::erase(const Probe& probe) {
  const uint64_t place = Traits::place(probe);
  if (find(probe, place) == nullptr) return false;
  ByProbe<Probe> where{probe, place};
  erase_with(where);
  return true;
}

template <class Traits>
template <class Probe>
auto CowTree<Traits>::take(const Probe& probe) -> Element {
  COTERIE_ASSERT(!empty());
  ByProbe<Probe> where{probe, Traits::place(probe)};
  return erase_with(where);
}

template <class Traits>
template <class Locator>
auto CowTree<Traits>::erase_with(Locator& where) -> Element {
  Element out = Element();
  prepare(where);
  erase_from(root_, where, out);
  while (root_->height > 0 && root_->count == 1) {
    Node* child = N::inner(root_).children[0];
    N::free_shell(root_);
    root_ = child;
  }
  if (root_->count == 0) {
    N::free_shell(root_);
    root_ = nullptr;
  }
  return out;
}

// REQUIRES: the element is there.
template <class Traits>
template <class Locator>
void CowTree<Traits>::erase_from(Node*& slot, Locator& where, Element& out) {
  N::unshare(slot);
  if (slot->height == 0) {
    const unsigned position = where.position(slot);
    COTERIE_ASSERT(where.found && position < slot->count);
    Element* element = N::elements(slot) + position;
    out = std::move(*element);
    element->~Element();
    N::move_elements(slot, position, slot, position + 1, slot->count - position - 1u);
    --slot->count;
    N::trim_leaf(slot);
    return;
  }
  Inner& node = N::inner(slot);
  const unsigned i = where.child(node);
  erase_from(node.children[i], where, out);
  --node.total;
  shrink_child(node, i);
}

template <class Traits>
void CowTree<Traits>::shrink_child(Inner& node, unsigned i) {
  Node* child = node.children[i];
  if (child->count == 0) {
    N::free_shell(child);
    node.move_children(i, i + 1, node.count - i - 1u);
    --node.count;
    return;
  }
  describe_child(node, i);
  const unsigned most = child->height == 0 ? leaf_max : tree::inner_max;
  if (child->count >= most / 4) return;
  const auto fits = [&](unsigned left) {
    const Node *a = node.children[left], *b = node.children[left + 1];
    return a->count + b->count <= static_cast<int>(most / 2) && !N::is_stored(a) &&
           !N::is_stored(b);
  };
  if (i + 1u < node.count && fits(i)) return merge(node, i);
  if (i > 0 && fits(i - 1)) merge(node, i - 1);
}

// Joins children `left` and `left` + 1.
template <class Traits>
void CowTree<Traits>::merge(Inner& node, unsigned left) {
  Node*& into = node.children[left];
  Node*& from = node.children[left + 1];
  N::unshare(into);
  N::unshare(from);
  if (into->height == 0) {
    N::grow_leaf(into, static_cast<unsigned>(into->count) + from->count);
    N::move_elements(into, into->count, from, 0, from->count);
  } else {
    N::inner(into).take_children(into->count, N::inner(from), 0, from->count);
    N::inner(into).stored.add(N::inner(from).stored);
  }
  into->count = static_cast<uint16_t>(into->count + from->count);
  if (into->height > 0) N::inner(into).recount();
  N::free_shell(from);
  node.move_children(left + 1, left + 2, node.count - left - 2u);
  --node.count;
  describe_child(node, left);
}

template <class Traits>
uint64_t CowTree<Traits>::rank_of_place(uint64_t place) const {
  if (root_ == nullptr) return 0;
  uint64_t before = 0;
  const Node* node = root_;
  while (node->height > 0) {
    const Inner& here = N::inner(node);
    // Elements below `place` end in the last child that begins below it.
    unsigned i = static_cast<unsigned>(
        std::lower_bound(here.places, here.places + here.count, place) - here.places);
    if (i == 0) return before;
    --i;
    for (unsigned j = 0; j < i; ++j) before += here.totals[j];
    node = here.children[i];
  }
  if (N::is_stored(node)) {
    if (place <= N::first_place(node)) return before;
    if (place > tree::stored_leaf(node).last_place) return before + node->count;
    node = N::readable(node);
  }
  const Place* places = N::places(node);
  return before +
         static_cast<uint64_t>(std::lower_bound(places, places + node->count, place) - places);
}

template <class Traits>
template <class Probe>
uint64_t CowTree<Traits>::rank_of(const Probe& probe) const {
  if (root_ == nullptr) return 0;
  ByProbe<Probe> where{probe, Traits::place(probe)};
  uint64_t before = 0;
  const Node* node = root_;
  while (node->height > 0) {
    const Inner& here = N::inner(node);
    const unsigned i = where.child(here);
    for (unsigned j = 0; j < i; ++j) before += here.totals[j];
    node = here.children[i];
  }
  return before + where.position(N::readable(node));
}

template <class Traits>
uint64_t CowTree<Traits>::shared_run(uint64_t rank, const CowTree& other,
                                     uint64_t other_rank) const {
  const Node *own = root_, *others = other.root_;
  ByRank here{.rank = rank}, there{.rank = other_rank};
  while (own != others) {
    const unsigned height = std::max<unsigned>(own->height, others->height);
    if (height == 0) return 0;
    if (own->height == height) own = N::inner(own).children[here.child(N::inner(own))];
    if (others->height == height) others = N::inner(others).children[there.child(N::inner(others))];
  }
  return here.rank == there.rank ? N::total(own) - here.rank : 0;
}

template <class Traits>
template <class Visit>
bool CowTree<Traits>::visit_from(const Node* node, uint64_t first, Visit& visit) {
  if (node->height == 0) return N::visit_leaf(node, static_cast<unsigned>(first), visit);
  ByRank where{.rank = first};
  const Inner& here = N::inner(node);
  for (unsigned i = where.child(here); i < here.count; ++i) {
    if (!visit_from(here.children[i], where.rank, visit)) return false;
    where.rank = 0;
  }
  return true;
}

template <class Traits>
bool CowTree<Traits>::Prefetcher::step() {
  if (node_ == nullptr) return false;
  const unsigned count = node_->count;
  const bool leaf = node_->height == 0;
  const Place* places = leaf ? N::places(node_) : N::inner(node_).places;
  has_places_ = !has_places_;
  if (has_places_) {
    const unsigned guess = search_.guess(count);
    __builtin_prefetch(places + guess);
    if (leaf) __builtin_prefetch(N::elements(node_) + guess);
    if (!leaf) __builtin_prefetch(N::inner(node_).children + guess);
    return true;
  }
  const unsigned i = search_.count_below(places, count);
  const bool equal = i < count && places[i] == search_.sought;
  if (leaf) {
    if (equal) __builtin_prefetch(element_ = N::elements(node_) + i);
    node_ = nullptr;
    return false;
  }
  node_ = N::inner(node_).children[search_.descend(N::inner(node_), equal ? i + 1 : i)];
  __builtin_prefetch(node_);
  return true;
}

template <class Traits>
uint64_t CowTree<Traits>::digest() const {
  return tree::whole_digest(size(), root_ == nullptr ? 0 : digest_of(root_));
}

template <class Traits>
uint64_t CowTree<Traits>::digest_of(const Node* node) {
  if (node->digest_known) return node->digest;
  tree::DigestAllowance& allowance = tree::digest_allowance;
  if (allowance.elements <= 0) return allowance.interrupted = true, 0;
  uint64_t result = 0;
  if (node->height == 0) {
    result = N::digest_of_leaf(node);
    allowance.elements -= node->count;
  } else {
    const Inner& here = N::inner(node);
    for (unsigned i = 0; i < here.count; ++i) {
      const uint64_t child = digest_of(here.children[i]);
      if (allowance.interrupted) break;
      result = Traits::ordered ? result + child : tree::follow(result, child, here.totals[i]);
    }
  }
  if (allowance.interrupted) return 0;
  Node* cached = const_cast<Node*>(node);
  cached->digest = result;
  cached->digest_known = true;
  return result;
}

}  // namespace coterie::state
