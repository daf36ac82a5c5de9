// How much memory a request may take. Every replica applies the same entry, so an entry that needed too
// much would kill all of them, again at every restart. All limits here follow from the replicated state
// alone, so that every replica refuses the same requests (docs/decisions/0031-memory-at-apply.md). The
// formulas are format: a change needs a new level.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "coterie/server/state/values/footprint.h"

namespace coterie::state {

class Record;
struct BudgetShare;
struct StateData;

// What keys count for against maxmemory or a quota. With the setting memory-credit that is the lower
// of both estimates, so whatever fitted before feature level 12 still fits.
uint64_t charged_bytes(const StateData& state, Footprint keys);
// Turns that setting on if there are limits. For a state that reaches level 12.
void grant_memory_credit(StateData& state);
// By how much counted_bytes() is lower for a credit.
uint64_t credit_bytes(const StateData& state);

// The part of `keys` that needs no memory, because the cluster has tiering. It does not count against the
// ceiling, but it does count against maxmemory and quotas.
uint64_t tiered_bytes(const StateData& state, Footprint keys);
uint64_t tiered_bytes(const StateData& state);  // of all keys
// What one command may read of such values.
uint64_t tiered_bytes_of_command_max(const StateData& state);
uint64_t cache_room_bytes(const StateData& state);  // what the keys leave of the ceiling

// A cluster with tiering and a maxmemory above its ceiling keeps both limits: maxmemory for all data, and
// the ceiling for what must stay in memory. So does a standby with tiering and any maxmemory.
bool has_two_limits(const StateData& state);
// The part of counted_bytes() that counts only against the first. 0 unless there are two.
uint64_t bytes_beside_ceiling(const StateData& state);
// Usage polls leave that part out of the node's share. With it added, the share compares with own_bytes().
// REQUIRES: state.budget
BudgetShare share_of_node(const StateData& state);
// data_limit_bytes() for what cannot leave memory.
uint64_t resident_limit_bytes(const StateData& state);

// What is compared with the limit: the estimate of keys and values, what an empty state takes,
// counted_table_bytes(), and the dictionaries of indexes.
uint64_t counted_bytes(const StateData& state);
// What removing it gains towards the nearest limit.
uint64_t counted_bytes(const StateData& state, const Record& record);
// The tables of ONCE and FENCE. No command empties them, so they count as three quarters of the limit at
// most: under a very low limit, deleting keys must still make room.
uint64_t counted_table_bytes(const StateData& state);
// The limit of the data: maxmemory, or else the cluster's memory ceiling. 0: there is none.
uint64_t data_limit_bytes(const StateData& state);
// This group's part of resident_limit_bytes(), of which its tables of ONCE and FENCE get their shares.
uint64_t limit_for_names(const StateData& state);
// The limit that leaves the least room, and what counts against it besides counted_bytes().
struct NearestLimit {
  uint64_t bytes = 0, beside = 0;
  bool is_ceiling = false;
};
NearestLimit nearest_limit(const StateData& state);
// What other groups and reservations leave of the limits (group_budget.h). Without shards it is the same.
uint64_t own_limit_bytes(const StateData& state);

// How many keys the eviction policy may remove, in one database and in all. Only the first number
// includes the streams of feeds, which are never evicted.
uint64_t evictable_in(const StateData& state, uint8_t db);
uint64_t evictable_keys(const StateData& state);
bool can_evict(const StateData& state);  // here, or in a group that shares the limit
// What is above the nearest limit of a cache. A group evicts only the part that a usage poll has assigned to it.
uint64_t bytes_to_evict(const StateData& state);

// What one request may use beside the data: for its reply, its messages, a script's heap or a
// temporary result. A ceiling of 0 means that none is known.
uint64_t working_bytes(uint64_t ceiling, uint16_t feature_level);
uint64_t nominal_working_bytes(uint64_t ceiling);  // of a ceiling that goes by nominal sizes
uint64_t working_bytes(const StateData& state);    // below level 5, as if there were no ceiling

// A full cache makes writers wait. The leader proposes writes only while the data stay below this mark.
// UINT64_MAX: nothing can be evicted.
uint64_t eviction_mark_bytes(const StateData& state);
// Writes have added far more than their own size, so further ones are postponed until keys have been
// evicted. A request that is not postponed has all of working_bytes() to grow by.
bool awaits_eviction(const StateData& state);

// Whether commands that may add data are refused now. Below level 5 the leader decides that.
bool is_out_of_memory(const StateData& state);
// The same within a transaction or script that began when `counted_before` bytes were counted. As
// in Redis it may finish although it has crossed the limit, but only with a bounded allowance.
bool has_outgrown(const StateData& state, uint64_t counted_before);
// Whether one command may add so much at once. It may cross the limit, by working_bytes() at most.
bool has_room_for(const StateData& state, uint64_t bytes);
// The same, if `tiered` of these bytes need no memory.
bool has_room_for(const StateData& state, uint64_t bytes, uint64_t tiered);
// What is left below that bound, for work that learns its size as it goes. It includes what transactions have
// reserved, and asks no BudgetCheck. UINT64_MAX: there is no limit.
uint64_t room_to_grow(const StateData& state);
// Whether ONCE and FENCE are refused whatever command they hold, since their tables would grow.
bool is_out_of_memory_for_names(const StateData& state);
// The error for all of these, which names the limit that was reached.
std::string_view out_of_memory_error(const StateData& state);

// For operators: the limit of which the greatest part is used.
struct LimitUse {
  uint64_t used = 0, limit = 0;
  bool is_ceiling = false;

  double share() const {
    return limit == 0 ? 0 : static_cast<double>(used) / static_cast<double>(limit);
  }
};
LimitUse fullest_limit(const StateData& state);
// Nearly full: above four fifths of a limit that eviction does not keep.
enum class MemoryLevel : uint8_t { ok, nearly_full, full };
MemoryLevel memory_level(const StateData& state);

// For a command that has changed nothing because its reply would exceed `bytes_max`.
std::string reply_refused_error(uint64_t bytes_max);

// What the subscribed names of all nodes may take together, each counted as
// SessionSubscribers::bytes_of() says. A node keeps its own within its part of this.
inline uint64_t subscriber_bytes_max(const StateData& state) { return working_bytes(state); }

// What a blocked request counts for against the working memory. A small one may always wait.
constexpr uint64_t waiting_bytes(uint64_t request_bytes, uint64_t keys) {
  return 2 * request_bytes + 128 * keys;
}
inline constexpr uint64_t small_waiting_bytes_max = 4'096;
inline constexpr std::string_view no_room_to_wait_error =
    "OOM too many large requests are waiting: wait for fewer keys at once";

// A session's further requests wait when more than this is kept of its replies.
uint64_t session_window_bytes(const StateData& state);

}  // namespace coterie::state
