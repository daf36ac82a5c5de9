// A crossing is a command that needs the values of keys in several groups at once, such as RENAME or
// ZINTERSTORE. It is executed in one place, to which the other values are lent: at the owner of its
// largest value, or else at the coordinator. What it has done to each key becomes a ResultStep.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::state {

// Executes the command on `keys`, which replace the keyspace of `x`. Nothing else is changed, not even
// the revision. The results may take `bytes_max`, as Keyspace::record_bytes() counts them.
Crossed cross(Execution& x, Keyspace keys, uint64_t bytes_max);

// REQUIRES: `context` allows writes, and step.db < databases
void apply_result(const Execution::Context& context, const ResultStep& step);

// Copies the records that a key has in all databases. They share their values.
void copy_key(const Keyspace& from, std::string_view key, Keyspace& to);
// Adds encoded records (record_codec.h).
void put_records(std::string_view records, Keyspace& to);
// Encodes the keys that take at most `key_bytes` each, and gives the sizes of the others.
Fetched fetch_records(const Keyspace& from, std::span<const std::string> keys, uint64_t key_bytes,
                      int64_t time_ms);

}  // namespace coterie::state
