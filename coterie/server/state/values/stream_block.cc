// See stream_block.h. A number is 7 bits a byte, the lowest first (LEB128).
#include "coterie/server/state/values/stream_block.h"

#include <bit>
#include <memory>
#include <string>

#include "coterie/server/state/text/short_copy.h"

namespace coterie::state {

namespace {

constexpr size_t packed_number_bytes_max = 10;

inline char* put_number(char* out, uint64_t number) {
  for (; number >= 0x80; number >>= 7) *out++ = static_cast<char>(number | 0x80);
  *out++ = static_cast<char>(number);
  return out;
}

// The sizes of elements of a listpack, Redis' packed form.
size_t redis_bytes_of_integer(int64_t value) {
  if (value >= 0 && value < 128) return 2;
  const auto bits = std::bit_width(static_cast<uint64_t>(value < 0 ? ~value : value)) + 1;
  if (bits <= 13) return 3;
  return bits <= 32 ? 2 + (bits + 7) / 8 : 10;
}
size_t redis_bytes_of_number(uint64_t value) {
  return redis_bytes_of_integer(static_cast<int64_t>(value));
}
size_t redis_bytes_of_string(size_t size) {
  if (size < 64) return size + 2;
  const size_t with_header = size + (size < 4096 ? 2 : 5);
  return with_header + (std::bit_width(with_header) + 6) / 7;
}

struct PackedTexts {
  char* end;
  size_t redis_bytes;  // that Redis would take
};

// Packs every second word from `first` on.
PackedTexts put_texts(char* out, StreamFields fields, size_t first) {
  constexpr int64_t packed_integers_end = int64_t{1} << 62;
  size_t redis_bytes = 0;
  for (size_t i = first; i < fields.size(); i += 2) {
    const std::string_view word = fields[i];
    // Most words are told from integers by their first byte.
    const bool may_be_integer = !word.empty() && word[0] >= '-' && word[0] <= '9';
    const auto integer = may_be_integer ? parse_integer(word) : std::nullopt;
    redis_bytes += integer ? redis_bytes_of_integer(*integer) : redis_bytes_of_string(word.size());
    if (integer && *integer >= -packed_integers_end && *integer < packed_integers_end) {
      const bool negative = *integer < 0;
      const auto magnitude = static_cast<uint64_t>(negative ? ~*integer : *integer);
      out = put_number(out, magnitude << 2 | (negative ? 3 : 1));
    } else {
      out = copy_word(put_number(out, word.size() << 1), word);
    }
  }
  return {out, redis_bytes};
}

bool holds_texts(PackedReader in, uint64_t count) {
  for (; count > 0 && in.ok(); --count) in.text();
  return in.ok() && in.rest().empty();
}

}  // namespace

uint64_t PackedReader::number() {
  uint64_t number = 0;
  for (unsigned shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
    const auto byte = static_cast<uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    number |= uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return number;
  }
  ok_ = false;
  return 0;
}

std::string_view PackedReader::bytes(uint64_t count) {
  if (count > rest_.size()) ok_ = false;
  const std::string_view taken = rest_.substr(0, count);
  rest_.remove_prefix(taken.size());
  return taken;
}

std::string_view PackedReader::text() {
  const uint64_t head = number();
  if ((head & 1) == 0) return bytes(head >> 1);
  const auto magnitude = static_cast<int64_t>(head >> 2);
  return integer_.emplace((head & 2) != 0 ? ~magnitude : magnitude).view();
}

StreamBlockReader::StreamBlockReader(const StreamBlock& block)
    : pin_(block.packed),
      in_(block.packed.view()),
      base_(block.base),
      shared_names_(in_.bytes(in_.number())) {}

bool StreamBlockReader::next(StreamEntry& entry) {
  if (in_.rest().empty()) return false;
  entry.id.ms = base_.ms + in_.number();
  entry.id.sequence = (entry.id.ms == base_.ms ? base_.sequence : 0) + in_.number();
  const uint64_t names_bytes = in_.number(), values_bytes = in_.number();
  entry.names = names_bytes == 0 ? shared_names_ : in_.bytes(names_bytes);
  entry.values = in_.bytes(values_bytes);
  return in_.ok();
}

void StreamBlock::append(StreamId id, StreamFields fields) {
  const size_t pairs = fields.size() / 2;
  // The texts come first, and leave room in front for the head, which holds their sizes.
  char head[4 * packed_number_bytes_max], small[1'024];
  size_t room = sizeof head + packed_number_bytes_max * (fields.size() + 1);
  for (const std::string_view word : fields) room += word.size();
  const auto large = room > sizeof small ? std::make_unique_for_overwrite<char[]>(room) : nullptr;
  char* const texts = (large != nullptr ? large.get() : small) + sizeof head;
  const PackedTexts of_names = put_texts(put_number(texts, pairs), fields, 0);
  const PackedTexts of_values = put_texts(of_names.end, fields, 1);
  const std::string_view names(texts, of_names.end);
  const size_t redis_names = redis_bytes_of_number(pairs) + of_names.redis_bytes;
  size_t redis_more = of_values.redis_bytes;

  PackedReader in(packed.view());
  const bool shares_names = added == 0 || in.bytes(in.number()) == names;
  std::string opening;
  if (added == 0) {
    constexpr size_t redis_empty_node_bytes = 13;
    redis_more += redis_empty_node_bytes + redis_names;
    base = id;
    opening.assign(head, put_number(head, names.size())).append(names);
  }
  char* head_end = put_number(head, id.ms - base.ms);
  head_end = put_number(head_end, id.sequence - (id.ms == base.ms ? base.sequence : 0));
  head_end = put_number(head_end, shares_names ? 0 : names.size());
  head_end = put_number(head_end, static_cast<uint64_t>(of_values.end - of_names.end));
  char* const start = (shares_names ? of_names.end : texts) - (head_end - head);
  copy_word(start, {head, head_end});
  const std::string_view entry(start, of_values.end);
  packed.append(opening.empty() ? entry : opening.append(entry));

  // Redis keeps flags, the id, and behind the values the number of the entry's elements.
  redis_more += 2 + redis_bytes_of_number(id.ms - base.ms) +
                redis_bytes_of_number(id.sequence - base.sequence) +
                (shares_names ? redis_bytes_of_number(pairs + 3)
                              : redis_names + redis_bytes_of_number(2 * pairs + 4));
  redis_bytes += static_cast<uint32_t>(redis_more);
  last_added = id;
  ++entries;
  ++added;
}

uint32_t StreamBlock::erase(const StreamRange& range, uint64_t most) {
  StreamBlockReader reader(*this);
  std::string_view from = reader.input().rest(), behind;
  uint32_t erased = 0;
  for (StreamEntry entry; erased < most && reader.next(entry) && entry.id <= range.last;) {
    if (entry.id < range.first) {
      from = reader.input().rest();
    } else {
      behind = reader.input().rest();
      ++erased;
    }
  }
  if (erased == 0) return 0;
  std::string kept(packed.view().substr(0, packed.size() - from.size()));
  packed = BlockBytes(kept.append(behind));
  entries -= erased;
  return erased;
}

void StreamBlock::erase_unused_names() {
  StreamBlockReader reader(*this);
  const std::string_view rest = reader.input().rest();
  if (packed.view().front() == '\0') return;
  for (StreamEntry entry; reader.next(entry);) {
    if (entry.names.data() < rest.data()) return;
  }
  packed = BlockBytes(std::string(1, '\0').append(rest));
}

uint32_t StreamBlock::count(const StreamRange& range) const {
  if (range.first <= base && last_added <= range.last) return entries;
  if (last_added < range.first || base > range.last) return 0;
  StreamBlockReader reader(*this);
  uint32_t within = 0;
  for (StreamEntry entry; reader.next(entry) && entry.id <= range.last;)
    within += entry.id >= range.first ? 1u : 0u;
  return within;
}

bool StreamBlock::is_well_formed() const {
  StreamBlockReader reader(*this);
  uint64_t found = 0;
  StreamId before;
  for (StreamEntry entry; reader.next(entry); ++found) {
    if (entry.id <= before || entry.id < base || entry.id > last_added) return false;
    before = entry.id;
    PackedReader names(entry.names);
    const uint64_t pairs = names.number();
    if (pairs == 0 || !holds_texts(PackedReader(entry.values), pairs) || !holds_texts(names, pairs))
      return false;
  }
  return reader.input().ok() && found == entries && entries > 0 && entries <= added &&
         added < redis_bytes;
}

}  // namespace coterie::state
