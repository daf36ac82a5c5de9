// Memory quotas (docs/secure/quotas.md). A quota limits the keys with a prefix, the keys of a database,
// or the keys with a prefix in a database. Their size is the estimate that maxmemory uses.
// execution/quota_checks.h decides which commands are refused.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/keyspace/prefix_meter.h"

namespace coterie::state {

namespace snapshot {
class FrameReader;
class FrameWriter;
}  // namespace snapshot

struct Quota {
  std::string name;
  std::string prefix;         // empty: all keys of the database
  std::optional<uint8_t> db;  // none: all databases together
  uint64_t bytes_max = 0;

  bool covers(uint8_t in_db, std::string_view key) const {
    return db.value_or(in_db) == in_db && key.starts_with(prefix);
  }
};

// Never changed once it is part of a state, and never empty.
class Quotas {
 public:
  static constexpr size_t count_max = 1'024;
  static constexpr size_t name_bytes_max = 64;
  static constexpr size_t prefix_bytes_max = 256;
  static constexpr uint32_t step_keys_usual = 2'048, step_keys_max = 1'000'000;

  std::vector<Quota> all;  // by prefix, then by database

  // Calls visit(const Quota&) for each quota that covers the key. REQUIRES: it is that of `keyspace`
  template <class Visit>
  void each_of_key(const Keyspace& keyspace, uint8_t db, std::string_view key, Visit visit) const {
    const auto with_prefix = [&](std::string_view prefix) {
      auto quota = std::partition_point(
          all.begin(), all.end(), [&](const Quota& one) { return prefix.compare(one.prefix) > 0; });
      for (; quota != all.end() && quota->prefix == prefix; ++quota) {
        if (quota->db.value_or(db) == db) visit(*quota);
      }
    };
    if (const PrefixMeter* meter = keyspace.meter())
      meter->each_prefix_of(key, [&](size_t i) { with_prefix(meter->prefix(i).text); });
    with_prefix("");
  }
};

// What the keys of a quota take, including expired keys that are not removed yet. Until
// is_counted(), that is only a part of them. The second is the same for one database, any one.
uint64_t used_bytes(const StateData& state, const Quota& quota);
uint64_t used_bytes(const StateData& state, const Quota& quota, uint8_t db);
Footprint footprint_of(const Keyspace& keyspace, const Quota& quota);  // without any credit
bool is_counted(const Keyspace& keyspace, const Quota& quota);
// Whether entries are needed to count keys, even if nobody writes.
bool is_counting(const Keyspace& keyspace);

// `words`: name bytes [PREFIX prefix] [DB db] [STEP keys]. Replaces a quota of that name. An error
// has its code, and nothing has changed.
Result<void> set_quota(StateData& state, std::span<const std::string_view> words);
bool delete_quota(StateData& state, std::string_view name);  // false: there is none
void raise_quotas_by_credit(StateData& state);               // each by its own (memory_limits.h)

// For snapshots and digests (docs/formats/state-snapshot.md).
void write_quotas(const StateData& state,
                  snapshot::FrameWriter& frame);                // nothing if there are none
bool read_quotas(StateData& state, snapshot::FrameReader& in);  // false: malformed, or after a key
void add_quotas_to(Digest& digest, const StateData& state);     // but not the Keyspace's meter

}  // namespace coterie::state
