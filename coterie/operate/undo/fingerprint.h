// Tells whether two keys have the same content and the same deadlines, without keeping either value. It does not
// matter how a value is encoded, or whether it has been through DUMP and RESTORE. The times at which consumers were
// seen or were given entries do not count.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/operate/import/rdb_reader.h"
#include "coterie/server/state/values/record.h"

namespace coterie::undo {

class Fingerprint {
 public:
  Fingerprint() = default;  // of a key that is absent
  Fingerprint(const state::Value& value, int64_t deadline_ms);
  static Fingerprint of(const state::Record* record);  // nullptr: absent
  // Any bytes will do: a payload that cannot be decoded gives unknown().
  static Fingerprint of_dump(std::string_view payload, int64_t deadline_ms);
  // Of a key that exists, but cannot be read. It equals only another such key.
  static Fingerprint unknown();

  // Both are about what is left at that time, when keys and fields have expired.
  bool exists(int64_t now_ms) const { return end_ms_ > now_ms; }
  bool equals(const Fingerprint& other, int64_t now_ms) const;
  bool is_of_stream() const { return is_of_stream_; }

 private:
  struct ExpiringField {
    int64_t deadline_ms = 0;
    uint64_t digest = 0;
  };

  void add_fields(const state::HashValue& hash);
  uint64_t digest_at(int64_t now_ms) const;

  uint64_t digest_ = 0;  // without `expiring_`
  int64_t deadline_ms_ = state::no_deadline, end_ms_ = INT64_MIN;
  std::vector<ExpiringField> expiring_;
  bool is_of_stream_ = false;
};

// The parts of a payload of DUMP, into which the result points. None: it is too short.
std::optional<importer::EncodedValue> value_in_dump(std::string_view payload);

}  // namespace coterie::undo
