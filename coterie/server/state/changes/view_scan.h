// One reply of VIEW SCAN or VIEW GET. A frozen keyspace never changes, so a cursor is simply the rank of a
// key and a place in its value. Both are the same on every replica, and ranks cut a view into parts of equal
// numbers of keys, however these are spread over the slots.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "coterie/base/reply.h"
#include "coterie/server/state/data/view_leases.h"
#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

// A reply ends at either limit. Only one element of a collection, or one entry of a stream, can exceed them.
inline constexpr uint64_t view_reply_bytes = 1u << 20;
inline constexpr uint64_t view_keys_looked_at_max = 10'000;
// In place of a cursor, it asks VIEW GET for the value as a payload of DUMP, which is never cut into pieces.
inline constexpr std::string_view view_dump_word = "DUMP";
inline constexpr uint64_t view_dump_bytes_max = 16u << 20;

struct ViewRead {
  const ViewLease& lease;
  const Keyspace& keys;
  int64_t time_ms;  // by which they expire
  // Adds its cost, in keys looked at, to the second argument. Null: all keys may be read.
  std::function<bool(std::string_view key, uint64_t& work)> may_read;
  std::string_view cursor;
};

struct ViewPart {
  static constexpr uint64_t count_max = 1u << 20;

  uint64_t index = 0, count = 1;  // REQUIRES: index < count <= count_max
};

// Both write [cursor, records], or an error. REQUIRES: records_max > 0
void scan_view(const ViewRead& read, ViewPart part, uint64_t records_max, ReplyBuilder& reply);
void get_from_view(const ViewRead& read, std::string_view key, ReplyBuilder& reply);
// The stored values that they are going to read.
void want_for_scan(const ViewRead& read, ViewPart part, uint64_t records_max, WantedValues& wanted);
void want_for_get(const ViewRead& read, std::string_view key, WantedValues& wanted);

}  // namespace coterie::state
