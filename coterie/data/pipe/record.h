// What flows through a pipe (docs/data/pipe.md): changes of keys, or rows without a key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace coterie::pipe {

// A larger value or line is set aside, so that a pipe's memory does not depend on its data.
inline constexpr size_t record_bytes_max = size_t{64} << 20;
// Of the text that is kept of a rejected record.
inline constexpr size_t rejected_bytes_max = size_t{64} << 10;

enum class Op : uint8_t {
  row,     // `value` is a JSON object without a key: a line of a file, or an entry of a stream
  put,     // `key` now has `value`
  remove,  // `key` is gone
  flush,   // all keys are gone
  // A backfill lies between these two, which may be many commits and restarts apart. Only mirrors get
  // them. `sweep` removes every key that was not put since the latest `mark`.
  mark,
  sweep,
};

struct Record {
  Op op = Op::row;
  std::string key = {};  // any bytes
  // Of a put: string, hash, list, set, zset, stream or json. Empty: the value does not come from
  // Coterie, and is any JSON value.
  std::string type = {};
  // Of a row or a put: valid JSON on one line. A string that is not UTF-8 is {"base64": "..."}, and a
  // hash or a sorted set with such a name is an array of [name, value] pairs.
  std::string value = {};
  std::optional<uint64_t> revision = {};
  std::optional<int64_t> expires = {};  // Unix time in ms
  std::optional<int64_t> time = {};     // of the change, likewise; a backfill has none
  std::string event = {};               // such as hset or expired; a backfill has none
  std::string origin = {};              // such as "users.csv:17"; may be empty if there is a key
  // Of a hash whose fields have deadlines: those, as JSON in the form of a sorted set's `value`.
  std::string field_expires = {};
  // Only on the way into a mirror in Coterie: a payload for RESTORE, which stands in for `value`.
  std::string dump = {};

  size_t bytes() const {
    return key.size() + value.size() + origin.size() + field_expires.size() + dump.size() +
           sizeof(Record);
  }
  bool operator==(const Record&) const = default;
};

// A record that was set aside. All three are UTF-8 without NUL bytes: see make_rejected().
struct Rejected {
  std::string origin;  // where it came from, or its key
  std::string reason;
  std::string record;  // its text

  bool operator==(const Rejected&) const = default;
};

// Takes any bytes. A part that is not UTF-8, has a NUL byte or is longer than rejected_bytes_max is
// stored as readable() shows it.
Rejected make_rejected(std::string_view origin, std::string_view reason, std::string_view record);

// Appends `bytes` as a JSON string, or as {"base64": "..."} if they are not UTF-8.
void append_json_bytes(std::string& json, std::string_view bytes);
// Always the latter.
void append_as_base64(std::string& json, std::string_view bytes);

// Appends the record as programs and folders get it, without a line end: a row's value, or an object
// with op, key, type, revision, expires, field_expires, time, event and value. REQUIRES: it is no mark or sweep
void append_json(std::string& json, const Record& record);
// Likewise: an object with origin, reason and record.
void append_json(std::string& json, const Rejected& rejected);
// The reverse. None: `json` is no object.
std::optional<Rejected> parse_rejected(std::string_view json);

}  // namespace coterie::pipe
