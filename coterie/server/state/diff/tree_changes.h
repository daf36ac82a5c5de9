// Walks over two versions of an ordered tree (cow_tree.h) side by side, and finds the elements that differ. The
// walk passes over the nodes that both share, so its cost is that of the changes. It can stop anywhere, and
// goes on from two ranks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>

#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/diff/work_budget.h"

namespace coterie::state {

struct TreePosition {
  uint64_t before = 0;
  uint64_t after = 0;

  void skip(uint64_t elements) { before += elements, after += elements; }
  bool operator==(const TreePosition&) const = default;
};

// Goes from the root of a tree down to the leaf that has a rank.
template <class Traits>
struct TreeDescent {
  using Nodes = tree::Nodes<Traits>;

  TreeDescent(const CowTree<Traits>& of, uint64_t rank)
      : node(rank < of.size() ? of.root() : nullptr), first(rank) {}

  unsigned height() const { return node != nullptr ? node->height : 0; }
  void descend() {
    const auto& inner = Nodes::inner(node);
    unsigned child = 0;
    for (; first >= inner.totals[child]; ++child) first -= inner.totals[child];
    node = inner.children[child];
    later_siblings = {inner.children + child + 1, inner.children + inner.count};
  }

  // REQUIRES for these two: it has reached its leaf
  uint64_t place() const {  // of the element at the rank. A stored leaf knows its first place
    return first == 0 ? Nodes::first_place(node) : Nodes::places(Nodes::readable(node))[first];
  }
  std::span<const typename Traits::Element> rest_of_leaf() const {
    if (node == nullptr) return {};
    return {Nodes::elements(Nodes::readable(node)) + first,
            static_cast<size_t>(node->count - first)};
  }

  const tree::Node* node;  // nullptr: the rank is at the end of the tree
  uint64_t first;          // the rank, within the node
  std::span<tree::Node* const> later_siblings = {};
};

// Returns how many of the next elements lie in shared nodes. 0: both descents have reached their leaves.
template <class Traits>
uint64_t descend_to_shared(TreeDescent<Traits>& old, TreeDescent<Traits>& now) {
  while (old.node != now.node || old.first != now.first) {
    const unsigned height = std::max(old.height(), now.height());
    if (height == 0) return 0;
    if (old.height() == height) old.descend();
    if (now.height() == height) now.descend();
  }
  uint64_t shared = tree::Nodes<Traits>::total(old.node) - old.first;
  const auto end = std::ranges::mismatch(old.later_siblings, now.later_siblings).in1;
  for (const tree::Node* sibling : std::span(old.later_siblings.begin(), end))
    shared += tree::Nodes<Traits>::total(sibling);
  return shared;
}

// Calls visit(const Element* old, const Element* now) -> bool for each element that is not the `same` in
// both; one is nullptr if that version lacks it. If `visit` returns false, the next walk begins with that
// element again. True: the end was reached. Otherwise `work` has no more room.
template <class Traits, class Same, class Visit>
bool visit_changes(const CowTree<Traits>& before, const CowTree<Traits>& after, TreePosition& at,
                   WorkBudget& work, const Same& same, const Visit& visit) {
  for (; work.has_room(); work.charge(WorkBudget::work_of_element)) {
    TreeDescent<Traits> old_leaf(before, at.before), new_leaf(after, at.after);
    if (old_leaf.node == nullptr && new_leaf.node == nullptr) return true;
    if (const uint64_t shared = descend_to_shared(old_leaf, new_leaf); shared > 0) {
      at.skip(shared);
      continue;
    }
    [[maybe_unused]] const auto old_pin = tree::Nodes<Traits>::pin(old_leaf.node),
                                new_pin = tree::Nodes<Traits>::pin(new_leaf.node);
    // The leaf that comes later may be shared and on the disk, so it is not read yet.
    if (old_leaf.node != nullptr && new_leaf.node != nullptr) {
      const uint64_t old_place = old_leaf.place(), new_place = new_leaf.place();
      if (old_place < new_place) new_leaf.node = nullptr;
      if (new_place < old_place) old_leaf.node = nullptr;
    }
    const auto old_rest = old_leaf.rest_of_leaf(), new_rest = new_leaf.rest_of_leaf();
    size_t equal = 0;
    while (equal < old_rest.size() && equal < new_rest.size() &&
           same(old_rest[equal], new_rest[equal]))
      ++equal;
    if (equal > 0) {
      at.skip(equal);
      work.charge(equal / 8);
      continue;
    }
    const auto *old = old_rest.data(), *now = new_rest.data();
    if (old != nullptr && now != nullptr) {
      if (Traits::probe(*old) < Traits::probe(*now)) {
        now = nullptr;
      } else if (Traits::probe(*now) < Traits::probe(*old)) {
        old = nullptr;
      }
    }
    if (!visit(old, now)) return false;
    at.before += old != nullptr ? 1 : 0;
    at.after += now != nullptr ? 1 : 0;
  }
  return false;
}

// Long texts that are shared are not read.
inline bool same_text(std::string_view a, std::string_view b) {
  return a.size() == b.size() && (a.data() == b.data() || a == b);
}
inline bool same_bytes(const Bytes& a, const Bytes& b) { return same_text(a.view(), b.view()); }

}  // namespace coterie::state
