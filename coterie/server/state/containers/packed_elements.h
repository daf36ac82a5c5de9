// The elements of a small list, set or hash, as packed items (packed_items.h). An element is `arity`
// texts: one, or a field and its value. The first is its name.
//
// Sets and hashes keep the order that their trees have, by the hash of the name (its place), then by
// the name. The hashes are not stored. They are spread evenly, so an interpolation search computes
// about three of them (Perl, Itai & Avni 1978, "Interpolation search: a log log N search").
// Once append() has broken that order, a search compares all names.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "coterie/server/state/containers/packed_items.h"

namespace coterie::state {

template <unsigned arity>
class PackedElements {
 public:
  using Cursor = PackedItems::Cursor;
  struct Position {
    Cursor at;  // of the element, or where it would stand
    bool found = false;
  };

  // They bound what a change moves, or copies. A text has at most PackedItem::bytes_max.
  static constexpr uint64_t elements_max = 528;
  static constexpr size_t text_bytes_max = size_t{arity} * 8448;
  // Without a longer text, a small collection is always packed. One that merely fits may have either
  // form, so that it does not change its form with every element. Both are format (heap_estimate.h).
  static bool is_small(uint64_t elements, uint64_t bytes) {
    return elements <= 512 && bytes <= uint64_t{arity} * 8192;
  }
  static bool fits(uint64_t elements, uint64_t bytes) {
    return elements <= elements_max && bytes <= text_bytes_max;
  }

  PackedElements() = default;
  explicit PackedElements(PackedItems items) : items_(std::move(items)) {}

  uint64_t size() const { return items_.size() / arity; }
  size_t text_bytes() const { return items_.text_bytes(); }
  uint64_t heap_bytes() const { return items_.heap_bytes(); }

  Cursor seek(uint64_t rank) const {
    return items_.seek(rank * arity);
  }  // REQUIRES: rank <= size()
  // REQUIRES: `at` is not the end
  ElementText text(Cursor at) const { return items_.get(at).text(); }
  Cursor next_text(Cursor at) const { return items_.next(at); }
  // Calls visit(Cursor) -> bool for each element from a rank on, until it returns false.
  template <class Visit>
  void visit(uint64_t first, Visit&& visit) const {
    if (first >= size()) return;
    for (Cursor at = seek(first); at.index < items_.size() && visit(at);) at = next_element(at);
  }

  // Of a set or a hash. False says nothing about the order, and may differ between replicas.
  bool is_sorted() const { return !items_.is_marked(); }
  std::optional<Cursor> find(std::string_view name) const;
  // REQUIRES: is_sorted()
  Position locate(std::string_view name) const;
  uint64_t rank_of_place(uint64_t place) const;  // how many have a lower one

  // Changes. False: it would exceed a limit, and nothing is changed. REQUIRES: no views into this
  [[nodiscard]] bool insert(Cursor before, const std::array<std::string_view, arity>& element);
  [[nodiscard]] bool append(const std::array<std::string_view, arity>& element);  // to a hash
  [[nodiscard]] bool replace_text(Cursor at, std::string_view fresh);
  void erase(Cursor at);
  void narrow() { items_.narrow(); }
  void set_trailer(std::string_view words) { items_.set_trailer(words); }
  std::string_view trailer() const { return items_.trailer(); }

  void defragment(Mover& mover) { items_.defragment(mover); }

 private:
  Cursor next_element(Cursor at) const {
    for (unsigned i = 0; i < arity; ++i) at = items_.next(at);
    return at;
  }
  Position search(uint64_t place, std::string_view name, bool last_first) const;

  PackedItems items_;
};

extern template class PackedElements<1>;
extern template class PackedElements<2>;

}  // namespace coterie::state
