// How a CowTree and a PackedOrLarge are defragmented (mover.h). Only for the sources that do so.
#pragma once

#include <type_traits>
#include <utility>

#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/containers/packed_or_large.h"

namespace coterie::state {

namespace tree {

// REQUIRES: it is not shared
template <class Traits>
void defragment_node(Mover& mover, Node*& node) {
  using N = Nodes<Traits>;
  if (node->height > 0) return mover.offer(node, sizeof(typename N::Inner));
  if constexpr (N::storable) {
    if (N::is_stored(node)) return Traits::Storage::defragment(node, mover);
  }
  if (size_class(N::leaf_bytes(node->count)) < size_class(N::leaf_bytes(node->capacity))) {
    N::resize_leaf(node, node->count);
    mover.count_copy(N::leaf_bytes(node->count));
  }
  mover.offer(node, N::leaf_bytes(node->capacity));
}

// A table of keys resumes by place. With a rank, every new key before a large value would make the
// walk begin that value again. Other trees resume by rank, or the walk would chase a queue for ever.
template <class Traits>
bool stop_at_rank(Mover& mover, const CowTree<Traits>& tree, uint64_t rank) {
  if constexpr (!HasUniformPlaces<Traits>) {
    return mover.stop_at(rank);
  } else {
    const uint64_t place = tree.place_at(rank);
    return mover.stop_at(place << 32 | (rank - tree.rank_of_place(place)));
  }
}

template <class Traits>
uint64_t resumed_rank(Mover& mover, const CowTree<Traits>& tree) {
  const uint64_t position = mover.resume();
  if constexpr (HasUniformPlaces<Traits>)
    return tree.rank_of_place(position >> 32) + (position & UINT32_MAX);
  return position;
}

}  // namespace tree

template <class Traits>
template <class Probe>
auto CowTree<Traits>::find_unshared(const Probe& probe) -> Element* {
  ByProbe<Probe> where{probe, Traits::place(probe)};
  if (has_stored_leaves()) return nullptr;  // the search could wait for the disk
  for (Node* node = root_; node != nullptr && node->references == 1;) {
    if (node->height == 0) {
      const unsigned position = where.position(node);
      return where.found ? N::elements(node) + position : nullptr;
    }
    node = N::inner(node).children[where.child(N::inner(node))];
  }
  return nullptr;
}

// Goes down to a rank. Each node that begins there takes in the neighbours that fit, and is offered.
// Returns the leaf, or the first shared node on the way, and the rank within it.
template <class Traits>
std::pair<tree::Node*, uint64_t> CowTree<Traits>::defragment_path(Mover& mover, uint64_t rank) {
  ByRank where{.rank = rank};
  Node** slot = &root_;
  while ((*slot)->references == 1) {
    if (where.rank == 0) tree::defragment_node<Traits>(mover, *slot);
    if ((*slot)->height == 0) break;
    Inner& node = N::inner(*slot);
    const unsigned i = where.child(node);
    const int most = node.height == 1 ? leaf_max : tree::inner_max;
    while (where.rank == 0 && i + 1 < node.count) {
      const Node &left = *node.children[i], &right = *node.children[i + 1];
      if (left.references > 1 || right.references > 1 || left.count + right.count > most ||
          N::is_stored(&left) || N::is_stored(&right))
        break;
      mover.count_copy(N::leaf_bytes(left.count));
      merge(node, i);
    }
    if (slot == &root_ && node.count == 1) {
      N::free_shell(std::exchange(root_, node.children[0]));
    } else {
      slot = &node.children[i];
    }
  }
  mover.count(1);
  return {*slot, where.rank};
}

template <class Traits>
template <class Each>
bool CowTree<Traits>::defragment(Mover& mover, [[maybe_unused]] Each&& each) {
  for (uint64_t rank = tree::resumed_rank(mover, *this); rank < size();) {
    const auto [node, first] = defragment_path(mover, rank);
    bool is_within_element = false;
    if (node->references > 1 || N::is_stored(node) || std::is_null_pointer_v<Each>) {
      rank += N::total(node) - first;
      mover.end_part();
    } else if constexpr (!std::is_null_pointer_v<Each>) {
      N::visit_leaf(node, static_cast<unsigned>(first), [&](const Element& element) {
        if constexpr (std::is_void_v<std::invoke_result_t<Each, Element&>>) {
          each(const_cast<Element&>(element));
        } else {
          is_within_element = !each(const_cast<Element&>(element));
          if (is_within_element) return false;
        }
        mover.end_part();
        if (++rank % 16 == 0) mover.count(1);  // even elements without pieces take some time
        return !mover.is_used_up();
      });
    }
    if (is_within_element || (mover.is_used_up() && rank < size()))
      return tree::stop_at_rank(mover, *this, rank);
  }
  return true;
}

template <class Packed, class Large>
Large* PackedOrLarge<Packed, Large>::defragment(Mover& mover) {
  if (is_packed()) return packed_.defragment(mover), nullptr;
  Shared* own = shared();
  if (own->references > 1) return nullptr;
  mover.offer(own);
  large_ = reinterpret_cast<uintptr_t>(own) + large_flag;
  return &own->large;
}

}  // namespace coterie::state
