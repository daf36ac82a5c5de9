// See string_handlers.h.
#include "coterie/server/state/commands/string_handlers.h"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/data/cluster_settings.h"

namespace coterie::state {

namespace {

// With tiering, a larger bitmap is kept in pages. LCS needs its strings in one piece, and accepts none above this
// size. The limit is part of the format, because it decides the form of a value.
constexpr uint64_t whole_bitmap_bytes_max = 512u << 10;

bool stores_pages(const Execution& x) {
  return !x.predates(Old::cold_collections) && x.settings().tiering;
}

bool needs_pages(const Execution& x, std::string_view key, uint64_t size) {
  if (size <= whole_bitmap_bytes_max || x.predates(Old::long_strings)) return false;
  if (size > Limits::value_bytes_max || (x.command().family == Family::bitmap && stores_pages(x)))
    return true;
  const Record* record = x.peek(key);
  return record != nullptr && record->value.is(ValueType::paged_string);
}

void overwrite_in_pages(Execution& x, std::string_view key, uint64_t offset,
                        std::string_view bytes) {
  Edit edit = x.edit_or_create(key, ValueType::paged_string);
  Value& value = edit.change();
  if (value.is(ValueType::string)) {
    Value paged(ValueType::paged_string);
    paged.as<PagedString>().overwrite(0, value.string());
    value = std::move(paged);
  }
  value.as<PagedString>().overwrite(offset, bytes);
  x.note_bytes_written(key, offset, bytes.size());
}

}  // namespace

StringText::StringText(const Value& string) {
  if (string.is(ValueType::string)) {
    whole_ = string.string();
  } else {
    paged_ = &string.as<PagedString>();
  }
}

std::string_view StringText::piece_at(uint64_t offset, uint64_t most) const {
  if (offset >= size()) return {};
  return paged_ == nullptr ? whole_.substr(offset, most) : paged_->piece_at(offset).substr(0, most);
}

void StringText::write_bulk(const Range& range, ReplyBuilder& reply) const {
  if (char* place = reply.bulk_to_fill(range.count)) copy(range.first, range.count, place);
}

void StringText::copy(uint64_t offset, uint64_t count, char* out) const {
  while (count > 0 && offset < size()) {
    const std::string_view piece = piece_at(offset, count);
    out = std::ranges::copy(piece, out).out;
    offset += piece.size();
    count -= piece.size();
  }
  std::fill_n(out, count, '\0');
}

bool StringText::operator==(std::string_view other) const {
  if (size() != other.size()) return false;
  for (uint64_t at = 0; at < size();) {
    const std::string_view piece = piece_at(at);
    if (!other.substr(at).starts_with(piece)) return false;
    at += piece.size();
  }
  return true;
}

uint64_t string_bytes_max(const Execution& x) {
  return x.predates(Old::long_strings) ? Limits::value_bytes_max : PagedString::bytes_max;
}

bool may_extend_string(Execution& x, uint64_t size, uint64_t end) {
  if (end <= string_bytes_max(x)) {
    if (end <= size) return true;
    // The new part of a string in one piece is first built beside it.
    if (end <= Limits::value_bytes_max && !x.may_use(end - size)) return false;
    const uint64_t growth = estimate_of_string(end) - estimate_of_string(size);
    const bool is_stored = end > Limits::value_bytes_max && stores_pages(x);
    return x.may_grow(growth, is_stored ? growth - growth / 64 : 0);
  }
  if (x.predates(Old::long_strings)) {
    x.reply().error(errors::too_large);
  } else {
    x.reply().error(
        fmt::format("{}: a string has at most {} bytes", errors::too_large, string_bytes_max(x)));
  }
  return false;
}

void overwrite_string(Execution& x, std::string_view key, uint64_t size, uint64_t offset,
                      std::string_view bytes) {
  const uint64_t end = offset + bytes.size();
  if (needs_pages(x, key, std::max(size, end))) return overwrite_in_pages(x, key, offset, bytes);
  Edit edit = x.edit_bytes(key, offset, bytes.size());
  if (!edit) return x.put(key, offset == 0 ? bytes : std::string(offset, '\0').append(bytes));
  Value& value = edit.change();
  x.note_bytes_written(key, offset, bytes.size());
  if (offset == size) return value.append_to_string(bytes);
  if (end > size) value.append_to_string(std::string(end - size, '\0'));
  std::ranges::copy(bytes, value.string_for_write() + offset);
}

}  // namespace coterie::state
