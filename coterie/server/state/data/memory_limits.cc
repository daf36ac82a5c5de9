// See memory_limits.h.
#include "coterie/server/state/data/memory_limits.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/data/budget_check.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/text/errors.h"

namespace coterie::state {

namespace {

constexpr uint64_t empty_state_bytes = 1'024;
constexpr uint64_t working_bytes_least = 64u << 10;
constexpr uint64_t working_bytes_of_small_node = 4u << 20;
constexpr uint64_t allowance_bytes_least = 1u << 20;

constexpr std::string_view above_ceiling =
    "OOM command not allowed when used memory > the cluster's memory ceiling. Delete keys, or give "
    "the smallest node more memory";

bool checks_at_apply(const StateData& state) { return !state.predates(Old::memory_limits); }

// With tiering, maxmemory is usually far above the ceiling, and so does not protect the nodes.
bool is_maxmemory_for_disk(const ClusterSettings& settings) {
  return settings.tiering && settings.memory_ceiling > 0 &&
         static_cast<uint64_t>(settings.maxmemory) > settings.memory_ceiling;
}

// A standby ignores its maxmemory, so its disks give it room however low that is.
bool is_tiered_standby(const StateData& state) {
  const ClusterSettings& settings = state.settings;
  return settings.tiering && settings.memory_ceiling > 0 && settings.maxmemory > 0 &&
         is_standby(state) && state.has(Feature::promotions);
}

// Below level 18 the ceiling then only refuses writes.
bool are_keys_above_ceiling(const StateData& state) {
  return is_maxmemory_for_disk(state.settings) && !has_two_limits(state) &&
         state.keyspace.memory_bytes() + state.keyspace.dictionary_bytes() - tiered_bytes(state) >
             state.settings.memory_ceiling;
}

// The ceiling as a limit of counted_bytes(). REQUIRES: has_two_limits(state)
uint64_t ceiling_with_disk(const StateData& state) {
  return std::max<uint64_t>(
      bytes_above(state.settings.memory_ceiling + tiered_bytes(state), credit_bytes(state)), 1);
}

uint64_t bytes_on_node(const StateData& state) {
  if (state.budget == nullptr) return counted_bytes(state);
  return own_bytes(state) + state.budget->shares.node.elsewhere;
}

uint64_t higher_limit_bytes(const StateData& state) {
  if (state.budget != nullptr && state.budget->shares.node.limit > 0)
    return share_of_node(state).limit;
  if (is_tiered_standby(state)) return ceiling_with_disk(state);
  if (has_two_limits(state)) return std::min(data_limit_bytes(state), ceiling_with_disk(state));
  uint64_t ceiling = state.settings.memory_ceiling;
  if (!state.settings.ceiling_is_nominal) ceiling -= std::min(ceiling, credit_bytes(state));
  return std::max(data_limit_bytes(state), ceiling);
}

// For the writes between two decisions to evict.
uint64_t eviction_margin_bytes(const StateData& state) {
  constexpr uint64_t margin_bytes_max = 32u << 20;
  return std::min(working_bytes(state) / 2, margin_bytes_max);
}

// The data never grow beyond this, whatever is evicted later. REQUIRES: there is a limit
uint64_t hard_limit_bytes(const StateData& state) {
  const bool postpones = !state.predates(Old::postponed_writes) && can_evict(state);
  return higher_limit_bytes(state) + (postpones ? eviction_margin_bytes(state) : 0) +
         working_bytes(state);
}

// In a burst, new shares wait in line behind the writes. So a large group of a full cache keeps to its grant
// on the node by evicting its own keys, as one server would. REQUIRES: state.budget
bool evicts_beyond_grant(const StateData& state) {
  const BudgetShares& shares = state.budget->shares;
  return shares.node.limit > 0 && shares.memory.limit == data_limit_bytes(state) &&
         own_limit_bytes(state) <= std::min(shares.memory.grant, share_of_node(state).grant) &&
         counted_bytes(state) - bytes_beside_ceiling(state) > working_bytes(state) &&
         evictable_keys(state) > 0;
}

// A grant begins at the group's size, so without its part of the node's excess each usage poll would raise it.
uint64_t kept_bytes_max(const StateData& state) {
  const BudgetShares& shares = state.budget->shares;
  const BudgetShare& node = shares.node;
  const uint64_t used = node.base + node.elsewhere;
  const uint64_t percent = node.base / (used / 100 + 1);
  return bytes_above(share_of_node(state).grant,
                     std::min(bytes_above(used, node.limit) / 100 * percent, shares.slack));
}

}  // namespace

bool has_two_limits(const StateData& state) {
  return (is_maxmemory_for_disk(state.settings) && !state.predates(Old::eviction_at_ceiling)) ||
         is_tiered_standby(state);
}

uint64_t bytes_beside_ceiling(const StateData& state) {
  return has_two_limits(state) ? bytes_above(tiered_bytes(state), credit_bytes(state)) : 0;
}

BudgetShare share_of_node(const StateData& state) {
  BudgetShare share = state.budget->shares.node;
  const uint64_t beside = share.limit == 0 ? 0 : bytes_beside_ceiling(state);
  share.limit += beside;
  share.base += beside;
  share.grant += beside;
  return share;
}

uint64_t resident_limit_bytes(const StateData& state) {
  return has_two_limits(state) ? state.settings.memory_ceiling : data_limit_bytes(state);
}

NearestLimit nearest_limit(const StateData& state) {
  const auto maxmemory = static_cast<uint64_t>(state.settings.maxmemory);
  const uint64_t limit = data_limit_bytes(state);
  if (state.budget == nullptr && has_two_limits(state) && ceiling_with_disk(state) < limit)
    return {ceiling_with_disk(state), 0, true};
  if (state.budget == nullptr || limit == 0) return {limit, 0, limit > maxmemory};
  const BudgetShares& shares = state.budget->shares;
  const auto reserved = static_cast<uint64_t>(state.budget->reserved.bytes);
  const NearestLimit of_node{higher_limit_bytes(state), reserved + shares.node.elsewhere, true};
  const NearestLimit of_cluster{maxmemory, reserved + shares.memory.elsewhere};
  return maxmemory == 0 || of_node.bytes + of_cluster.beside < maxmemory + of_node.beside
             ? of_node
             : of_cluster;
}

bool can_evict(const StateData& state) {
  return state.settings.maxmemory > 0 &&
         (evictable_keys(state) > 0 ||
          (state.budget != nullptr && state.budget->shares.evictable_elsewhere &&
           state.settings.policy() != EvictionPolicy::noeviction));
}

uint64_t own_limit_bytes(const StateData& state) {
  const NearestLimit limit = nearest_limit(state);
  return limit.bytes == 0 ? 0 : std::max<uint64_t>(bytes_above(limit.bytes, limit.beside), 1);
}

uint64_t bytes_to_evict(const StateData& state) {
  if (state.settings.maxmemory == 0) return 0;
  const NearestLimit limit = nearest_limit(state);
  const uint64_t excess = bytes_above(counted_bytes(state) + limit.beside, limit.bytes);
  if (state.budget == nullptr) return excess;
  const BudgetShares& shares = state.budget->shares;
  const uint64_t beyond =
      evicts_beyond_grant(state) ? bytes_above(counted_bytes(state), kept_bytes_max(state)) : 0;
  return std::min(excess, std::max(beyond, bytes_above(shares.evict_until, state.budget->evicted)));
}

uint64_t evictable_in(const StateData& state, uint8_t db) {
  const EvictionPolicy policy = state.settings.policy();
  if (policy == EvictionPolicy::noeviction || is_standby(state)) return 0;
  return only_volatile(policy) ? state.keyspace.deadlines(db).size() : state.keyspace.records(db);
}

uint64_t evictable_keys(const StateData& state) {
  uint64_t count = 0;
  for (uint8_t db = 0; db < databases; ++db) count += evictable_in(state, db);
  if (state.feeds == nullptr || only_volatile(state.settings.policy())) return count;
  uint64_t streams = state.feeds->all.size();
  for (const Feed& feed : state.feeds->all) {
    if (state.shard != nullptr && stream_of(state, feed) == nullptr) --streams;  // it is elsewhere
  }
  return count - std::min(count, streams);
}

uint64_t charged_bytes(const StateData& state, Footprint keys) {
  return state.settings.memory_credit != 0
             ? std::min(keys.nominal, keys.heap_at(state.feature_level))
             : keys.at(state.feature_level);
}

void grant_memory_credit(StateData& state) {
  if (state.settings.maxmemory > 0 || state.quotas != nullptr) state.settings.memory_credit = 1;
}

// A ceiling protects the nodes, so it has a credit only until the leader has replaced it.
uint64_t credit_bytes(const StateData& state) {
  const ClusterSettings& settings = state.settings;
  if (settings.maxmemory > 0 ? settings.memory_credit == 0 : !settings.ceiling_is_nominal) return 0;
  const Footprint keys = state.keyspace.footprint();
  return bytes_above(keys.heap_at(state.feature_level), keys.nominal);
}

uint64_t tiered_bytes(const StateData& state, Footprint keys) {
  return state.settings.tiering ? keys.storable_at(state.feature_level) : 0;
}

uint64_t tiered_bytes(const StateData& state) {
  return tiered_bytes(state, state.keyspace.footprint());
}

uint64_t tiered_bytes_of_command_max(const StateData& state) {
  return state.settings.memory_ceiling == 0 ? UINT64_MAX : 2 * working_bytes(state);
}

uint64_t cache_room_bytes(const StateData& state) {
  const uint64_t elsewhere = state.budget == nullptr ? 0 : state.budget->shares.node.elsewhere;
  return bytes_above(state.settings.memory_ceiling,
                     state.keyspace.footprint().heap_at(state.feature_level) +
                         state.keyspace.dictionary_bytes() - tiered_bytes(state) + elsewhere);
}

uint64_t counted_bytes(const StateData& state) {
  const uint64_t on_disk = state.settings.maxmemory == 0 ? tiered_bytes(state) : 0;
  return empty_state_bytes + state.keyspace.footprint().at(state.feature_level) -
         std::max(credit_bytes(state), on_disk) + counted_table_bytes(state) +
         state.keyspace.dictionary_bytes();
}

uint64_t counted_bytes(const StateData& state, const Record& record) {
  const Footprint bytes = Keyspace::footprint_of(record);
  if (has_two_limits(state) ? nearest_limit(state).is_ceiling
                            : state.settings.tiering && state.settings.maxmemory == 0)
    return bytes.heap_at(state.feature_level) - tiered_bytes(state, bytes);
  return credit_bytes(state) > 0 ? bytes.nominal : bytes.at(state.feature_level);
}

uint64_t counted_table_bytes(const StateData& state) {
  if (!checks_at_apply(state) || (state.once.clients() == 0 && state.fences.size() == 0)) return 0;
  const uint64_t once = state.once.memory_bytes(), fences = state.fences.memory_bytes();
  const uint64_t limit = limit_for_names(state);
  if (limit == 0) return once + fences;
  // A table's empty buckets take up to 8 MiB whatever its share, and must not crowd out the keys.
  return std::min(once, limit / 8 * 5) + std::min(fences, limit / 8);
}

// All groups share maxmemory, but only the few on one node share its ceiling.
uint64_t limit_for_names(const StateData& state) {
  constexpr uint64_t groups_of_a_node = 4;
  const uint64_t groups = state.settings.maxmemory > 0 && !has_two_limits(state)
                              ? state.groups_with_names
                              : std::min(state.groups_with_names, groups_of_a_node);
  const uint64_t limit = resident_limit_bytes(state);
  return groups == 1 ? limit : (limit + groups - 1) / groups;
}

uint64_t data_limit_bytes(const StateData& state) {
  const auto maxmemory = static_cast<uint64_t>(state.settings.maxmemory);
  return maxmemory > 0 ? maxmemory : state.settings.memory_ceiling;
}

uint64_t working_bytes(uint64_t ceiling, uint16_t feature_level) {
  if (ceiling == 0) return reply_bytes_max;
  uint64_t share = ceiling / 4;
  // With the true estimate, the same node has a ceiling that is about three times as high.
  if (!predates(feature_level, Old::true_estimate))
    share = std::max(share / 3, std::min(share, working_bytes_of_small_node));
  return std::clamp<uint64_t>(share, working_bytes_least, reply_bytes_max);
}

uint64_t nominal_working_bytes(uint64_t ceiling) {
  return working_bytes(ceiling, first_level_of(Old::memory_limits));
}

uint64_t working_bytes(const StateData& state) {
  const uint64_t ceiling = state.settings.memory_ceiling;
  return state.settings.ceiling_is_nominal ? nominal_working_bytes(ceiling)
                                           : working_bytes(ceiling, state.feature_level);
}

uint64_t eviction_mark_bytes(const StateData& state) {
  if (!can_evict(state)) return UINT64_MAX;
  if (state.budget != nullptr) {
    // Any other group must not hold writes back, since the next may be the one that tells it to evict.
    const BudgetShares& shares = state.budget->shares;
    return evicts_beyond_grant(state) ? kept_bytes_max(state) + shares.slack / 4 + 1 : UINT64_MAX;
  }
  return higher_limit_bytes(state) + eviction_margin_bytes(state) / 2;
}

bool awaits_eviction(const StateData& state) {
  return state.settings.maxmemory > 0 && !state.predates(Old::postponed_writes) &&
         bytes_on_node(state) > higher_limit_bytes(state) + eviction_margin_bytes(state) &&
         can_evict(state);
}

bool is_out_of_memory(const StateData& state) {
  if (!checks_at_apply(state)) return state.settings.out_of_memory;
  if (are_keys_above_ceiling(state)) return true;
  const uint64_t limit = state.budget == nullptr && !state.settings.tiering
                             ? data_limit_bytes(state)
                             : own_limit_bytes(state);
  if (limit == 0 || counted_bytes(state) <= limit) return false;
  // While keys can be evicted, the leader's next decision makes room. For a standby, its primary's does.
  return (!can_evict(state) && !is_standby(state)) ||
         bytes_on_node(state) > hard_limit_bytes(state);
}

bool has_outgrown(const StateData& state, uint64_t counted_before) {
  if (!checks_at_apply(state) || !is_out_of_memory(state))
    return state.budget_check != nullptr && !state.budget_check->allows_growth(true, 0);
  const uint64_t allowance =
      std::min(std::max(data_limit_bytes(state) / 4, allowance_bytes_least), working_bytes(state));
  const NearestLimit limit = nearest_limit(state);
  const uint64_t used = counted_bytes(state) + limit.beside;
  // A speculation's state has only some of the keys that have grown.
  const auto grown =
      state.budget_check != nullptr ? state.budget_check->grown_bytes() : std::nullopt;
  const uint64_t before =
      grown ? used - static_cast<uint64_t>(*grown) : counted_before + limit.beside;
  // The second condition ends a series of scripts that are allowed to begin above the limit.
  const bool fits = used <= std::max(before, limit.bytes) + allowance &&
                    bytes_on_node(state) <= hard_limit_bytes(state);
  return !(state.budget_check == nullptr ? fits : state.budget_check->allows_growth(fits, 0));
}

bool has_room_for(const StateData& state, uint64_t bytes) {
  const bool fits = !checks_at_apply(state) || data_limit_bytes(state) == 0 ||
                    bytes <= bytes_above(hard_limit_bytes(state), bytes_on_node(state));
  return state.budget_check == nullptr ? fits : state.budget_check->allows_growth(fits, bytes);
}

bool has_room_for(const StateData& state, uint64_t bytes, uint64_t tiered) {
  if (tiered == 0 || state.predates(Old::eviction_at_ceiling)) return has_room_for(state, bytes);
  const uint64_t elsewhere = state.budget == nullptr ? 0 : state.budget->shares.memory.elsewhere;
  const bool only_ceiling_matters =
      state.settings.maxmemory == 0 ||
      (has_two_limits(state) && own_bytes(state) + elsewhere + bytes <= data_limit_bytes(state));
  return has_room_for(state, only_ceiling_matters ? bytes_above(bytes, tiered) : bytes);
}

uint64_t room_to_grow(const StateData& state) {
  if (data_limit_bytes(state) == 0) return UINT64_MAX;
  const uint64_t reserved = own_bytes(state) - counted_bytes(state);
  return bytes_above(hard_limit_bytes(state) + reserved, bytes_on_node(state));
}

bool is_out_of_memory_for_names(const StateData& state) { return !has_room_for(state, 1); }

std::string_view out_of_memory_error(const StateData& state) {
  return nearest_limit(state).is_ceiling || are_keys_above_ceiling(state) ? above_ceiling
                                                                          : errors::out_of_memory;
}

LimitUse fullest_limit(const StateData& state) {
  if (!has_two_limits(state)) {
    const NearestLimit limit = nearest_limit(state);
    return {counted_bytes(state) + limit.beside, limit.bytes, limit.is_ceiling};
  }
  const BudgetShare node = state.budget == nullptr ? BudgetShare() : state.budget->shares.node;
  const uint64_t elsewhere = state.budget == nullptr ? 0 : state.budget->shares.memory.elsewhere;
  const LimitUse of_node{bytes_on_node(state) - bytes_beside_ceiling(state),
                         node.limit > 0 ? node.limit : state.settings.memory_ceiling, true};
  const LimitUse of_cluster{own_bytes(state) + elsewhere, data_limit_bytes(state)};
  return of_node.share() > of_cluster.share() ? of_node : of_cluster;
}

MemoryLevel memory_level(const StateData& state) {
  if (is_out_of_memory(state)) return MemoryLevel::full;
  const LimitUse use = fullest_limit(state);
  const bool near = use.limit > 0 && use.used > use.limit / 5 * 4;
  return near && !can_evict(state) ? MemoryLevel::nearly_full : MemoryLevel::ok;
}

std::string reply_refused_error(uint64_t bytes_max) {
  return fmt::format(
      "ERR the reply is too large: more than {} bytes. Nothing was changed: ask for less at a time",
      bytes_max);
}

[[gnu::flatten]] uint64_t session_window_bytes(const StateData& state) {
  return std::min(Limits::session_window_bytes, working_bytes(state) / 4);
}

}  // namespace coterie::state
