// See group_status.h.
#include "coterie/server/shard/groups/group_status.h"

#include <algorithm>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/sharding/budget_report.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

std::vector<GroupStatus::LargeSlot> large_slots_of(const state::State& state) {
  constexpr uint64_t negligible_bytes = 64u << 10;
  const state::Keyspace& keyspace = state.data().keyspace;
  const auto in_memory = [&](state::Footprint keys) {
    return keys.at(state.feature_level()) - state::tiered_bytes(state.data(), keys);
  };
  const uint64_t all_bytes = in_memory(keyspace.footprint());
  if (all_bytes <= negligible_bytes) return {};
  std::vector<uint64_t> bytes(state::slots);
  for (uint8_t db = 0; db < state::databases; ++db) {
    if (keyspace.records(db) == 0) continue;
    for (uint16_t slot = 0; slot < state::slots; slot = keyspace.next_used_slot(db, slot))
      bytes[slot] += in_memory(keyspace.footprint(db, slot));
  }
  const uint64_t small_bytes = std::max(negligible_bytes, all_bytes / 256);
  std::vector<GroupStatus::LargeSlot> large;
  for (uint16_t slot = 0; slot < state::slots; ++slot) {
    if (bytes[slot] > small_bytes) large.push_back({slot, bytes[slot]});
  }
  return large;
}

void add_condition(GroupStatus& status, const state::State& state, WallTime now) {
  const state::StateData& data = state.data();
  status.limit_bytes = state::own_limit_bytes(data);
  if (data.budget != nullptr) {
    state::BudgetReport report = state::report_budget(data);
    report.owned = state::ranges_of(data.shard->owned);
    status.budget = encode(report);
  }
  status.table_bytes = state::counted_table_bytes(data);
  status.credit_bytes = state::credit_bytes(data);
  status.tiered_bytes = state::tiered_bytes(data);
  status.counts_tiered_bytes = status.tiered_bytes > 0 && data.settings.maxmemory > 0;
  status.out_of_memory = state::is_out_of_memory(data);
  status.memory_level = static_cast<uint8_t>(state::memory_level(data));
  status.revision = data.revision;
  for (const auto& [session, counts] : data.subscribers.by_session())
    status.subscribing.push_back(session);
  if (data.shard == nullptr) return;
  status.mismatches = data.shard->mismatches;
  status.locks = data.shard->locks.all().size();
  const int64_t now_ms = std::max(now.ms, data.now_ms);
  for (const auto& [id, transaction] : data.shard->locks.all()) {
    if (transaction.stage != state::GroupTransaction::Stage::holding) continue;
    const int64_t age_ms = std::max<int64_t>(now_ms - transaction.since_ms, 0);
    status.oldest_lock_ms = std::max(status.oldest_lock_ms, static_cast<uint64_t>(age_ms));
  }
}

}  // namespace coterie::shard
