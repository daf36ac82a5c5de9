// Commands on the bits of a string: bit 0 is the highest of the first byte. What lies behind the end
// of the string is zero.
#include <algorithm>
#include <bit>
#include <charconv>
#include <cstring>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/string_handlers.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

constexpr std::string_view bad_offset = "ERR bit offset is not an integer or out of range";

bool bit_at(std::string_view bytes, uint64_t i) {
  return i / 8 < bytes.size() && (static_cast<uint8_t>(bytes[i / 8]) >> (7 - i % 8) & 1) != 0;
}
void put_bit(char* bytes, uint64_t i, bool bit) {
  const auto mask = static_cast<char>(1 << (7 - i % 8));
  bytes[i / 8] = static_cast<char>(bit ? bytes[i / 8] | mask : bytes[i / 8] & ~mask);
}

bool bit_at(const StringText& text, uint64_t i) { return bit_at(text.piece_at(i / 8), i % 8); }

// The string at a key, empty if absent. None: another type, which has been answered.
std::optional<StringText> bytes_at(Execution& x, std::string_view key) {
  const auto record = find_string(x, key);
  if (!record) return std::nullopt;
  return StringText(*record);
}

// Writes the lowest `count` bits of a number into the string at the first argument, which is `text`.
// REQUIRES: count <= 64; may_extend_string()
void overwrite_bits(Execution& x, const StringText& text, uint64_t offset, uint64_t count,
                    uint64_t number) {
  char bytes[sizeof number + 1];
  const uint64_t size = (offset % 8 + count + 7) / 8;
  text.copy(offset / 8, size, bytes);
  for (uint64_t i = 0; i < count; ++i)
    put_bit(bytes, offset % 8 + i, (number >> (count - 1 - i) & 1) != 0);
  overwrite_string(x, x.arg(0), text.size(), offset / 8, {bytes, static_cast<size_t>(size)});
}

uint64_t bits_max(const Execution& x) { return string_bytes_max(x) * 8; }

void refuse_high_offset(Execution& x) {
  if (x.predates(Old::long_strings)) return x.reply().error(bad_offset);
  x.reply().error(fmt::format("{}: the last bit of a string is {}", bad_offset, bits_max(x) - 1));
}

std::optional<uint64_t> offset_arg(Execution& x, size_t i) {
  const auto offset = integer_arg(x, i, bad_offset);
  if (!offset) return std::nullopt;
  if (*offset >= 0 && static_cast<uint64_t>(*offset) < bits_max(x))
    return static_cast<uint64_t>(*offset);
  *offset < 0 ? x.reply().error(bad_offset) : refuse_high_offset(x);
  return std::nullopt;
}

void setbit(Execution& x) {
  constexpr std::string_view bad_bit = "ERR bit is not an integer or out of range";
  const auto offset = offset_arg(x, 1);
  if (!offset) return;
  const auto bit = integer_arg(x, 2, bad_bit);
  if (!bit) return;
  if (*bit != 0 && *bit != 1) return x.reply().error(bad_bit);
  const auto bytes = bytes_at(x, x.arg(0));
  if (!bytes || !may_extend_string(x, bytes->size(), *offset / 8 + 1)) return;
  const bool old = bit_at(*bytes, *offset);
  x.reply().integer(old ? 1 : 0);
  const bool differs = *offset / 8 >= bytes->size() || old != (*bit == 1);
  if (!differs && !x.predates(Old::unchanged_bits)) return;  // no change, for WATCH too
  overwrite_bits(x, *bytes, *offset, 1, static_cast<uint64_t>(*bit));
  if (differs) x.notify(EventClass::string, "setbit", x.arg(0));
}

void getbit(Execution& x) {
  const auto offset = offset_arg(x, 1);
  if (!offset) return;
  if (const auto bytes = bytes_at(x, x.arg(0))) x.reply().integer(bit_at(*bytes, *offset) ? 1 : 0);
}

// Bits from `first` up to, and without, `end`.
struct BitRange {
  uint64_t first = 0, end = 0;
};

// The range that arguments from `at` on give, of so many bytes: start, end, and the unit. None: the
// error has been answered.
std::optional<BitRange> parse_bit_range(Execution& x, size_t at, uint64_t size_bytes) {
  const auto start = integer_arg(x, at);
  if (!start) return std::nullopt;
  std::optional<int64_t> stop = -1;
  if (x.argc() > at + 1) stop = integer_arg(x, at + 1);
  if (!stop) return std::nullopt;
  bool bits = false;
  if (x.argc() > at + 2) {
    bits = same_word(x.arg(at + 2), "BIT");
    if ((!bits && !same_word(x.arg(at + 2), "BYTE")) || x.argc() > at + 3)
      return refuse_with(x, errors::syntax);
  }
  const uint64_t unit = bits ? 1 : 8;
  const Range range = clip_part(*start, *stop, size_bytes * 8 / unit);
  return BitRange{range.first * unit, (range.first + range.count) * unit};
}

// std::popcount is a call of a function unless a newer processor is required. This adds neighbouring
// counts in two words at a time.
constexpr size_t block_bytes = 128;
uint64_t ones_in_block(const char* block) {
  using Pair [[gnu::vector_size(16)]] = uint64_t;
  Pair sums = {};  // a count in each byte
  for (size_t at = 0; at < block_bytes; at += sizeof(Pair)) {
    Pair bits;
    std::memcpy(&bits, block + at, sizeof bits);
    bits -= bits >> 1 & 0x5555555555555555u;
    bits = (bits & 0x3333333333333333u) + (bits >> 2 & 0x3333333333333333u);
    sums += (bits + (bits >> 4)) & 0x0f0f0f0f0f0f0f0fu;
  }
  sums = (sums + (sums >> 8)) & 0x00ff00ff00ff00ffu;
  return (sums[0] + sums[1]) * 0x0001000100010001u >> 48;
}

uint64_t ones(std::string_view bytes, BitRange range) {
  uint64_t count = 0;
  for (; range.first < range.end && range.first % 8 != 0; ++range.first)
    count += bit_at(bytes, range.first);
  for (; range.first + 8 * block_bytes <= range.end; range.first += 8 * block_bytes)
    count += ones_in_block(&bytes[range.first / 8]);
  for (; range.first + 64 <= range.end; range.first += 64)
    count += static_cast<uint64_t>(std::popcount(load_le<uint64_t>(&bytes[range.first / 8])));
  for (; range.first + 8 <= range.end; range.first += 8)
    count += static_cast<uint64_t>(std::popcount(static_cast<uint8_t>(bytes[range.first / 8])));
  for (; range.first < range.end; ++range.first) count += bit_at(bytes, range.first);
  return count;
}

void note_bits_read(const Execution& x, uint64_t bits) { x.note_exact_work(bits / 128); }

// Calls visit(piece, the range within it, the number of its first bit) until that returns false.
template <class Visit>
void visit_pieces(const StringText& text, BitRange range, Visit&& visit) {
  while (range.first < range.end) {
    const std::string_view piece = text.piece_at(range.first / 8);
    const uint64_t base = range.first / 8 * 8, end = std::min(range.end, base + piece.size() * 8);
    if (!visit(piece, BitRange{range.first - base, end - base}, base)) return;
    range.first = end;
  }
}

std::optional<uint64_t> find_bit(std::string_view bytes, BitRange range, bool bit) {
  const uint64_t no_match = bit ? 0 : UINT64_MAX;
  for (uint64_t i = range.first; i < range.end; ++i) {
    while (i % 8 == 0 && i + 64 <= range.end && load_le<uint64_t>(&bytes[i / 8]) == no_match)
      i += 64;
    if (i < range.end && bit_at(bytes, i) == bit) return i;
  }
  return std::nullopt;
}

// The range is checked before the key is looked at. False: the error has been answered.
bool has_valid_bit_range(Execution& x, size_t at) {
  if (x.argc() <= at || !x.has(Feature::redis_8_results)) return true;
  if (x.argc() <= at + 3) return parse_bit_range(x, at, 0).has_value();
  x.reply().error(errors::syntax);
  return false;
}

void bitcount(Execution& x) {
  if (!has_valid_bit_range(x, 1)) return;
  const auto bytes = bytes_at(x, x.arg(0));
  if (!bytes) return;
  if (bytes->size() == 0 && x.find(x.arg(0)) == nullptr) return x.reply().integer(0);
  // A start without an end is an option of Valkey.
  if (x.argc() == 2 && x.predates(Old::bitcount_without_end))
    return x.reply().error(errors::syntax);
  BitRange range{0, bytes->size() * 8};
  if (x.argc() > 1) {
    const auto start = integer_arg(x, 1);
    if (!start) return;
    const auto end = x.argc() > 2 ? integer_arg(x, 2) : -1;
    if (!end) return;
    if (*start < 0 && *end < 0 && *start > *end) return x.reply().integer(0);
    const auto given = parse_bit_range(x, 1, bytes->size());
    if (!given) return;
    range = *given;
  }
  uint64_t count = 0;
  visit_pieces(*bytes, range, [&](std::string_view piece, BitRange within, uint64_t) {
    note_bits_read(x, within.end - within.first);
    return count += ones(piece, within), true;
  });
  x.reply().integer(static_cast<int64_t>(count));
}

void bitpos(Execution& x) {
  const auto bit = integer_arg(x, 1);
  if (!bit) return;
  if (*bit != 0 && *bit != 1) return x.reply().error("ERR The bit argument must be 1 or 0.");
  if (!has_valid_bit_range(x, 2)) return;
  const auto bytes = bytes_at(x, x.arg(0));
  if (!bytes) return;
  if (x.find(x.arg(0)) == nullptr) return x.reply().integer(*bit == 1 ? -1 : 0);
  BitRange range{0, bytes->size() * 8};
  if (x.argc() > 2) {
    const auto given = parse_bit_range(x, 2, bytes->size());
    if (!given) return;
    range = *given;
  }
  if (range.first == range.end) return x.reply().integer(-1);
  std::optional<uint64_t> found;
  visit_pieces(*bytes, range, [&](std::string_view piece, BitRange within, uint64_t base) {
    const auto at = find_bit(piece, within, *bit == 1);
    note_bits_read(x, at.value_or(within.end) - within.first);
    if (at) found = base + *at;
    return !found;
  });
  if (found) return x.reply().integer(static_cast<int64_t>(*found));
  // Zeros follow the end of the string, unless an end was given.
  const bool open_end = *bit == 0 && x.argc() <= 3;
  x.reply().integer(open_end ? static_cast<int64_t>(range.end) : -1);
}

// Integers of any width within a string: BITFIELD.

enum class Overflow : uint8_t { wrap, saturate, refuse };

struct FieldOperation {
  enum class Kind : uint8_t { get, set, increment };
  Kind kind = Kind::get;
  bool is_signed = false;
  uint64_t bits = 0;  // its width
  uint64_t offset = 0;
  int64_t operand = 0;
  Overflow overflow = Overflow::wrap;

  uint64_t end_bytes() const { return (offset + bits + 7) / 8; }
};

// "i8", "u63". False: the error has been answered.
bool parse_field_type(Execution& x, std::string_view text, FieldOperation& operation) {
  const std::string_view digits = text.empty() ? text : text.substr(1);
  const auto bits = parse_integer(digits);
  operation.is_signed = text.starts_with('i');
  const bool good = bits && *bits >= 1 && *bits <= (operation.is_signed ? 64 : 63) &&
                    (operation.is_signed || text.starts_with('u'));
  if (good) operation.bits = static_cast<uint64_t>(*bits);
  if (!good) {
    x.reply().error(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
        "i64 is.");
  }
  return good;
}

// "100", or "#3": as many fields of this width. False: the error has been answered.
bool parse_field_offset(Execution& x, std::string_view text, FieldOperation& operation) {
  const bool in_fields = text.starts_with('#');
  const auto number = parse_integer(in_fields ? text.substr(1) : text);
  const uint64_t unit = in_fields ? operation.bits : 1;
  if (!number || *number < 0) return x.reply().error(bad_offset), false;
  const __int128 offset = __int128{*number} * unit;
  // As in Redis, a field that is only read may begin at the last bit.
  const bool reads =
      operation.kind == FieldOperation::Kind::get && !x.predates(Old::bitfield_bounds);
  if (offset + (reads ? 1 : operation.bits) > bits_max(x)) return refuse_high_offset(x), false;
  operation.offset = static_cast<uint64_t>(offset);
  return true;
}

std::optional<Overflow> parse_overflow(std::string_view word) {
  if (same_word(word, "WRAP")) return Overflow::wrap;
  if (same_word(word, "SAT")) return Overflow::saturate;
  if (same_word(word, "FAIL")) return Overflow::refuse;
  return std::nullopt;
}

// None: the error has been answered.
std::optional<std::vector<FieldOperation>> parse_field_operations(Execution& x) {
  using Kind = FieldOperation::Kind;
  std::vector<FieldOperation> operations;
  Overflow overflow = Overflow::wrap;
  for (size_t i = 1; i < x.argc();) {
    const size_t left = x.argc() - i - 1;
    FieldOperation operation;
    if (same_word(x.arg(i), "GET") && left >= 2) {
      operation.kind = Kind::get;
    } else if (same_word(x.arg(i), "SET") && left >= 3) {
      operation.kind = Kind::set;
    } else if (same_word(x.arg(i), "INCRBY") && left >= 3) {
      operation.kind = Kind::increment;
    } else if (same_word(x.arg(i), "OVERFLOW") && left >= 1) {
      const auto given = parse_overflow(x.arg(i + 1));
      if (!given) return refuse_with(x, "ERR Invalid OVERFLOW type specified");
      overflow = *given;
      i += 2;
      continue;
    } else {
      return refuse_with(x, errors::syntax);
    }
    operation.overflow = overflow;
    if (!parse_field_type(x, x.arg(i + 1), operation) ||
        !parse_field_offset(x, x.arg(i + 2), operation))
      return std::nullopt;
    if (operation.kind != Kind::get) {
      const auto operand = integer_arg(x, i + 3);
      if (!operand) return std::nullopt;
      operation.operand = *operand;
    }
    i += operation.kind == Kind::get ? 3 : 4;
    operations.push_back(operation);
  }
  return operations;
}

int64_t field_at(const StringText& text, const FieldOperation& field) {
  uint64_t value = 0;
  char bytes[sizeof value + 1];
  text.copy(field.offset / 8, sizeof bytes, bytes);
  for (uint64_t i = 0; i < field.bits; ++i)
    value =
        value << 1 | (bit_at(std::string_view(bytes, sizeof bytes), field.offset % 8 + i) ? 1 : 0);
  const bool negative = field.is_signed && field.bits < 64 && (value >> (field.bits - 1) & 1) != 0;
  return static_cast<int64_t>(negative ? value | ~uint64_t{0} << field.bits : value);
}

// The value to be stored for a sum of two 64-bit numbers. None: it does not fit, and is refused.
std::optional<int64_t> fitted(const FieldOperation& field, __int128 value) {
  const __int128 one = 1;
  const __int128 least = field.is_signed ? -(one << (field.bits - 1)) : 0;
  const __int128 most = (one << (field.is_signed ? field.bits - 1 : field.bits)) - 1;
  if (value >= least && value <= most) return static_cast<int64_t>(value);
  switch (field.overflow) {
    case Overflow::refuse:
      return std::nullopt;
    case Overflow::saturate:
      return static_cast<int64_t>(value < least ? least : most);
    case Overflow::wrap:
      break;
  }
  const __int128 range = one << field.bits;
  __int128 wrapped = value % range;
  if (wrapped < least) wrapped += range;
  if (wrapped > most) wrapped -= range;
  return static_cast<int64_t>(wrapped);
}

// Sets `differs` if it writes a field, and the string is not what it was before the command.
void run_field(Execution& x, const FieldOperation& field, bool has_grown, bool& differs) {
  const StringText text(x.find(x.arg(0)));
  const int64_t old = field_at(text, field);
  if (field.kind == FieldOperation::Kind::get) return x.reply().integer(old);
  const bool adds = field.kind == FieldOperation::Kind::increment;
  __int128 wanted = field.operand;
  // An unsigned field takes the bits of a negative number.
  if (!adds && !field.is_signed) wanted = static_cast<uint64_t>(field.operand);
  if (adds) wanted = static_cast<__int128>(old) + field.operand;
  const auto fresh = fitted(field, wanted);
  if (!fresh) return x.reply().null();
  x.reply().integer(adds ? *fresh : old);
  const bool same = !has_grown && text.size() >= field.end_bytes() && *fresh == old;
  if (same && !x.predates(Old::unchanged_bits)) return;
  differs |= !same;
  overwrite_bits(x, text, field.offset, field.bits, static_cast<uint64_t>(*fresh));
}

void bitfield(Execution& x) {
  const auto operations = parse_field_operations(x);
  if (!operations) return;
  uint64_t end = 0;
  for (const FieldOperation& operation : *operations) {
    if (operation.kind != FieldOperation::Kind::get) end = std::max(end, operation.end_bytes());
  }
  const auto bytes = bytes_at(x, x.arg(0));
  if (!bytes || !may_extend_string(x, bytes->size(), end)) return;
  // As in Redis, the string grows to hold all fields, even those that OVERFLOW FAIL leaves alone.
  const bool grows = end > bytes->size() && !x.predates(Old::bitfield_bounds);
  if (grows) overwrite_string(x, x.arg(0), bytes->size(), end, {});
  x.reply().array(operations->size());
  bool differs = false;
  for (const FieldOperation& operation : *operations) run_field(x, operation, grows, differs);
  if (differs || grows) x.notify(EventClass::string, "setbit", x.arg(0));
}

void bitfield_ro(Execution& x) {
  const auto operations = parse_field_operations(x);
  if (!operations) return;
  const bool reads = std::all_of(operations->begin(), operations->end(), [](const auto& one) {
    return one.kind == FieldOperation::Kind::get;
  });
  if (!reads) return x.reply().error("ERR BITFIELD_RO only supports the GET subcommand");
  const auto bytes = bytes_at(x, x.arg(0));
  if (!bytes) return;
  x.reply().array(operations->size());
  for (const FieldOperation& operation : *operations)
    x.reply().integer(field_at(*bytes, operation));
}

uint16_t lesser_flags_of_bitfield(std::span<const std::string_view> words) {
  return has_keyword(words.subspan(2), "SET") || has_keyword(words.subspan(2), "INCRBY")
             ? 0
             : key_ro | key_access;
}

constexpr KeySpecification key_of_bitfield[] = {
    {.flags = key_rw | key_access | key_update | key_variable_flags,
     .lesser_flags = lesser_flags_of_bitfield}};

constexpr CommandDefinition bitmap_definitions[] = {
    {.number = 121,
     .name = "setbit",
     .arity = 4,
     .flags = flag_write | flag_denyoom,
     .keys = one_key<key_rw | key_access | key_update>,
     .needs = Needs::one_bit,
     .family = Family::bitmap,
     .summary = "Sets a bit of a string; answers the old one.",
     .arguments = "key offset value",
     .run = setbit},
    {.number = 122,
     .name = "getbit",
     .arity = 3,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::one_bit,
     .family = Family::bitmap,
     .summary = "A bit of a string.",
     .arguments = "key offset",
     .run = getbit},
    {.number = 123,
     .name = "bitcount",
     .arity = -2,
     .flags = flag_readonly,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::rising_range,
     .family = Family::bitmap,
     .script_cost = {CostUnit::values, 4, true},
     .summary = "How many bits of a string are set.",
     .arguments = "key [start end [BYTE | BIT]]",
     .run = bitcount},
    {.number = 124,
     .name = "bitpos",
     .arity = -3,
     .flags = flag_readonly,
     .keys = one_key<key_ro | key_access>,
     .family = Family::bitmap,
     .script_cost = {CostUnit::values, 4, true},
     .summary = "Where the first bit of that value is.",
     .arguments = "key bit [start [end [BYTE | BIT]]]",
     .run = bitpos},
    {.number = 126,
     .name = "bitfield",
     .arity = -2,
     .flags = flag_write | flag_denyoom,
     .keys = key_of_bitfield,
     .parse_keys = key_grammar::bitfield,
     .family = Family::bitmap,
     .summary = "Reads and changes integers of any width within a string.",
     .arguments = "key [GET type offset | [OVERFLOW WRAP | SAT | FAIL] SET type offset value | "
                  "INCRBY type offset increment ...]",
     .run = bitfield},
    {.number = 127,
     .name = "bitfield_ro",
     .arity = -2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .family = Family::bitmap,
     .summary = "Reads integers of any width within a string.",
     .arguments = "key [GET type offset ...]",
     .run = bitfield_ro},
};

}  // namespace

std::span<const CommandDefinition> bitmap_commands() { return bitmap_definitions; }

}  // namespace coterie::state
