// Values as payloads of DUMP and RESTORE, in Redis' format (docs/formats/dump.md). Every encoding
// of Redis 6 to 8.8 and of Valkey up to 9.1 is read; what is written is the plainest and oldest that
// holds the value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/rdb/rdb.h"
#include "coterie/server/state/rdb/target.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state {

struct StreamBlock;

// What follows the encoding of a module's value, if that value is a document as JSON text: the name
// ReJSON-RL in nine times six bits, and the version 3 in ten.
inline constexpr uint64_t module_id_of_documents = 0x45e2'5238'df91'2c03;
// The version of any module id with that name. None: it has another name.
constexpr std::optional<uint64_t> version_of_document(uint64_t module_id) {
  if (module_id >> 10 != module_id_of_documents >> 10) return std::nullopt;
  return module_id % 1'024;
}

// Writes a payload, a part at a time. The bytes do not depend on the sizes of the parts.
class Dump {
 public:
  // Expired fields of a hash are left out. So is what the target lacks of a hash or a stream, and a
  // document becomes a string if it must. Vector sets and filters always have Coterie's own form.
  // REQUIRES: some element is left
  Dump(Value value, int64_t now_ms, uint16_t feature_level = feature_level_known,
       rdb::Target target = {});

  bool advance(uint64_t elements);  // by as many, or by a block of a stream. True: it is complete
  const Value& value() const { return value_; }
  uint64_t next_rank() const { return next_; }
  size_t size() const { return out_.size(); }
  // For files, instead of take(): the bytes since the last call, and the version that they need.
  std::string take_part() { return out_.take(); }
  uint16_t version() const { return target_.file_version().value_or(version_); }
  std::string take() { return out_.take_payload(version()); }

 private:
  void begin_document();
  void begin_hash(int64_t now_ms);
  void write_field(const FieldText& field);
  void write_block(const StreamBlock& block);
  bool advance_document(uint64_t elements);

  Value value_;
  uint16_t feature_level_;
  rdb::Target target_;
  rdb::Writer out_;
  uint16_t version_ = rdb::version_of_redis_6;
  uint64_t next_ = 0, end_ = 0;    // ranks of elements; of a stream those of its blocks
  int64_t first_deadline_ms_ = 0;  // of the fields of a hash; 0: none is written
  std::optional<int64_t>
      by_place_at_ms_;           // the time by which fields expire, if they are taken by place
  json::PrintPosition printed_;  // of a document
};

// The value of any bytes, or the text of the error reply. It has no elements if it is a hash whose
// fields have all expired, unless it `keeps_expired` ones. When the allowance refuses, reading stops with an error.
Result<Value> restore_value(std::string_view payload, int64_t now_ms,
                            uint16_t feature_level = feature_level_known,
                            const rdb::Reader::Allowance* allowance = nullptr,
                            bool keeps_expired = false);

// The value that follows its encoding and its key in an RDB file of that version, with its expired
// fields. Faults are latched in the reader.
Value read_value(rdb::Reader& in, uint8_t encoding, uint16_t version, int64_t now_ms);

}  // namespace coterie::state
