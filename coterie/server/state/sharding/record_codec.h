// Whole keys as bytes, for sending them to another group: with their database, revision and deadline. The
// elements have the form that they have in a snapshot, so a value behaves at the receiver exactly as it did
// at the sender (docs/formats/shards.md).
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "coterie/base/payload.h"
#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

void encode_record(PayloadBuilder& out, uint8_t db, const Record& record);

struct DecodedRecord {
  uint8_t db = 0;
  std::string_view key;  // points into the bytes
  Value value;
  Revision revision;
  int64_t deadline_ms = no_deadline;
};
// Visits the records in order. False: the rest is malformed.
bool decode_records(std::string_view bytes, const std::function<void(DecodedRecord&&)>& visit);

}  // namespace coterie::state
