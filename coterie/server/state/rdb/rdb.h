// The framing of what DUMP and FUNCTION DUMP of Redis give out: numbers and strings as its RDB files
// have them, then the version of the format and a checksum (docs/formats/dump.md).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/entry.h"

namespace coterie::state::rdb {

// Redis takes payloads up to its own version.
inline constexpr uint16_t version_of_redis_6 = 9;
inline constexpr uint16_t version_of_redis_7_0 = 10;
inline constexpr uint16_t version_of_redis_7_4 = 12;
inline constexpr uint16_t version_of_redis_8_6 = 13;
inline constexpr uint16_t version_of_redis_8_8 = 14;
inline constexpr uint16_t version_of_redis_8_10 = 15;
// Valkey counts on from here, and gives the encodings from 22 on meanings of its own.
inline constexpr uint16_t version_of_valkey_9 = 80;

// A newer version adds encodings, so it is read as the newest known one of its family, until one of those occurs.
constexpr uint16_t known_version(uint16_t version) {
  if (version >= version_of_valkey_9) return version_of_valkey_9;
  return version < version_of_redis_8_10 ? version : version_of_redis_8_10;
}

// CRC-64/Jones, as payloads and files end with it. `before`: that of the bytes that came before.
uint64_t checksum(std::string_view bytes, uint64_t before = 0);

class Writer {
 public:
  void byte(uint8_t value) { out_.push_back(static_cast<char>(value)); }
  void raw(std::string_view bytes) { out_.append(bytes); }
  void little_endian(uint64_t value, size_t bytes);
  void big_endian(uint64_t value, size_t bytes);
  void length(uint64_t value);          // any unsigned number, in 1 to 9 bytes
  void string(std::string_view bytes);  // never compressed

  size_t size() const { return out_.size(); }
  // What was written; the writer is empty afterwards. A payload ends with version and checksum.
  std::string take();
  std::string take_payload(uint16_t version);

 private:
  std::string out_;
};

// What stands before version and checksum. None: the version is too new for that feature level, or
// the checksum is wrong.
std::optional<std::string_view> body_of(std::string_view payload, uint16_t feature_level);
uint16_t version_of(std::string_view payload);  // REQUIRES: body_of() takes it

// Reads bytes that may be malformed, and that outlive it. The first failure is latched: later reads
// give zeros and empty strings. So a loop over a count that was read must ask ok().
class Reader {
 public:
  // Whether a value may take so many bytes of memory. It is asked as the value grows.
  using Allowance = std::function<bool(uint64_t bytes)>;

  explicit Reader(std::string_view bytes, uint16_t feature_level = feature_level_known,
                  const Allowance* allowance = nullptr)
      : rest_(bytes), feature_level_(feature_level), allowance_(allowance) {}

  // For the values of a file: only single strings are limited then, not their number or their sum.
  void lift_totals() { limits_totals_ = false; }
  bool limits_totals() const { return limits_totals_; }

  uint16_t feature_level() const { return feature_level_; }
  bool ok() const { return ok_; }
  bool too_large() const { return too_large_; }  // the failure is a limit of work_limits.h
  size_t remaining() const { return rest_.size(); }
  bool comes_next(std::string_view bytes) const { return rest_.starts_with(bytes); }
  // Latches a failure unless the condition holds. Returns ok().
  bool require(bool condition);
  bool require_limit(bool kept);             // the same, and the failure is too_large()
  bool require_memory(uint64_t more_bytes);  // the same, unless the allowance grants so much more

  uint8_t byte() { return static_cast<uint8_t>(little_endian(1)); }
  std::string_view raw(uint64_t bytes);
  // REQUIRES: 1 <= bytes <= 8
  uint64_t little_endian(size_t bytes);
  int64_t signed_little_endian(size_t bytes);
  uint64_t big_endian(size_t bytes);
  uint64_t length() { return length_from(byte()); }
  uint64_t length_from(uint8_t first);  // whose first byte has been read
  std::string string();                 // plain, an integer, or compressed
  void skip_string();                   // without expanding it

  // Strings that become part of a value count towards the limits.
  void count_string(uint64_t bytes);
  std::string counted_string();

 private:
  std::string compressed_string();

  std::string_view rest_;
  uint16_t feature_level_;
  const Allowance* allowance_;  // nullptr: any size
  uint64_t expanded_bytes_ = 0;
  uint64_t counted_strings_ = 0, counted_bytes_ = 0;
  bool limits_totals_ = true;
  bool ok_ = true;
  bool too_large_ = false;
};

}  // namespace coterie::state::rdb
