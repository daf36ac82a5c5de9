// The fields of a small hash (packed_elements.h), and the deadlines that some of them have. A field's
// index is its number in the packed order, whether it has a deadline or not.
//
// Each deadline is a word of eight bytes that also holds the index of its field. The words are in the
// order of their deadlines, then of their fields' names. So a read only looks at those that have passed.
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "coterie/base/features.h"
#include "coterie/server/state/containers/packed_elements.h"

namespace coterie::state {

// Where a field goes that is new, or that loses its deadline. A hash that is not small always has the order
// of the places, so both forms agree (docs/decisions/0025-packed-collections.md).
enum class FieldOrder : uint8_t { by_place, by_insertion };

constexpr FieldOrder field_order_at(uint64_t feature_level) {
  return predates(feature_level, Old::redis_order) ? FieldOrder::by_place
                                                   : FieldOrder::by_insertion;
}

class PackedFields {
 public:
  using Pairs = PackedElements<2>;
  using Indexes = std::bitset<Pairs::elements_max>;
  struct Expiry {
    int64_t deadline_ms;
    size_t index;
  };

  const Pairs& pairs() const { return pairs_; }
  static size_t index_of(Pairs::Cursor field) { return field.index / 2; }

  bool has_deadlines() const { return !words().empty(); }
  size_t expiring_size() const { return words().size() / sizeof(uint64_t); }
  Expiry expiry_at(uint64_t rank) const;   // by deadline. REQUIRES: rank < expiring_size()
  Indexes earliest(uint64_t count) const;  // REQUIRES: count <= expiring_size()
  size_t expired(int64_t now_ms) const;    // how many are
  bool is_expired(size_t index, int64_t now_ms) const;
  int64_t deadline_ms(size_t index) const;  // no_deadline: it has none

  // Changes. REQUIRES: no views into this; a deadline is no_deadline, or from 0 to 2^48 - 1.
  // Whether the field is new. None: it would exceed a limit, and nothing is changed.
  std::optional<bool> set(std::string_view field, std::string_view value, int64_t deadline_ms,
                          FieldOrder order = FieldOrder::by_place);
  void set_deadline(size_t index, int64_t deadline_ms, FieldOrder order);
  void erase(Pairs::Cursor field);
  void sort_by_place();

  uint64_t heap_bytes() const { return pairs_.heap_bytes(); }
  void defragment(Mover& mover) { pairs_.defragment(mover); }

 private:
  bool is_small() const { return Pairs::is_small(pairs_.size(), pairs_.text_bytes()); }
  bool store_deadline(size_t index, int64_t deadline_ms);  // true: it had one
  void move_to_end(size_t index);
  std::string_view words() const { return pairs_.trailer(); }
  size_t rank_of(size_t index) const;  // expiring_size(): it has no deadline
  size_t rank_for(Expiry expiry) const;
  void shift_indexes(size_t first, int by);
  void store(std::span<const uint64_t> fresh);

  Pairs pairs_;  // with the words as their trailer
};

}  // namespace coterie::state
