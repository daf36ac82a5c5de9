// See rdb_reader.h.
#include "coterie/operate/import/rdb_reader.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/rdb/dump_fields.h"
#include "coterie/server/state/rdb/dump_stream.h"
#include "coterie/server/state/rdb/rdb_file.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::importer {

namespace {

namespace rdb = state::rdb;

constexpr uint8_t module_encoding = 7, array_encoding = 28;
constexpr uint8_t path_hash_of_valkey = 23;
constexpr uint8_t bitmap_encoding = 33, packed_expiring_set = 34, expiring_set = 35;
constexpr uint16_t first_version_with_checksum = 5;
constexpr size_t checksum_bytes = 8, raw_id_bytes = 16, time_bytes = 8;

template <class Skip>
void skip_each(rdb::Reader& in, Skip&& skip) {
  for (uint64_t left = in.length(); left > 0 && in.ok(); --left) skip();
}

void skip_numbers(rdb::Reader& in, int count) {
  for (; count > 0; --count) in.length();
}

// A module's fields each begin with their kind, so that others can skip them.
void skip_module_fields(rdb::Reader& in) {
  enum : uint8_t { end, signed_number, unsigned_number, float_32, float_64, string };
  for (uint64_t kind = in.length(); kind != end && in.require(kind <= string); kind = in.length()) {
    if (kind == string) {
      in.skip_string();
    } else if (kind == float_32 || kind == float_64) {
      in.raw(kind == float_32 ? 4 : 8);
    } else {
      in.length();
    }
  }
}

void skip_key_metadata(rdb::Reader& in) {
  skip_each(in, [&] { in.raw(4), skip_module_fields(in); });
}

// Nine letters of six bits each, above ten bits of a version.
std::string module_type_name(uint64_t id) {
  constexpr std::string_view letters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name;
  for (int shift = 58; shift >= 10; shift -= 6) name += letters[id >> shift & 63];
  return name;
}

void skip_stream(rdb::Reader& in, rdb::StreamFormat format) {
  using enum rdb::StreamFormat;
  skip_each(in, [&] { in.skip_string(), in.skip_string(); });
  skip_numbers(in, format >= redis_7_0 ? 8 : 3);
  skip_each(in, [&] {
    in.skip_string();
    skip_numbers(in, format >= redis_7_0 ? 3 : 2);
    skip_each(in, [&] { in.raw(raw_id_bytes + time_bytes), in.length(); });
    skip_each(in, [&] {
      in.skip_string();
      in.raw(format >= redis_7_2 ? 2 * time_bytes : time_bytes);
      skip_each(in, [&] { in.raw(raw_id_bytes); });
    });
    if (format >= redis_8_8) skip_each(in, [&] { in.raw(raw_id_bytes); });
  });
  if (format < redis_8_6) return;
  skip_numbers(in, 2);
  skip_each(in, [&] {
    in.skip_string();
    skip_each(in, [&] { in.skip_string(), skip_numbers(in, 2); });
  });
  skip_numbers(in, 2);
}

void skip_array(rdb::Reader& in) {
  enum : uint8_t { string, integer, real, short_string };
  const uint64_t count = in.length();
  if (in.length() == 1) in.length();  // where the next element is inserted
  for (uint64_t left = count; left > 0 && in.ok(); --left) {
    in.length();
    const uint64_t kind = in.length();
    if (kind == integer || kind == real) {
      in.raw(8);
    } else if (in.require(kind <= short_string)) {
      in.skip_string();
    }
  }
}

// False: the encoding is not known. The numbers are those of docs/formats/dump.md.
bool skip_value(rdb::Reader& in, uint8_t encoding, uint16_t version) {
  if (encoding >= 22 && version == rdb::version_of_valkey_9) {
    if (encoding == 22) skip_each(in, [&] { in.skip_string(), in.skip_string(), in.raw(8); });
    if (encoding == path_hash_of_valkey) {
      skip_each(in, [&] {
        in.skip_string();
        skip_each(in, [&] { in.skip_string(), in.skip_string(); });
      });
    }
    return encoding <= path_hash_of_valkey;
  }
  const auto is = [&](std::initializer_list<uint8_t> all) {
    return std::ranges::count(all, encoding) > 0;
  };
  if (encoding >= bitmap_encoding && version < rdb::version_of_redis_8_10) return false;
  if (is({24, 25, packed_expiring_set, expiring_set})) in.raw(time_bytes);
  if (encoding == bitmap_encoding) in.length();
  if (is({0, 11, 12, 13, 16, 17, 20, 25, bitmap_encoding, packed_expiring_set})) {
    in.skip_string();
  } else if (is({1, 2, 14})) {
    skip_each(in, [&] { in.skip_string(); });
  } else if (is({4, 24})) {
    skip_each(in, [&] { skip_numbers(in, encoding == 24), in.skip_string(), in.skip_string(); });
  } else if (encoding == 5) {
    skip_each(in, [&] { in.skip_string(), in.raw(8); });
  } else if (is({18, expiring_set})) {
    skip_each(in, [&] { in.length(), in.skip_string(); });
  } else if (is({15, 19, 21, 26, 27})) {
    skip_stream(in, static_cast<rdb::StreamFormat>(encoding));
  } else if (encoding == module_encoding) {
    in.length();
    skip_module_fields(in);
  } else if (encoding == array_encoding) {
    skip_array(in);
  } else {
    return false;
  }
  return true;
}

bool begins_as_rdb(std::string_view file) {
  return file.starts_with("REDIS") || file.starts_with("VALKEY");
}

std::string what_file_is(std::string_view file) {
  using namespace std::string_view_literals;
  constexpr std::pair<std::string_view, std::string_view> packers[] = {
      {"\x1f\x8b", "gzip"},  {"\x28\xb5\x2f\xfd", "zstd"}, {"BZh", "bzip2"},
      {"\xfd\x37zXZ", "xz"}, {"PK\x03\x04"sv, "zip"},      {"\x04\x22\x4d\x18", "lz4"}};
  for (const auto& [magic, name] : packers) {
    if (file.starts_with(magic)) return fmt::format("is compressed with {}: unpack it first", name);
  }
  if (file.empty()) return "is empty";
  return "is not an RDB file or an append-only file: it does not begin with REDIS, VALKEY or a "
         "whole command";
}

uint64_t stored_checksum(std::string_view bytes) {
  return rdb::Reader(bytes).little_endian(checksum_bytes);
}

EncodedValue expanded_hash(std::string bytes) {
  const auto kept = std::make_shared<const std::string>(std::move(bytes));
  return {rdb::version_of_redis_8_10, HashTemplates::plain_encoding, *kept, kept};
}

}  // namespace

RdbReader::RdbReader(std::string_view file, uint16_t version)
    : file_(file), version_(version), in_(file.substr(rdb::file_header_bytes)) {
  in_.lift_totals();
}

Result<RdbReader> RdbReader::open(std::string_view file) {
  const bool of_valkey = file.starts_with("VALKEY");
  if (!begins_as_rdb(file)) return fail(Fault::invalid, what_file_is(file));
  if (file.size() < rdb::file_header_bytes)
    return fail(Fault::corrupt, "is truncated: it ends within its header");
  uint16_t version = 0;
  for (const char digit : file.substr(0, rdb::file_header_bytes).substr(of_valkey ? 6 : 5)) {
    if (digit < '0' || digit > '9') return fail(Fault::corrupt, "is damaged in its header");
    version = static_cast<uint16_t>(version * 10 + (digit - '0'));
  }
  if (version >= first_version_with_checksum && of_valkey == (version >= rdb::version_of_valkey_9))
    return RdbReader(file, rdb::known_version(version));
  return fail(Fault::invalid,
              fmt::format("has version {1} of the RDB format of {0}. Those of Redis (5 to 79) and "
                          "of Valkey (from 80 on) can be read",
                          of_valkey ? "Valkey" : "Redis", version));
}

// Damage can look like something unknown, so the checksum decides between the two.
std::unexpected<Error> RdbReader::failure(std::string_view unknown) const {
  const size_t end = file_.size() - checksum_bytes;
  const uint64_t stored = stored_checksum(file_.substr(end));
  const bool has_end = static_cast<uint8_t>(file_[end - 1]) == rdb::opcode_end;
  if (has_end && !unknown.empty() && (stored == 0 || stored == rdb::checksum(file_.substr(0, end))))
    return fail(Fault::invalid, fmt::format("has, at byte {}, {}", item_offset_, unknown));
  if (!has_end && aof_mark_ == AofMark::preamble) {  // whose end is not that of the file
    return fail(
        Fault::corrupt,
        fmt::format("is damaged or truncated in the item at byte {}: copy it again", item_offset_));
  }
  if (has_end) {
    return fail(Fault::corrupt,
                fmt::format("is damaged at or before byte {}: copy it again", offset()));
  }
  return fail(Fault::corrupt,
              fmt::format("is truncated: it has {} bytes, and ends within the item at byte {}. "
                          "Copy it again, after the server has finished writing it",
                          file_.size(), item_offset_));
}

Result<bool> RdbReader::next(RdbItem& item) {
  item = {};
  item.offset = offset();
  while (true) {
    item_offset_ = offset();
    const uint8_t opcode = in_.byte();
    if (!in_.ok()) return failure();
    if (opcode == rdb::opcode_end) return false;
    COTERIE_TRY(complete, take(opcode, item));
    if (!in_.ok()) return failure();
    if (complete) return true;
  }
}

Result<bool> RdbReader::take(uint8_t opcode, RdbItem& item) {
  const auto deadline = [](int64_t ms) { return std::clamp<int64_t>(ms, 1, INT64_MAX - 1); };
  switch (opcode) {
    case rdb::opcode_database:
      db_ = in_.length();
      return false;
    case rdb::opcode_deadline_s:
      item.deadline_ms = deadline(in_.signed_little_endian(4) * 1'000);
      return false;
    case rdb::opcode_deadline_ms:
      item.deadline_ms = deadline(in_.signed_little_endian(time_bytes));
      return false;
    case rdb::opcode_idle_time:
      skip_numbers(in_, 1);
      return false;
    case rdb::opcode_database_size:
      skip_numbers(in_, 2);
      return false;
    case rdb::opcode_slot_sizes:
      skip_numbers(in_, 3);
      return false;
    case rdb::opcode_frequency:
      in_.byte();
      return false;
    case rdb::opcode_auxiliary:
      return take_auxiliary(item);
    case rdb::opcode_library:
      item.kind = RdbItem::Kind::library;
      item.name = in_.string();
      return true;
    case rdb::opcode_module_data:
      item.kind = RdbItem::Kind::module_data;
      item.name = module_type_name(in_.length());
      skip_module_fields(in_);
      return true;
    case rdb::opcode_of_family:
      if (version_ == rdb::version_of_valkey_9)
        return failure("a slot migration that was under way: save it again when that has ended");
      skip_key_metadata(in_);
      return false;
    case HashTemplates::opcode:
      if (version_ == rdb::version_of_redis_8_10) {
        templates_.add(in_);
        return false;
      }
      [[fallthrough]];
    default:
      return take_key(opcode, item);
  }
}

Result<bool> RdbReader::take_auxiliary(RdbItem& item) {
  const std::string name = in_.string();
  std::string text = in_.string();
  if (name == "aof-base" && text == "1") aof_mark_ = AofMark::base;
  if (name == "aof-preamble" && text == "1") aof_mark_ = AofMark::preamble;
  if (name == "repl-stream-db")
    stream_db_ =
        static_cast<uint64_t>(std::max<int64_t>(state::parse_integer(text).value_or(0), 0));
  if (name != "lua") return false;
  item.kind = RdbItem::Kind::script;
  item.name = std::move(text);
  return true;
}

Result<bool> RdbReader::take_key(uint8_t encoding, RdbItem& item) {
  item.db = db_;
  item.name = in_.string();
  if (HashTemplates::are_used_by(encoding, version_)) {
    item.value = expanded_hash(templates_.expand(in_, encoding));
    return true;
  }
  const uint64_t begin = offset();
  if (!skip_value(in_, encoding, version_)) {
    return failure(
        fmt::format("the type or opcode {} of {}, which Coterie does not know: remove such keys "
                    "from the source, or use a newer Coterie",
                    encoding, version_ == rdb::version_of_valkey_9 ? "Valkey" : "Redis"));
  }
  item.value = {version_, encoding, file_.substr(begin, offset() - begin)};
  return true;
}

bool RdbReader::has_checksum() const { return stored_checksum(file_.substr(offset())) != 0; }

Result<uint64_t> RdbReader::check_end() const {
  constexpr size_t mark_bytes = 40;  // `redis-cli --rdb -` leaves the mark that ended the transfer
  if (in_.remaining() < checksum_bytes)
    return fail(Fault::corrupt, "is truncated: its checksum is missing. Copy it again");
  const uint64_t computed = rdb::checksum(file_.substr(0, offset()));
  if (has_checksum() && stored_checksum(file_.substr(offset())) != computed)
    return fail(Fault::corrupt, "is damaged: its checksum is wrong. Copy it again");
  const std::string_view rest = file_.substr(offset() + checksum_bytes);
  if (rest.empty() ||
      (rest.size() == mark_bytes && rest.find_first_not_of("0123456789abcdef") == rest.npos))
    return computed;
  return fail(Fault::corrupt, fmt::format("is damaged: {} bytes follow its end", rest.size()));
}

AofMark aof_mark_of(std::string_view file) {
  Result<RdbReader> reader = RdbReader::open(file);
  if (!reader) return AofMark::none;
  RdbItem first;  // the mark stands before it
  return reader->next(first) ? reader->aof_mark() : AofMark::none;
}

Result<uint64_t> size_of_leading_rdb(std::string_view file) {
  if (!begins_as_rdb(file)) return 0;
  COTERIE_TRY(reader, RdbReader::open(file));
  for (RdbItem item;;) {
    COTERIE_TRY(found, reader.next(item));
    if (!found) return std::min<uint64_t>(reader.offset() + checksum_bytes, file.size());
  }
}

Result<EncodedValue> value_in_payload(std::string_view payload) {
  constexpr size_t end_bytes = 2 + checksum_bytes;
  if (payload.size() <= end_bytes) return fail(Fault::corrupt, "a reply of DUMP is too short");
  const std::string_view body = payload.substr(0, payload.size() - end_bytes);
  const uint16_t version = rdb::known_version(rdb::version_of(payload));
  rdb::Reader in(body);
  uint8_t encoding = in.byte();
  if (encoding == rdb::opcode_of_family && version != rdb::version_of_valkey_9) {
    skip_key_metadata(in);
    encoding = in.byte();
  }
  if (!HashTemplates::are_used_by(encoding, version))
    return EncodedValue{version, encoding, body.substr(body.size() - in.remaining())};
  in.lift_totals();
  EncodedValue hash = expanded_hash(HashTemplates().expand(in, encoding));
  if (in.require(in.remaining() == 0)) return hash;
  return fail(Fault::corrupt, "a reply of DUMP has a malformed hash template");
}

std::string payload_of(const EncodedValue& value) {
  rdb::Writer out;
  out.byte(value.encoding);
  out.raw(value.bytes);
  return out.take_payload(value.version == rdb::version_of_redis_8_10 ? rdb::version_of_redis_8_8
                                                                      : value.version);
}

std::optional<std::string> older_payload(std::string_view payload) {
  const Result<EncodedValue> value = value_in_payload(payload);
  if (!value ||
      (value->version != rdb::version_of_redis_8_10 && value->version == rdb::version_of(payload)))
    return std::nullopt;
  const size_t end = payload.size() - checksum_bytes;
  const uint64_t stored = stored_checksum(payload.substr(end));
  if (stored != 0 && stored != rdb::checksum(payload.substr(0, end))) return std::nullopt;
  return payload_of(*value);
}

std::string foreign_type_of(const EncodedValue& value) {
  if (value.version == rdb::version_of_valkey_9 && value.encoding == path_hash_of_valkey)
    return "path hashes";
  if (value.encoding == array_encoding) return "arrays";
  if (value.encoding == bitmap_encoding) return "Roaring bitmaps";
  if (value.encoding == packed_expiring_set || value.encoding == expiring_set)
    return "sets whose members expire";
  if (value.encoding != module_encoding) return "";
  const uint64_t id = rdb::Reader(value.bytes).length();
  if (id == state::module_id_of_documents || rdb::is_module_of_fields(id)) return "";
  if (const auto version = state::version_of_document(id))
    return fmt::format(
        "JSON documents in version {} of their encoding, which only JSON.GET can read", *version);
  return "values of the module type " + module_type_name(id);
}

}  // namespace coterie::importer
