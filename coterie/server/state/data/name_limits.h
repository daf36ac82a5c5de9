// How much memory the tables of ONCE and FENCE may take. They count against the memory limit
// (counted_table_bytes() in memory_limits.h), so each part gets a share of it and leaves the rest to
// the data. The formulas are format: a change needs a new feature level.
#pragma once

#include <algorithm>
#include <cstdint>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

inline uint64_t within_share(const StateData& state, int64_t setting_bytes, uint64_t parts) {
  const uint64_t limit = limit_for_names(state);
  const auto bytes = static_cast<uint64_t>(setting_bytes);
  return limit == 0 ? bytes : std::min(bytes, limit / parts);
}

inline OnceRetention once_retention(const StateData& state) {
  constexpr uint64_t clients_bytes_least = 1u << 20;
  return {.table_bytes = within_share(state, state.settings.once_memory, 4),
          .least_ms = state.settings.once_retention * 1'000,
          .clients_bytes = std::max(within_share(state, INT64_MAX, 16), clients_bytes_least)};
}

// The same with the shares of so many users. All their reserves together add an eighth to the table,
// which may hold the names of two periods of retention at once.
inline OnceRetention once_retention(const StateData& state, uint64_t users) {
  OnceRetention retention = once_retention(state);
  if (!state.predates(Old::tenants) && users > 1) {
    const uint64_t names = retention.table_bytes / 16 / FingerprintTable::record_bytes_least;
    retention.reserved_names = std::max<uint64_t>(names / users, 1);
  }
  return retention;
}

inline uint64_t fence_table_bytes(const StateData& state) {
  return within_share(state, state.settings.fence_memory, 8);
}

}  // namespace coterie::state
