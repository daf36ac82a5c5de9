// See rdb.h.
#include "coterie/server/state/rdb/rdb.h"

#include <utility>

#include <isa-l/crc64.h>

#include "coterie/base/features.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/format/work_limits.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state::rdb {

namespace {

// The first byte of a length or a string. Below these it is the length itself.
enum Mark : uint8_t {
  length_14_bits = 0x40,
  length_32_bits = 0x80,
  length_64_bits = 0x81,
  integer_8_bits = 0xc0,
  integer_16_bits = 0xc1,
  integer_32_bits = 0xc2,
  compressed = 0xc3,
};

constexpr size_t version_bytes = 2, checksum_bytes = 8;

// LZF: runs of literal bytes, and repetitions of earlier output. Not by liblzf: what that accepts
// depends on how it was built, and all replicas must accept the same.
bool expand_lzf(std::string_view packed, uint64_t size, std::string& out) {
  Reader in(packed);
  while (in.remaining() > 0 && out.size() <= size) {
    const size_t control = in.byte();
    size_t count = control >> 5;
    if (count == 0) {
      out.append(in.raw(control + 1));
      continue;
    }
    count += 2 + (count == 7 ? in.byte() : 0);
    const size_t distance = ((control & 0x1f) << 8 | in.byte()) + 1;
    if (distance > out.size()) return false;
    for (; count > 0; --count) out.push_back(out[out.size() - distance]);
  }
  return in.ok() && out.size() == size;
}

}  // namespace

// ISA-L inverts the register before and after, Redis does not.
uint64_t checksum(std::string_view bytes, uint64_t before) {
  const auto* data = reinterpret_cast<const unsigned char*>(bytes.data());
  return ~crc64_jones_refl(~before, data, bytes.size());
}

void Writer::little_endian(uint64_t value, size_t bytes) {
  for (size_t i = 0; i < bytes; ++i) byte(static_cast<uint8_t>(value >> 8 * i));
}

void Writer::big_endian(uint64_t value, size_t bytes) {
  for (size_t i = bytes; i-- > 0;) byte(static_cast<uint8_t>(value >> 8 * i));
}

void Writer::length(uint64_t value) {
  if (value < 1 << 6) return big_endian(value, 1);
  if (value < 1 << 14) return big_endian(length_14_bits << 8 | value, 2);
  byte(value <= UINT32_MAX ? length_32_bits : length_64_bits);
  big_endian(value, value <= UINT32_MAX ? 4 : 8);
}

void Writer::string(std::string_view bytes) {
  const auto number = parse_integer(bytes);
  if (!number || !std::in_range<int32_t>(*number)) return length(bytes.size()), raw(bytes);
  Mark mark = integer_32_bits;
  if (std::in_range<int16_t>(*number)) mark = integer_16_bits;
  if (std::in_range<int8_t>(*number)) mark = integer_8_bits;
  byte(mark);
  little_endian(static_cast<uint64_t>(*number), size_t{1} << (mark - integer_8_bits));
}

std::string Writer::take() { return std::exchange(out_, {}); }

std::string Writer::take_payload(uint16_t version) {
  little_endian(version, version_bytes);
  little_endian(checksum(out_), checksum_bytes);
  return take();
}

uint16_t version_of(std::string_view payload) {
  Reader in(payload.substr(payload.size() - version_bytes - checksum_bytes));
  return static_cast<uint16_t>(in.little_endian(version_bytes));
}

std::optional<std::string_view> body_of(std::string_view payload, uint16_t feature_level) {
  if (payload.size() < version_bytes + checksum_bytes) return std::nullopt;
  Reader in(payload);
  const std::string_view body = in.raw(payload.size() - version_bytes - checksum_bytes);
  uint64_t version = in.little_endian(version_bytes);
  // A payload does not name its family, so a version far beyond Valkey's belongs to none.
  if (level_has(feature_level, Feature::redis_8_results) && version < version_of_valkey_9 + 10u)
    version = known_version(static_cast<uint16_t>(version));
  if (version == version_of_redis_8_10 && !predates(feature_level, Old::redis_results))
    version = version_of_redis_8_8;  // it only adds encodings
  const bool of_level_5 = version == version_of_redis_8_8 || version == version_of_valkey_9;
  if (of_level_5 ? predates(feature_level, Old::newer_dumps) : version > version_of_redis_8_6)
    return std::nullopt;
  const uint64_t expected = checksum(payload.substr(0, body.size() + version_bytes));
  return in.little_endian(checksum_bytes) == expected ? std::optional(body) : std::nullopt;
}

bool Reader::require(bool condition) {
  if (!condition) ok_ = false, rest_ = {};
  return ok_;
}

bool Reader::require_limit(bool kept) {
  if (ok_ && !kept) too_large_ = true;
  return require(kept);
}

// For the strings so far, each with its place in a collection, and for a buffer beside them.
bool Reader::require_memory(uint64_t more_bytes) {
  constexpr uint64_t place_bytes = 16;
  const uint64_t bytes = counted_bytes_ + counted_strings_ * place_bytes + more_bytes;
  return require(ok_ && (allowance_ == nullptr || (*allowance_)(bytes)));
}

void Reader::count_string(uint64_t bytes) {
  counted_bytes_ += bytes;
  const bool within_totals = ++counted_strings_ <= WorkLimits::restored_strings_max &&
                             counted_bytes_ <= WorkLimits::restored_bytes_max;
  require_limit(bytes <= Limits::value_bytes_max && (within_totals || !limits_totals_));
  require_memory(0);
}

std::string Reader::counted_string() {
  std::string bytes = string();
  count_string(bytes.size());
  return bytes;
}

std::string_view Reader::raw(uint64_t bytes) {
  if (!require(bytes <= rest_.size())) return "";
  return std::exchange(rest_, rest_.substr(bytes)).substr(0, bytes);
}

uint64_t Reader::little_endian(size_t bytes) {
  const std::string_view digits = raw(bytes);
  uint64_t value = 0;
  for (size_t i = digits.size(); i-- > 0;) value = value << 8 | static_cast<uint8_t>(digits[i]);
  return value;
}

int64_t Reader::signed_little_endian(size_t bytes) {
  const size_t unused_bits = 64 - 8 * bytes;
  return static_cast<int64_t>(little_endian(bytes) << unused_bits) >> unused_bits;
}

uint64_t Reader::big_endian(size_t bytes) {
  uint64_t value = 0;
  for (const char digit : raw(bytes)) value = value << 8 | static_cast<uint8_t>(digit);
  return value;
}

uint64_t Reader::length_from(uint8_t first) {
  if (first < length_14_bits) return first;
  if (first < length_32_bits) return (first & uint64_t{0x3f}) << 8 | byte();
  require(first <= length_64_bits);
  return big_endian(first == length_32_bits ? 4 : 8);
}

std::string Reader::string() {
  const uint8_t first = byte();
  if (first == compressed) return compressed_string();
  if (first >= integer_8_bits && first <= integer_32_bits)
    return std::to_string(signed_little_endian(size_t{1} << (first - integer_8_bits)));
  return std::string(raw(length_from(first)));
}

void Reader::skip_string() {
  const uint8_t first = byte();
  if (first == compressed) {
    const uint64_t packed_bytes = length();
    length();
    raw(packed_bytes);
  } else if (first >= integer_8_bits && first <= integer_32_bits) {
    raw(size_t{1} << (first - integer_8_bits));
  } else {
    raw(length_from(first));
  }
}

std::string Reader::compressed_string() {
  const uint64_t packed_bytes = length(), size = length();
  const std::string_view packed = raw(packed_bytes);
  constexpr uint64_t longest_of_redis = uint64_t{512} << 20;
  const uint64_t room =
      limits_totals_ ? WorkLimits::restored_bytes_max - expanded_bytes_ : longest_of_redis;
  if (!require_limit(size <= room)) return {};
  if (!require_memory(size)) return {};
  std::string out;
  if (!require(expand_lzf(packed, size, out))) return {};
  expanded_bytes_ += size;
  return out;
}

}  // namespace coterie::state::rdb
