// See value_format.h.
#include "coterie/server/log/value_format.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/base/mutant.h"

namespace coterie::store {

namespace {
constexpr std::string_view value_magic = "COTVALUE";
constexpr size_t value_version_at = 8, value_encrypted_at = 12, value_seed_at = 16,
                 value_key_at = 20;
constexpr size_t value_header_crc_at = value_header_bytes / 2 - 4;
constexpr size_t value_record_head_bytes = 12;  // CRC, offset and size
constexpr size_t value_name_bytes = 16, value_index_entry_bytes = 24;
}  // namespace

std::string value_file_name(uint32_t number) { return fmt::format("{:010}.values", number); }

std::optional<uint32_t> value_file_number(std::string_view name) {
  uint32_t number = 0;
  std::from_chars(name.data(), name.data() + name.size(), number);
  return number != 0 && name == value_file_name(number) ? std::optional(number) : std::nullopt;
}

std::string ValueFormat::header() const {
  std::string bytes(value_magic);
  bytes.resize(value_header_bytes / 2);
  store_le(&bytes[value_seed_at], seed);
  store_le(&bytes[value_version_at], value_format_version);
  bytes[value_encrypted_at] = key ? 1 : 0;
  std::ranges::copy(key.wrapped, &bytes[value_key_at]);
  store_le(&bytes[value_header_crc_at], crc32c({bytes.data(), value_header_crc_at}, number));
  return bytes + bytes;
}

Result<ValueFormat> ValueFormat::decode_header(std::string_view bytes, uint32_t number) {
  const auto is_whole = [&] {
    return bytes.size() >= value_header_bytes / 2 && bytes.starts_with(value_magic) &&
           load_le<uint32_t>(&bytes[value_header_crc_at]) ==
               crc32c(bytes.substr(0, value_header_crc_at), number);
  };
  if (!is_whole()) bytes.remove_prefix(bytes.size() / 2);
  if (!is_whole()) return fail(Fault::corrupt, "its header is damaged");
  if (load_le<uint32_t>(&bytes[value_version_at]) != value_format_version)
    return fail(Fault::invalid, "it was written by a newer version: install that version here too");
  ValueFormat format{.number = number, .seed = load_le<uint32_t>(&bytes[value_seed_at])};
  if (bytes[value_encrypted_at] != 0)
    format.key.wrapped = bytes.substr(value_key_at, wrapped_key_bytes);
  return format;
}

IndexEntry ValueFormat::encode(PayloadBuilder& out, uint32_t offset,
                               const std::array<uint64_t, 2>& name,
                               std::string_view content) const {
  const size_t name_at = value_record_head_bytes + (key ? seal_bytes : 0);
  const auto size = static_cast<uint32_t>(name_at + value_name_bytes + content.size());
  char* record = out.extend(size);
  store_le(record + 4, offset);
  store_le(record + 8, size);
  store_le(record + name_at, name[0]);
  store_le(record + name_at + 8, name[1]);
  content.copy(record + name_at + value_name_bytes, content.size());
  if (key)
    key.seal(key.draw_salt(), offset, {}, std::span(record, size).subspan(value_record_head_bytes));
  store_le(record, crc32c({record + 4, size - 4}, seed));
  return {name, offset, size};
}

uint32_t ValueFormat::record_bytes(std::string_view bytes, uint32_t offset) {
  if (bytes.size() < value_record_head_bytes || load_le<uint32_t>(&bytes[4]) != offset) return 0;
  const auto size = load_le<uint32_t>(&bytes[8]);
  return size >= value_record_head_bytes + value_name_bytes && size <= bytes.size() ? size : 0;
}

std::optional<ValueRecord> ValueFormat::decode(const Payload& record, uint32_t offset) const {
  const std::string_view bytes = record.view();
  if (bytes.empty() || record_bytes(bytes, offset) != bytes.size()) return std::nullopt;
  if (load_le<uint32_t>(bytes.data()) != crc32c(bytes.substr(4), seed) &&
      !COTERIE_MUTANT("tiering-value-not-checked"))
    return std::nullopt;
  Payload body = record.slice_of(bytes.substr(value_record_head_bytes));
  if (key) {
    PayloadBuilder plain(body.size());
    if (body.size() < seal_bytes + value_name_bytes ||
        !key.open(offset, {}, body.view(), plain.extend(body.size() - seal_bytes)))
      return std::nullopt;
    body = plain.take();
  }
  return ValueRecord{{load_le<uint64_t>(body.data()), load_le<uint64_t>(body.data() + 8)},
                     body.slice(value_name_bytes, body.size() - value_name_bytes)};
}

Payload ValueFormat::encode_index(std::span<const IndexEntry> entries, uint32_t offset) const {
  PayloadBuilder content(entries.size() * value_index_entry_bytes), out;
  for (const IndexEntry& entry : entries) {
    char* at = content.extend(value_index_entry_bytes);
    store_le(at, entry.name[0]);
    store_le(at + 8, entry.name[1]);
    store_le(at + 16, entry.offset);
    store_le(at + 20, entry.bytes);
  }
  encode(out, offset, {}, content.view());
  store_le(out.extend(4), offset);
  store_le(out.extend(4), ~offset);
  return out.take();
}

uint32_t ValueFormat::index_offset(std::string_view trailer) {
  if (trailer.size() != value_trailer_bytes) return 0;
  const auto offset = load_le<uint32_t>(trailer.data());
  return load_le<uint32_t>(&trailer[4]) == ~offset ? offset : 0;
}

std::optional<std::vector<IndexEntry>> ValueFormat::decode_index(const Payload& to_the_end,
                                                                 uint32_t offset) const {
  if (to_the_end.size() < value_trailer_bytes) return std::nullopt;
  const size_t size = to_the_end.size() - value_trailer_bytes;
  const std::optional<ValueRecord> record = decode(to_the_end.slice(0, size), offset);
  if (!record || record->name != ValueRecord().name ||
      index_offset(to_the_end.view().substr(size)) != offset)
    return std::nullopt;
  std::vector<IndexEntry> entries(record->content.size() / value_index_entry_bytes);
  const char* at = record->content.data();
  uint64_t end = value_header_bytes;
  for (IndexEntry& entry : entries) {
    entry = {{load_le<uint64_t>(at), load_le<uint64_t>(at + 8)},
             load_le<uint32_t>(at + 16),
             load_le<uint32_t>(at + 20)};
    at += value_index_entry_bytes;
    if (entry.offset < end) return std::nullopt;
    end = uint64_t{entry.offset} + entry.bytes;
  }
  if (end > offset) return std::nullopt;
  return entries;
}

}  // namespace coterie::store
