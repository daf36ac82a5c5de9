// The common base of lists and sets: a sequence of byte strings. A small one is packed
// (packed_elements.h). A large one is a counted tree (cow_tree.h): a change copies a path of some KiB
// whatever the size, and the element of a rank is found in logarithmic time.
//
// Sets are ordered by the hash of their member, then by the member: the order depends on
// the members alone, not on history, allocator or machine, and colliding members cost no more than
// others.
//
//   struct Traits {
//     ...                                            // as cow_tree.h says; the elements are Bytes
//     static constexpr uint64_t allowance = ...;     // bytes of an element in content_bytes()
//     static constexpr estimate::Tree nodes = ...;   // for heap_bytes()
//     static uint64_t digest(std::string_view);
//   };
#pragma once

#include <cstdint>
#include <utility>

#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/containers/packed_elements.h"
#include "coterie/server/state/containers/packed_or_large.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/values/leaf_storage.h"

namespace coterie::state {

class CollectionTrees;  // collection_trees.h

template <class Traits>
class SequenceValue {
 public:
  using Packed = PackedElements<1>;

  bool is_packed() const { return form_.is_packed(); }  // no reply may depend on it
  uint64_t size() const { return is_packed() ? packed().size() : tree().size(); }
  // REQUIRES: rank < size()
  ElementText at(uint64_t rank) const {
    COTERIE_ASSERT(rank < size());
    return is_packed() ? packed().text(packed().seek(rank)) : ElementText(tree().at(rank)->view());
  }
  // Calls visit(const ElementText&) -> bool in order from a rank on, until it returns false.
  template <class Visit>
  void visit_while(uint64_t first, Visit&& visit) const {
    if (is_packed())
      return packed().visit(first, [&](Packed::Cursor one) { return visit(packed().text(one)); });
    tree().visit(first, [&](const Bytes& element) { return visit(ElementText(element.view())); });
  }
  // Calls visit(const ElementText&) for up to `count` elements from rank `first`, in order.
  template <class Visit>
  void visit(uint64_t first, uint64_t count, Visit&& visit) const {
    if (count == 0) return;
    visit_while(first, [&](const ElementText& element) { return visit(element), --count > 0; });
  }

  const CowTree<Traits>& tree() const { return form_.large().tree; }  // REQUIRES: !is_packed()
  bool has_stored_leaves() const { return !is_packed() && tree().has_stored_leaves(); }

  Bytes erase_at(uint64_t rank);  // REQUIRES: rank < size()

  // What each type of value has; see value.h.
  uint64_t elements() const { return size(); }
  uint64_t content_bytes() const {
    return (is_packed() ? packed().text_bytes() : form_.large().texts.bytes) +
           size() * Traits::allowance;
  }
  uint64_t heap_bytes() const;
  uint64_t digest() const;
  uint64_t write_elements(uint64_t first, snapshot::ElementWriter& out) const;
  bool defragment(Mover& mover);

 protected:
  friend class CollectionTrees;
  struct Large {
    explicit Large(const Packed& packed);

    CowTree<Traits> tree;
    estimate::Texts<PackedItem::bytes_max> texts;
  };

  const Packed& packed() const { return form_.packed(); }
  void pack_if_small();  // REQUIRES: !is_packed()

  PackedOrLarge<Packed, Large> form_;
};

}  // namespace coterie::state
