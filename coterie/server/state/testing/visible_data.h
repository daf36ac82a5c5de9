// For tests: what clients can see of a state, for comparing copies that were made by other commands.
#pragma once

#include <set>
#include <string>

#include <fmt/format.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {

// Without what no command can set: its blocks, and its times.
inline uint64_t visible_digest(const Stream& stream) {
  Digest digest;
  stream.last_id.add_to(digest), stream.highest_deleted.add_to(digest);
  digest.add(stream.entries_added);
  stream.entries.visit({}, StreamOrder::rising, [&](const StreamEntry& entry) {
    return entry.id.add_to(digest), digest.add(entry.names), digest.add(entry.values), true;
  });
  stream.groups.all().visit(0, [&](const StreamGroup& group) {
    digest.add(group.name.view()), group.last_delivered.add_to(digest);
    digest.add(group.entries_read.value_or(UINT64_MAX));
    group.consumers().visit(0, [&](const auto& one) { return digest.add(one.name.view()), true; });
    group.pending().visit(0, [&](const PendingEntry& one) {
      return one.id.add_to(digest), digest.add(one.consumer.view()), digest.add(one.deliveries),
             true;
    });
    return true;
  });
  return digest.value();
}

inline uint64_t visible_digest(Value value, int64_t now_ms) {
  using enum ValueType;
  if (value.is(stream)) return visible_digest(value.stream().get());
  if (!value.has_fields()) return value.digest();
  uint64_t sum = 0;
  const HashValue& fields = value.fields();
  fields.visit(fields.expired(now_ms), fields.size(), [&](const FieldText& one) {
    const std::string_view name = one.field.view(), text = one.value.view();
    sum += hash_of(value.is(hash) ? text : VectorParts(text).attributes,
                   hash_of(name, static_cast<uint64_t>(fields.deadline_ms(name))));
  });
  return sum;
}

// A line for each key and library that a client would see at that time.
inline std::set<std::string> visible_data(const StateData& data, int64_t now_ms,
                                          bool with_bloom_filters = false) {
  std::set<std::string> lines{fmt::format("libraries {}", data.libraries.digest())};
  for (uint8_t db = 0; db < databases; ++db) {
    for (uint64_t rank = 0; rank < data.keyspace.records(db); ++rank) {
      const Record& one = *data.keyspace.at_rank(db, rank);
      if (one.expired(now_ms) || (!with_bloom_filters && one.value.is(ValueType::bloom_filter)))
        continue;
      lines.insert(fmt::format("{} {} in {} until {}: {}", type_name(one.value.type()), one.key(),
                               db, one.deadline_ms(), visible_digest(one.value, now_ms)));
    }
  }
  return lines;
}

}  // namespace coterie::state
