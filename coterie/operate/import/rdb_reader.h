// Reads an RDB file of Redis from 5 on or of Valkey, an item at a time (docs/formats/rdb.md). A version that is
// newer than the known ones counts as the last of those (rdb::known_version).
// It finds where each value ends without decoding it, so only hash templates take memory that grows with the file.
// The bytes may be anything. Errors continue the sentence "The file ...".
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/operate/import/hash_templates.h"
#include "coterie/server/state/rdb/rdb.h"
#include "coterie/server/state/values/deadlines.h"

namespace coterie::importer {

// A value as Redis encodes it.
struct EncodedValue {
  uint16_t version = 0;
  uint8_t encoding = 0;
  std::string_view bytes = {};
  std::shared_ptr<const std::string> expanded = {};  // holds the bytes of a hash with a template
};

struct RdbItem {
  enum class Kind : uint8_t { key, library, script, module_data };

  Kind kind = Kind::key;
  uint64_t offset = 0;  // in the file
  std::string name;     // the key, the source of a library or script, or a module's type
  uint64_t db = 0;
  int64_t deadline_ms = state::no_deadline;  // at least 1
  EncodedValue value;                        // points into the file
};

// What an RDB file says of itself. Commands follow a preamble in the same file, and a base in others.
enum class AofMark : uint8_t { none, preamble, base };

class RdbReader {
 public:
  // `file` outlives the reader. Fault::invalid says what it is instead of an RDB file.
  static Result<RdbReader> open(std::string_view file);

  // False: that was the last one. Fault::corrupt: the file is truncated or damaged.
  // Fault::invalid: it is sound, but has something that cannot be skipped.
  Result<bool> next(RdbItem& item);
  uint64_t offset() const { return file_.size() - in_.remaining(); }
  AofMark aof_mark() const { return aof_mark_; }  // as far as it has been read

  // REQUIRES of these: next() has returned false
  // Checks the checksum, and that nothing follows it. Returns a checksum even if the file has none.
  Result<uint64_t> check_end() const;
  bool has_checksum() const;
  uint64_t stream_db() const { return stream_db_; }  // selected when the replication stream begins

 private:
  RdbReader(std::string_view file, uint16_t version);
  // True: `item` is complete.
  Result<bool> take(uint8_t opcode, RdbItem& item);
  Result<bool> take_auxiliary(RdbItem& item);
  Result<bool> take_key(uint8_t encoding, RdbItem& item);
  std::unexpected<Error> failure(std::string_view unknown = {}) const;

  std::string_view file_;
  uint16_t version_;
  state::rdb::Reader in_;
  uint64_t item_offset_ = 0;
  uint64_t db_ = 0, stream_db_ = 0;
  HashTemplates templates_;
  AofMark aof_mark_ = AofMark::none;
};

AofMark aof_mark_of(std::string_view file);
// Of the RDB file with which `file` begins, whose checksum is not checked. 0: there is none.
Result<uint64_t> size_of_leading_rdb(std::string_view file);

// The value in a reply of DUMP. Fault::corrupt: it is malformed.
Result<EncodedValue> value_in_payload(std::string_view payload);
// Version 15 becomes 14, which every cluster takes.
std::string payload_of(const EncodedValue& value);
// The same for the payload of a replicated RESTORE or FUNCTION RESTORE, which also gets the checksum
// that Redis may have left out. None: it has an older version, or is damaged.
std::optional<std::string> older_payload(std::string_view payload);

// "arrays", "values of the module type MBbloom--". Empty: Coterie has this type.
std::string foreign_type_of(const EncodedValue& value);

}  // namespace coterie::importer
