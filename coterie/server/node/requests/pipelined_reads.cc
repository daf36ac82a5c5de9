// See pipelined_reads.h.
#include "coterie/server/node/requests/pipelined_reads.h"

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/slot.h"

namespace coterie::node {

namespace {

// The size of the whole slot is found without a cache miss, and is usually small enough.
uint64_t key_bytes_at_most(const state::StateData& data, uint8_t db, std::string_view key) {
  constexpr uint64_t small_slot_bytes = 16u << 10;
  const uint64_t of_slot = data.keyspace.slot_bytes(db, data.keyspace.slot_of(key));
  if (of_slot <= small_slot_bytes) return of_slot;
  const state::Record* record = data.keyspace.find(db, state::KeyPlace(key), data.now_ms);
  return record == nullptr ? 0 : state::Keyspace::record_bytes(*record);
}

}  // namespace

std::optional<uint64_t> estimate_pipelined_reply(const state::State& state,
                                                 const state::CommandDefinition& command,
                                                 uint8_t db, std::span<const std::string_view> args,
                                                 uint64_t written_bytes) {
  const state::StateData& data = state.data();
  // The router has sent a sharded request to the log on purpose.
  if (command.kind != state::CommandClass::read || args.empty() || data.shard != nullptr ||
      !state::is_known_at(command, data.feature_level))
    return std::nullopt;
  // SRANDMEMBER can answer far more than its key holds.
  const bool picks =
      (command.tips & state::tip_nondeterministic_output) != 0 && !command.has(state::flag_fast);
  const state::KeyRange keys = state::plain_key_range(command.keys);
  if (picks || !keys.whole || keys.first != 1) return std::nullopt;
  // HMGET can name the same field in each argument.
  if (keys.last == 1) return (key_bytes_at_most(data, db, args[0]) + written_bytes) * args.size();
  uint64_t bytes = 0;
  for (const std::string_view key : args) bytes += key_bytes_at_most(data, db, key) + written_bytes;
  return bytes;
}

}  // namespace coterie::node
