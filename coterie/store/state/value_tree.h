// The common base of lists and sets: a counted tree (cow_tree.h) of their elements, which
// knows the bytes of its content. Copies share their nodes, a change copies a path of some KiB
// whatever the size, and the element of a rank is found in logarithmic time.
//
// Sets are ordered by the hash of their member, then by the member: the order depends on
// the members alone, not on history, allocator or machine, and colliding members cost no more than
// others.
//
//   struct Traits {
//     ...                                                   // as cow_tree.h says
//     static void write(const Element&, ElementWriter&);    // into a snapshot
//   };
#pragma once

#include <cstdint>

#include "coterie/store/state/cow_tree.h"
#include "coterie/store/state/snapshot_format.h"

namespace coterie::state {

template <class Traits>
class TreeValue {
 public:
  using Element = typename Traits::Element;

  uint64_t size() const { return tree_.size(); }
  const Element& at(uint64_t rank) const { return *tree_.at(rank); }  // REQUIRES: rank < size()
  // Calls visit(const Element&) for up to `count` elements from rank `first`, in order.
  template <class Visit>
  void visit(uint64_t first, uint64_t count, Visit&& visit) const {
    if (count == 0) return;
    tree_.visit(first, [&](const Element& element) { return visit(element), --count > 0; });
  }

  const CowTree<Traits>& tree() const { return tree_; }

  // What each type of value has; see value.h.
  uint64_t elements() const { return size(); }
  uint64_t content_bytes() const {
    constexpr uint64_t place_bytes = Traits::ordered ? sizeof(uint64_t) : 0;
    return bytes_ + size() * (sizeof(Element) + place_bytes);
  }
  uint64_t digest() const { return tree_.digest(); }
  uint64_t write_elements(uint64_t first, snapshot::ElementWriter& out) const {
    uint64_t written = 0;
    if (!out.has_room()) return written;
    tree_.visit(first, [&](const Element& element) {
      Traits::write(element, out);
      ++written;
      return out.has_room();
    });
    return written;
  }

 protected:
  CowTree<Traits> tree_;
  uint64_t bytes_ = 0;  // of the content of all elements
};

}  // namespace coterie::state
