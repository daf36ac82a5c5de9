// A SCAN cursor is a place in the order of keys (keyspace.h): a slot, and where in the range of
// hashes to go on. It means the same on every node and is not disturbed by changes of other keys.
//
// It is a number below 2^53, because JavaScript and JSON readers turn numbers into doubles: u14
// slot, the upper 24 bits of the hash, and 15 bits that are always the same. Keys of one slot that
// share those 24 bits come in one call.
//
// Feature level 1 gave out u14 slot and 48 bits of the hash, and such cursors go on where they
// stand: the last 15 bits tell them apart. (Of those below 2^53, which are of the first 32 slots,
// one in 32,768 looks like a new one.) One that a double has rounded is told by its digits.
#pragma once

#include <cstdint>
#include <optional>

namespace coterie::state {

struct ScanPlace {
  uint64_t slot = 0;
  uint64_t hash = 0;  // the least hash that is still to come in the slot

  bool operator==(const ScanPlace&) const = default;
};

struct CursorForm {
  unsigned position_bits = 24;  // of the hash; keys that share them come in one call
};
inline constexpr CursorForm cursor_form{}, cursor_form_of_level_1{48};

// REQUIRES: place.slot < slots, and below the position bits the hash is zero.
uint64_t encode_cursor(const ScanPlace& place, const CursorForm& form);
// `form`: what the feature level gives out. Level 1 knows its own form only, later ones both. A
// slot beyond the last: nothing is left.
ScanPlace decode_cursor(uint64_t cursor, const CursorForm& form);
// Whether a cursor of level 1 may have lost digits as a double. One in 500 that has not looks so.
bool may_be_rounded(uint64_t cursor);

// A prefix rule can move a key to a place that a scan has passed. So once a rule has moved keys, cursors are
// *stamped*: they have another mark, and 12 bits of PrefixRules::scan_epoch take the place of half of the
// hash. A scan that meets another epoch begins again.
struct StampedCursor {
  static constexpr CursorForm form{12};
  static constexpr uint64_t epochs = 1 << 12;

  ScanPlace place = {};
  uint64_t epoch = 0;  // below `epochs`
};
uint64_t encode_stamped(const StampedCursor& cursor);
std::optional<StampedCursor> decode_stamped(uint64_t cursor);  // none: it is not stamped
// The beginning of a slot, with the stamp of `cursor` if that has one.
uint64_t cursor_at_slot(uint64_t cursor, uint64_t slot);

}  // namespace coterie::state
