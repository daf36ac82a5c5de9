// The nodes of a CowTree (cow_tree.h): their layout in memory, making, copying, sharing and freeing
// them.
//
// A leaf is one piece of memory: header, the places of its elements (ordered trees only: what is
// searched lies densely), the elements. It grows by size classes to leaf_max elements. An inner node has
// room for inner_max children, and for each the number of elements below it and the place of the
// first. A stored leaf stands for elements that are on the disk (values/blocks.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <new>
#include <string_view>
#include <type_traits>

#include "coterie/base/assert.h"
#include "coterie/base/out_of_memory.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/containers/size_class.h"
#include "coterie/server/state/containers/tree_digest.h"

namespace coterie::state {
struct StoredValue;  // values/stored_value.h
}

namespace coterie::state::tree {

inline constexpr unsigned inner_max = 64;
inline constexpr unsigned capacity_bits = 11;

struct Node {
  uint32_t references = 1;
  uint16_t count = 0;                     // elements, or children
  uint16_t capacity : capacity_bits = 0;  // of a leaf; 0: it is a StoredLeaf
  uint16_t height : 4 = 0;                // 0: a leaf
  uint16_t digest_known : 1 = false;
  uint64_t digest = 0;

  bool is_stored_leaf() const { return capacity == 0 && height == 0; }
};
static_assert(sizeof(Node) == 16);

// It never changes, and its digest is always known. It may have more elements than other leaves.
struct StoredLeaf : Node {
  static constexpr size_t prefix_bytes_max = 48;

  // The beginning of the first element's name, if places are often equal. It follows this object.
  std::string_view prefix() const {
    return {reinterpret_cast<const char*>(this + 1), prefix_bytes};
  }

  uint64_t first_place = 0;  // where other leaves have theirs
  uint64_t last_place = 0;
  StoredValue* block = nullptr;  // a counted reference
  // As estimate::Texts counts the texts of the elements.
  uint32_t slab_bytes = 0;
  uint16_t long_texts = 0;
  uint8_t prefix_bytes = 0;
  bool is_prefix_whole = false;
};

// Sums over stored leaves.
struct StoredPart {
  uint64_t leaves = 0, elements = 0, slab_bytes = 0;

  void add(const StoredPart& more) {
    leaves += more.leaves, elements += more.elements, slab_bytes += more.slab_bytes;
  }
  void remove(const StoredPart& less) {
    leaves -= less.leaves, elements -= less.elements, slab_bytes -= less.slab_bytes;
  }
};

template <class Place>
struct Inner : Node {
  uint64_t total = 0;  // elements below
  StoredPart stored;
  Place places[inner_max];
  Node* children[inner_max];
  uint64_t totals[inner_max];

  void move_children(unsigned to, unsigned from, unsigned n) {
    std::memmove(children + to, children + from, n * sizeof *children);
    std::memmove(totals + to, totals + from, n * sizeof *totals);
    std::memmove(places + to, places + from, n * sizeof *places);
  }
  void take_children(unsigned to, const Inner& other, unsigned from, unsigned n) {
    std::memcpy(children + to, other.children + from, n * sizeof *children);
    std::memcpy(totals + to, other.totals + from, n * sizeof *totals);
    std::memcpy(places + to, other.places + from, n * sizeof *places);
  }
  void recount() {
    total = 0;
    for (unsigned i = 0; i < count; ++i) total += totals[i];
  }
};

// Trees with stored leaves have places of this size.
using WideInner = Inner<uint64_t>;

inline const StoredLeaf& stored_leaf(const Node* node) {
  return *static_cast<const StoredLeaf*>(node);
}
// nullptr stands for an empty tree.
inline StoredPart stored_part(const Node* node) {
  if (node == nullptr) return {};
  if (node->height > 0) return static_cast<const WideInner*>(node)->stored;
  if (!node->is_stored_leaf()) return {};
  return {1, node->count, stored_leaf(node).slab_bytes};
}
inline void recount_stored(WideInner& node) {
  node.stored = {};
  for (unsigned i = 0; i < node.count; ++i) node.stored.add(stored_part(node.children[i]));
}

template <class Traits>
concept HasStorage = requires {
  typename Traits::Storage;
};
template <class Traits>
concept HasUniformPlaces = Traits::uniform_places;
template <class Element>
concept CanPrefetch = requires(const Element& element) {
  element.prefetch();
};
template <class Probe, class Element>
concept KnowsItsElement = requires(const Probe& probe, const Element& element) {
  probe.is_of(element);
};

// Nodes of trees of one kind of element.
template <class Traits>
struct Nodes {
  using Element = typename Traits::Element;
  static_assert(alignof(Element) <= alignof(Node));
  static constexpr bool uniform = HasUniformPlaces<Traits>;
  using Place = std::conditional_t<uniform, uint32_t, uint64_t>;
  static constexpr size_t place_bytes = Traits::ordered ? sizeof(Place) : 0;
  using Inner = tree::Inner<Place>;
  static constexpr bool storable = HasStorage<Traits>;

  static Inner& inner(Node* node) { return *static_cast<Inner*>(node); }
  static const Inner& inner(const Node* node) { return *static_cast<const Inner*>(node); }
  static uint64_t total(const Node* node) {
    return node->height == 0 ? node->count : inner(node).total;
  }
  static Place* places(Node* leaf) { return reinterpret_cast<Place*>(leaf + 1); }
  static const Place* places(const Node* leaf) { return reinterpret_cast<const Place*>(leaf + 1); }
  static size_t elements_offset(size_t capacity) {
    return sizeof(Node) +
           (capacity * place_bytes + alignof(Node) - 1) / alignof(Node) * alignof(Node);
  }
  static size_t leaf_bytes(size_t capacity) {
    return elements_offset(capacity) + capacity * sizeof(Element);
  }
  static Element* elements(Node* leaf) {
    return reinterpret_cast<Element*>(reinterpret_cast<char*>(leaf) +
                                      elements_offset(leaf->capacity));
  }
  static const Element* elements(const Node* leaf) { return elements(const_cast<Node*>(leaf)); }
  static Place first_place(const Node* node) {
    if constexpr (!Traits::ordered) return 0;
    return node->height == 0 ? places(node)[0] : inner(node).places[0];
  }

  static bool is_stored(const Node* node) { return storable && node->is_stored_leaf(); }
  // The leaf itself, or one with the elements of a stored leaf, for which it may wait for the disk.
  static const Node* readable(const Node* leaf) {
    if constexpr (storable) {
      if (is_stored(leaf)) [[unlikely]]
        return Traits::Storage::content(leaf);
    }
    return leaf;
  }
  // While the result exists, what readable() gives for this leaf stays in memory.
  static auto pin([[maybe_unused]] const Node* leaf) {
    if constexpr (storable) {
      return typename Traits::Storage::Pin(leaf);
    } else {
      return nullptr;
    }
  }

  // Calls visit(const Element&) -> bool from an index on, until it returns false, as this then does.
  template <class Visit>
  static bool visit_leaf(const Node* leaf, unsigned first, Visit&& visit) {
    [[maybe_unused]] const auto pinned = pin(leaf);
    leaf = readable(leaf);
    const Element* all = elements(leaf);
    [[maybe_unused]] unsigned prefetched = first;
    for (unsigned i = first; i < leaf->count; ++i) {
      if constexpr (CanPrefetch<Element>) {
        constexpr unsigned ahead = 8;
        while (prefetched < leaf->count && prefetched <= i + ahead) all[prefetched++].prefetch();
      }
      if (!visit(all[i])) return false;
    }
    return true;
  }

  static uint64_t digest_of_leaf(const Node* leaf) {
    uint64_t result = 0;
    for (unsigned i = 0; i < leaf->count; ++i) {
      const uint64_t element = Traits::digest(elements(leaf)[i]);
      result = Traits::ordered ? result + element : follow(result, reduce(element), 1);
    }
    return result;
  }

  // With room for `least` elements, and what else its size class holds. REQUIRES: least <= leaf_max
  static Node* new_leaf(unsigned least) {
    static_assert(Traits::leaf_max < 1u << capacity_bits);
    const size_t room = size_class(leaf_bytes(least)) - sizeof(Node);
    const size_t capacity =
        std::min<size_t>(room / (place_bytes + sizeof(Element)), Traits::leaf_max);
    void* memory = allocate_or_stop(leaf_bytes(capacity));
    Node* leaf = new (memory) Node;
    leaf->capacity = static_cast<uint16_t>(capacity);
    return leaf;
  }
  static Inner* new_inner(unsigned height) {
    void* memory = allocate_or_stop(sizeof(Inner));
    Inner* node = new (memory) Inner;
    node->height = static_cast<uint16_t>(height);
    COTERIE_ASSERT(node->height == height);
    return node;
  }
  // Frees the memory of a node whose elements or children have gone elsewhere.
  static void free_shell(Node* node) { std::free(node); }

  // Drops one reference. Leaves are freed at once, inner nodes later (reclaim.h).
  static void release(Node* node) {
    if (--node->references > 0) return;
    if (node->height > 0) return reclaim_in_steps(node, release_last_child);
    if constexpr (storable) {
      if (is_stored(node)) return Traits::Storage::destroy(node);
    }
    visit_leaf(node, 0, [](const Element& element) { return element.~Element(), true; });
    note_freed(node->count);
    free_shell(node);
  }
  static bool release_last_child(void* garbage) {
    Inner* node = static_cast<Inner*>(static_cast<Node*>(garbage));
    release(node->children[--node->count]);
    if (node->count > 0) return false;
    free_shell(node);
    return true;
  }

  // Makes the node in `slot` this tree's own, to be changed. REQUIRES: it is no stored leaf
  static void unshare(Node*& slot) {
    if (slot->references > 1) replace_by_copy(slot);
    slot->digest_known = false;
  }
  static void replace_by_copy(Node*& slot) {
    Node* copy = nullptr;
    if (slot->height > 0) {
      Inner* node = new_inner(slot->height);
      node->count = slot->count;
      node->total = inner(slot).total;
      node->stored = inner(slot).stored;
      node->take_children(0, inner(slot), 0, slot->count);
      for (unsigned i = 0; i < node->count; ++i) ++node->children[i]->references;
      copy = node;
    } else {
      copy = new_leaf(slot->capacity);
      copy->count = slot->count;
      if constexpr (Traits::ordered)
        std::memcpy(places(copy), places(slot), slot->count * place_bytes);
      const Element* from = elements(slot);
      Element* to = elements(copy);
      for (unsigned i = 0; i < slot->count; ++i) new (to + i) Element(from[i]);
    }
    --slot->references;
    slot = copy;
  }

  // Moves n elements within or between leaves that are our own; counts are the caller's.
  static void move_elements(Node* to, unsigned to_at, Node* from, unsigned from_at, unsigned n) {
    if constexpr (Traits::ordered) {
      std::memmove(places(to) + to_at, places(from) + from_at, n * place_bytes);
    }
    std::memmove(static_cast<void*>(elements(to) + to_at),
                 static_cast<void*>(elements(from) + from_at), n * sizeof(Element));
  }

  // Room for at least `least` elements in a leaf of our own. REQUIRES: least <= leaf_max
  static void grow_leaf(Node*& slot, unsigned least) {
    if (slot->capacity < least) resize_leaf(slot, least);
  }
  // Shrinks a leaf of our own that is a quarter empty, unless that would save little.
  static void trim_leaf(Node*& slot) {
    constexpr size_t spare_least = 2 + 128 / (place_bytes + sizeof(Element));
    const size_t spare = size_t{slot->capacity} - slot->count;
    if (spare >= spare_least && 4 * spare >= slot->capacity && slot->count > 0)
      resize_leaf(slot, slot->count + 1u);
  }
  static void resize_leaf(Node*& slot, unsigned least) {
    Node* resized = new_leaf(least);
    resized->count = slot->count;
    move_elements(resized, 0, slot, 0, slot->count);
    free_shell(slot);
    slot = resized;
  }
};

}  // namespace coterie::state::tree
