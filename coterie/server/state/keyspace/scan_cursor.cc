// See scan_cursor.h.
#include "coterie/server/state/keyspace/scan_cursor.h"

#include <algorithm>
#include <charconv>
#include <string>

namespace coterie::state {

namespace {

constexpr unsigned mark_bits = 15;
constexpr uint64_t cursor_mark = 0x5a3d, mark_mask = (uint64_t{1} << mark_bits) - 1;
constexpr uint64_t mark_of_stamped = 0x6b17;
constexpr uint64_t exact_in_a_double = uint64_t{1} << 53;

constexpr unsigned long_position_bits = cursor_form_of_level_1.position_bits;
constexpr unsigned short_position_bits = cursor_form.position_bits;

ScanPlace split(uint64_t value, unsigned position_bits) {
  return {value >> position_bits, value << (64 - position_bits)};
}

}  // namespace

uint64_t encode_cursor(const ScanPlace& place, const CursorForm& form) {
  const uint64_t value =
      (place.slot << form.position_bits) | (place.hash >> (64 - form.position_bits));
  return form.position_bits == long_position_bits ? value : (value << mark_bits) | cursor_mark;
}

ScanPlace decode_cursor(uint64_t cursor, const CursorForm& form) {
  const bool marked = cursor < exact_in_a_double && (cursor & mark_mask) == cursor_mark;
  if (marked && form.position_bits <= short_position_bits)
    return split(cursor >> mark_bits, form.position_bits);
  return split(cursor, long_position_bits);
}

uint64_t encode_stamped(const StampedCursor& cursor) {
  const uint64_t place = encode_cursor(cursor.place, StampedCursor::form) >> mark_bits;
  return (place * StampedCursor::epochs + cursor.epoch) << mark_bits | mark_of_stamped;
}

std::optional<StampedCursor> decode_stamped(uint64_t cursor) {
  if (cursor >= exact_in_a_double || (cursor & mark_mask) != mark_of_stamped) return std::nullopt;
  const uint64_t value = cursor >> mark_bits;
  return StampedCursor{split(value / StampedCursor::epochs, StampedCursor::form.position_bits),
                       value % StampedCursor::epochs};
}

uint64_t cursor_at_slot(uint64_t cursor, uint64_t slot) {
  const std::optional<StampedCursor> stamped = decode_stamped(cursor);
  return stamped ? encode_stamped({{slot, 0}, stamped->epoch})
                 : encode_cursor({slot, 0}, cursor_form);
}

// A double is written with the fewest digits that tell it from its neighbours, and zeros.
bool may_be_rounded(uint64_t cursor) {
  if (cursor < exact_in_a_double) return false;
  char text[32];
  const auto end = std::to_chars(text, text + sizeof text, static_cast<double>(cursor),
                                 std::chars_format::scientific)
                       .ptr;
  std::string digits(text, std::find(text, end, 'e'));
  std::erase(digits, '.');
  const std::string whole = std::to_string(cursor);
  if (digits.size() > whole.size()) return false;
  digits.append(whole.size() - digits.size(), '0');
  return digits == whole;
}

}  // namespace coterie::state
