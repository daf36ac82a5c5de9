// Walks over two versions of an ordered tree (cow_tree.h) side by side, and finds the elements that
// differ. It passes over the nodes that both share, so the cost is that of the changes. Unlike
// TreeDifference it can stop anywhere, and goes on from two ranks.
#pragma once

#include <cstdint>
#include <span>

#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/edits/edit_writer.h"

namespace coterie::state {

struct TreePosition {
  uint64_t before = 0;
  uint64_t after = 0;

  void skip(uint64_t elements) { before += elements, after += elements; }
};

// The elements from a rank to the end of its leaf.
template <class Traits>
struct RestOfLeaf {
  using Nodes = tree::Nodes<Traits>;

  RestOfLeaf(const CowTree<Traits>& of, uint64_t rank) : first(rank) {
    if (rank >= of.size()) return;
    for (leaf = of.root(); leaf->height > 0;) {
      const auto& inner = Nodes::inner(leaf);
      unsigned child = 0;
      for (; first >= inner.totals[child]; ++child) first -= inner.totals[child];
      leaf = inner.children[child];
    }
  }
  std::span<const typename Traits::Element> read() const {
    if (leaf == nullptr) return {};
    return {Nodes::elements(Nodes::readable(leaf)) + first,
            static_cast<size_t>(leaf->count - first)};
  }

  const tree::Node* leaf = nullptr;  // nullptr: at the end of the tree
  uint64_t first;
};

template <class Traits>
bool stands_before(const typename Traits::Element& a, const typename Traits::Element& b) {
  const auto first = Traits::probe(a), second = Traits::probe(b);
  const uint64_t first_place = Traits::place(first), second_place = Traits::place(second);
  return first_place != second_place ? first_place < second_place : first < second;
}

// Calls visit(const Element* old, const Element* now) -> bool for each element that is not the `same` in
// both; one is nullptr if that version lacks it. If `visit` returns false, the next walk begins with that
// element again. True: the end was reached. Otherwise `out` has no more room.
template <class Traits, class Same, class Visit>
bool visit_changes(const CowTree<Traits>& before, const CowTree<Traits>& after, TreePosition& at,
                   EditWriter& out, const Same& same, const Visit& visit) {
  for (; out.has_room(); out.charge(EditWriter::work_of_element)) {
    const RestOfLeaf<Traits> old_leaf(before, at.before), new_leaf(after, at.after);
    if (old_leaf.leaf == nullptr && new_leaf.leaf == nullptr) return true;
    if (old_leaf.leaf == new_leaf.leaf && old_leaf.first == new_leaf.first) {
      at.skip(before.shared_run(at.before, after, at.after));
      continue;
    }
    [[maybe_unused]] const auto old_pin = tree::Nodes<Traits>::pin(old_leaf.leaf),
                                new_pin = tree::Nodes<Traits>::pin(new_leaf.leaf);
    const auto old_rest = old_leaf.read(), new_rest = new_leaf.read();
    size_t equal = 0;
    while (equal < old_rest.size() && equal < new_rest.size() &&
           same(old_rest[equal], new_rest[equal]))
      ++equal;
    if (equal > 0) {
      at.skip(equal);
      out.charge(equal / 8);
      continue;
    }
    const auto *old = old_rest.data(), *now = new_rest.data();
    if (old != nullptr && now != nullptr) {
      if (stands_before<Traits>(*old, *now)) {
        now = nullptr;
      } else if (stands_before<Traits>(*now, *old)) {
        old = nullptr;
      }
    }
    if (!visit(old, now)) return false;
    at.before += old != nullptr ? 1 : 0;
    at.after += now != nullptr ? 1 : 0;
  }
  return false;
}

// Long ones that are shared are not read.
inline bool same_bytes(const Bytes& a, const Bytes& b) {
  return a.size() == b.size() && (a.view().data() == b.view().data() || a == b);
}

}  // namespace coterie::state
