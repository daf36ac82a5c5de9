// A CowTree is a sequence of elements in a counted B+ tree whose nodes are shared between copies:
// copying a tree copies one reference; changing an element first copies those nodes on the path to
// it that another copy shares (copy on write: a few nodes of at most some KiB, whatever the size).
// Every node knows the number of elements below it, so ranks are found in logarithmic time (Bayer &
// McCreight 1972; counted as in Knuth, volume 3, section 6.2.3).
//
// Unordered trees are addressed by rank (lists). Ordered trees are addressed by a probe (a key):
// elements stand in the order of their place (64 bits, for example a hash), and those of one place
// in the order of their probes. So the order depends on the elements alone.
//
// The digest is that of the sequence and does not depend on the form of the tree. It is kept in the
// nodes: asked again, it costs what has changed.
//
//   struct Traits {
//     using Element = ...;                      // may be moved by memmove; may have prefetch()
//     static constexpr bool ordered = ...;
//     static constexpr unsigned leaf_max = ...; // elements of a leaf: a leaf should take some KiB
//     static uint64_t digest(const Element&);
//     // ordered trees only:
//     using Probe = ...;                        // has < and ==
//     static Probe probe(const Element&);
//     static uint64_t place(const Probe&);
//     static constexpr bool uniform_places = true;  // optional: they spread evenly over 32 bits
//     static constexpr bool tied_places = true;     // optional: equal ones are ordered by Probe::name()
//     using Storage = LeafStorage;                  // optional: leaves may be on the disk
//   };
//
// Uniform places take half the memory, and are found by one interpolation and a few steps from there
// (Gonnet & Rogers 1977, "The Interpolation-Sequential Search Algorithm"), mostly in one cache line.
// If they do not spread evenly after all, a search takes at most as many steps as its nodes have places.
//
// If comparing probes reads memory outside the leaf, a probe may have `bool is_of(const Element&)`,
// which recognizes its element without doing so. That is tried first.
//
// Pointers to elements are valid until the next change of this tree or of one that shares with it. If
// the tree has stored leaves, values/blocks.h limits that further.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "coterie/server/state/containers/cow_tree_node.h"
#include "coterie/server/state/containers/tree_digest.h"

namespace coterie::state {

class Mover;  // mover.h
template <class Traits>
class TreeSplice;  // tree_splice.h

template <class Traits>
class CowTree {
 public:
  using Element = typename Traits::Element;

  CowTree() = default;
  CowTree(const CowTree& other) : root_(other.root_) {
    if (root_ != nullptr) ++root_->references;
  }
  CowTree(CowTree&& other) noexcept : root_(std::exchange(other.root_, nullptr)) {}
  CowTree& operator=(CowTree other) noexcept {
    std::swap(root_, other.root_);
    return *this;
  }
  ~CowTree() {
    if (root_ != nullptr) N::release(root_);
  }

  uint64_t size() const { return root_ == nullptr ? 0 : N::total(root_); }
  bool empty() const { return root_ == nullptr; }
  void clear() { *this = CowTree(); }

  // By rank. REQUIRES: rank < size(), for insert_at rank <= size().
  const Element* at(uint64_t rank) const;
  uint64_t place_at(uint64_t rank) const;  // in ordered trees
  Element* at_for_write(uint64_t rank);
  Element* insert_at(uint64_t rank, Element element);
  Element erase_at(uint64_t rank);
  void push_back(Element element) {
    insert_at(size(), std::move(element));
  }  // ordered: REQUIRES that it is the last

  // By probe, in ordered trees.
  template <class Probe>
  const Element* find(const Probe& probe, uint64_t place) const;
  template <class Probe>
  const Element* find(const Probe& probe) const {
    return find(probe, Traits::place(probe));
  }
  // The element for changing what does not affect its probe. nullptr: there is none.
  template <class Probe>
  Element* find_for_write(const Probe& probe, uint64_t place);
  template <class Probe>
  Element* find_for_write(const Probe& probe) {
    return find_for_write(probe, Traits::place(probe));
  }
  // Inserts unless one with that probe is there: the element of that probe, for changing, and
  // whether it is new.
  std::pair<Element*, bool> insert(Element element, uint64_t place);
  std::pair<Element*, bool> insert(Element element) {
    const uint64_t place = Traits::place(Traits::probe(element));
    return insert(std::move(element), place);
  }
  // The same with an Element() if it is new, which the caller makes one of that probe at once.
  template <class Probe>
  std::pair<Element*, bool> find_or_insert(const Probe& probe, uint64_t place);
  template <class Probe>
  bool erase(const Probe& probe);
  template <class Probe>
  Element take(const Probe& probe);  // erases and returns it. REQUIRES: it is there
  // The number of elements before the first whose place is not below `place`.
  uint64_t rank_of_place(uint64_t place) const;
  // The number of elements before that of the probe, or before where it would stand.
  template <class Probe>
  uint64_t rank_of(const Probe& probe) const;

  // Calls visit(const Element&) -> bool in order from a rank on, until it returns false.
  template <class Visit>
  void visit(uint64_t first, Visit&& visit) const {
    if (root_ != nullptr && first < size()) visit_from(root_, first, visit);
  }

  class Prefetcher;

  uint64_t digest() const;
  // True when both are one tree in memory: nothing was changed since one was copied from the other.
  bool shares_all_with(const CowTree& other) const { return root_ == other.root_; }
  const tree::Node* root() const { return root_; }  // for the differ; nullptr: it is empty
  bool has_stored_leaves() const { return N::storable && tree::stored_part(root_).leaves > 0; }
  // For values/blocks.h, which exchanges leaves for others with the same elements.
  tree::Node*& root_for_write() { return root_; }
  // How many elements from `rank` on lie in a node that `other` shares, and are there its elements
  // from `other_rank` on. REQUIRES: both ranks exist
  uint64_t shared_run(uint64_t rank, const CowTree& other, uint64_t other_rank) const;

  // These two are defined in defragment.h.
  // Joins, shrinks and offers the nodes that no copy shares, and calls each(Element&) for their
  // elements. That returns nothing, or a bool as this does (mover.h).
  template <class Each = std::nullptr_t>
  bool defragment(Mover& mover, Each&& each = nullptr);
  template <class Probe>
  Element* find_unshared(const Probe& probe);  // nullptr: there is none, or a copy shares it

 private:
  friend class TreeSplice<Traits>;
  using N = tree::Nodes<Traits>;
  using Node = tree::Node;
  using Inner = typename N::Inner;
  using Place = typename N::Place;
  static constexpr unsigned leaf_max = Traits::leaf_max;

  // Locators say where to go in a node. ByRank finds the place to insert before when `inserting`.
  struct ByRank {
    uint64_t rank;
    bool inserting = false;
    bool found = true;

    unsigned child(const Inner& node) {
      unsigned i = 0;
      for (; i + 1u < node.count && rank >= node.totals[i] + (inserting ? 1 : 0); ++i)
        rank -= node.totals[i];
      return i;
    }
    unsigned position(const Node*) { return static_cast<unsigned>(rank); }
    uint64_t place() const { return 0; }
  };
  // The search for a place, from the root down.
  struct ByPlace {
    uint64_t sought = 0;
    uint64_t low = 0,
             high = UINT32_MAX;  // enclose it and the places of the node, if they are uniform

    unsigned guess(unsigned count) const {
      return static_cast<unsigned>((sought - low) * count / (high - low + 1));
    }
    // The number of places below the one sought.
    unsigned count_below(const Place* places, unsigned count) const {
      if constexpr (!N::uniform) return count_below_by_lines(places, count);
      unsigned i = guess(count);
      while (i < count && places[i] < sought) ++i;
      while (i > 0 && places[i - 1] >= sought) --i;
      return i;
    }
    // Unlike a bisection, this waits for all cache lines at once, and has no jump that depends on them.
    unsigned count_below_by_lines(const Place* places, unsigned count) const {
      constexpr unsigned line = 8;
      unsigned first = 0, below = 0;
      for (unsigned i = line; i < count; i += line) first += line * (places[i] < sought);
      for (unsigned i = first; i < std::min(first + line, count); ++i) below += places[i] < sought;
      return first + below;
    }
    // Goes on to the last of the first `children`, or to the first of all. Returns its index.
    unsigned descend(const Inner& node, unsigned children) {
      const unsigned i = children > 0 ? children - 1 : 0;
      if (i > 0) low = node.places[i];
      if (i + 1 < node.count) high = node.places[i + 1];
      return i;
    }
  };
  template <class Probe>
  struct ByProbe {
    const Probe& probe;
    uint64_t sought;
    bool found = false;
    ByPlace search{sought};

    // The last child that does not begin after the probe.
    unsigned child(const Inner& node) {
      unsigned i = search.count_below(node.places, node.count);
      if (i < node.count && node.places[i] == sought) {
        i = first_not(i, node.count, [&](unsigned j) {
          return node.places[j] == sought && !is_before(node.children[j]);
        });
      }
      return search.descend(node, i);
    }
    // REQUIRES: the node begins at the place that is sought
    bool is_before(const Node* node) const {
      while (node->height > 0) node = N::inner(node).children[0];
      if constexpr (N::storable && requires { Traits::tied_places; }) {
        if (N::is_stored(node)) {
          const tree::StoredLeaf& leaf = tree::stored_leaf(node);
          const int order = probe.name().substr(0, leaf.prefix_bytes).compare(leaf.prefix());
          if (order != 0 || leaf.is_prefix_whole) return order < 0;
        }
      }
      return probe < Traits::probe(*N::elements(N::readable(node)));
    }
    unsigned position(const Node* leaf) {
      const Place* places = N::places(leaf);
      if constexpr (N::uniform) __builtin_prefetch(N::elements(leaf) + search.guess(leaf->count));
      unsigned i = search.count_below(places, leaf->count);
      const auto same_place = [&](unsigned j) { return j < leaf->count && places[j] == sought; };
      const Element* all = N::elements(leaf);
      if (same_place(i + 1)) {  // rare among hashes, common among scores and deadlines
        if constexpr (tree::KnowsItsElement<Probe, Element>) {
          for (unsigned j = i; same_place(j); ++j) {
            if (probe.is_of(all[j])) return found = true, j;
          }
        }
        i = first_not(i, leaf->count,
                      [&](unsigned j) { return same_place(j) && Traits::probe(all[j]) < probe; });
      }
      if (!same_place(i)) return i;
      found = Traits::probe(all[i]) == probe;
      if (!found && Traits::probe(all[i]) < probe) ++i;
      return i;
    }
    uint64_t place() const { return sought; }
  };

  // The first index of [begin, end) that is not before(index), by bisection.
  template <class Before>
  static unsigned first_not(unsigned begin, unsigned end, Before&& before) {
    while (begin < end) {
      const unsigned middle = (begin + end) / 2;
      if (before(middle)) {
        begin = middle + 1;
      } else {
        end = middle;
      }
    }
    return begin;
  }

  // Due before each change: brings the leaf that it concerns back from the disk.
  template <class Locator>
  void prepare([[maybe_unused]] const Locator& where) {
    if constexpr (N::storable) {
      if (has_stored_leaves()) [[unlikely]]
        load_leaf(where);
    }
  }
  template <class Locator>
  [[gnu::noinline]] void load_leaf(const Locator& where);
  template <class Locator>
  static Node* insert_into(Node*& slot, bool last, Locator& where, Element& element, Element*& at,
                           bool& inserted);
  template <class Locator>
  static Node* insert_into_leaf(Node*& slot, bool last, Locator& where, Element& element,
                                Element*& at, bool& inserted);
  static Node* insert_child(Inner& node, bool last, unsigned position, Node* child);
  static Node* join(Node* left, Node* right);  // under a new root
  template <class Locator>
  static void erase_from(Node*& slot, Locator& where, Element& out);
  static void shrink_child(Inner& node, unsigned i);
  static void merge(Inner& node, unsigned left);
  static void describe_child(Inner& node, unsigned i) {
    node.totals[i] = N::total(node.children[i]);
    node.places[i] = N::first_place(node.children[i]);
  }
  template <class Locator>
  Element* insert_with(Locator& where, Element& element, bool& inserted);
  template <class Locator>
  Element erase_with(Locator& where);
  template <class Visit>
  static bool visit_from(const Node* node, uint64_t first, Visit& visit);
  static uint64_t digest_of(const Node* node);
  std::pair<Node*, uint64_t> defragment_path(Mover& mover, uint64_t rank);

  Node* root_ = nullptr;
};

// Brings the way to a place into the cache. Each step reads what the step before has asked for, so
// several that take turns wait for memory side by side (Chen, Ailamaki, Gibbons & Mowry 2004,
// "Improving Hash Join Performance through Prefetching": group prefetching).
// REQUIRES: uniform places; the tree does not change meanwhile.
template <class Traits>
class CowTree<Traits>::Prefetcher {
 public:
  Prefetcher() = default;
  Prefetcher(const CowTree& tree, uint64_t place) : node_(tree.root_), search_{place} {
    __builtin_prefetch(node_);
  }
  bool step();  // false: there are no more
  // After the last step: most likely the element of that place, if there is one; else nullptr.
  const Element* element() const { return element_; }

 private:
  const Node* node_ = nullptr;
  ByPlace search_;
  bool has_places_ = false;  // those of the node were asked for
  const Element* element_ = nullptr;
};

}  // namespace coterie::state

#include "coterie/server/state/containers/cow_tree_impl.h"
