// See reservations.h.
#include "coterie/server/state/sharding/reservations.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/data/budget_check.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/eventual_write.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

namespace {

// Of what is left, so that the allowances of any number of transactions stay within the grants.
constexpr uint64_t allowance_divisor = 16;

// A key is locked in all databases.
bool is_under_lock(const Quota& quota, const Lock& lock) {
  return lock.all || std::ranges::any_of(lock.keys, [&](const std::string& key) {
           return key.starts_with(quota.prefix);
         });
}

// A usage poll may have seen what this transaction has reserved in other groups, which must not count twice.
uint64_t used_elsewhere(const BudgetShare& share, int64_t own_reserved) {
  return share.elsewhere - std::min(share.reserved_elsewhere, static_cast<uint64_t>(own_reserved));
}

uint64_t left_of_grant(const BudgetShare& share, uint64_t limit, uint64_t own) {
  if (limit == 0) return UINT64_MAX;
  return share.limit == limit ? bytes_above(share.grant, own) : 0;
}

// Whether the commands fit was judged in a speculation, and will be again. This is about the grants.
BudgetOffer::Outcome try_to_reserve(StateData& state, const TransactionId& id,
                                    const BudgetRequest& request) {
  const BudgetUse growth = request.reserve.gains();
  if (growth.bytes == 0 && growth.quotas.empty()) return BudgetOffer::Outcome::granted;
  BudgetCheck check(state, {.usage_polled = request.usage_polled});
  const bool fits =
      check.admits(true, 0) && check.allows_growth(true, static_cast<uint64_t>(growth.bytes));
  if (state.quotas != nullptr) {
    for (const Quota& quota : state.quotas->all) {
      if (growth.of_quota(quota.name) > 0) check.allows_use_of(quota, true, 0, false);
    }
  }
  // A granted claim stays until the commit, since another group may still make the attempt fail.
  if (!fits) check.update_claim();
  if (check.in_doubt()) return BudgetOffer::Outcome::needs_usage_poll;
  if (!fits) return BudgetOffer::Outcome::refused;
  reserve_budget(state, id, growth);
  return BudgetOffer::Outcome::granted;
}

}  // namespace

bool may_add_data(const CommandDefinition& command, std::span<const std::string_view> args) {
  return class_of_request(command, args) != CommandClass::read &&
         (command.has(flag_denyoom) || command.reach == Reach::script ||
          command.number == number::exec || command.number == number::once ||
          command.number == number::fence || command.number == deliver_eventual_number);
}

void reserve_budget(StateData& state, const TransactionId& id, const BudgetUse& growth) {
  const BudgetUse gains = growth.gains();
  if (state.budget == nullptr || (gains.bytes == 0 && gains.quotas.empty())) return;
  shard_for_write(state).reservations[id].reserved.add(gains);
  budget_for_write(state).reserved.add(gains);
}

void release_budget(StateData& state, const TransactionId& id) {
  if (state.budget == nullptr || !state.shard->reservations.contains(id)) return;
  const auto released = shard_for_write(state).reservations.extract(id);
  GroupBudget& budget = budget_for_write(state);
  budget.reserved.add(released.mapped().reserved, -1);
  budget.allowed -= released.mapped().allowed;
}

void end_claim_of(StateData& state, const TransactionId& id) {
  if (state.budget == nullptr || state.budget->claim == 0) return;
  const auto found = state.shard->reservations.find(id);
  if (found != state.shard->reservations.end() &&
      std::cmp_greater(found->second.reserved.bytes, state.budget->shares.slack))
    budget_for_write(state).end_claim();
}

BudgetOffer offer_budget(StateData& state, const Lock& lock, const BudgetRequest& request) {
  BudgetOffer offer{.outcome = try_to_reserve(state, lock.id, request)};
  if (offer.outcome != BudgetOffer::Outcome::granted) return offer;
  GroupBudget& budget = budget_for_write(state);
  Reservation& reservation = shard_for_write(state).reservations[lock.id];
  const BudgetShares& shares = budget.shares;
  const uint64_t own = own_bytes(state);
  const uint64_t of_others = own - static_cast<uint64_t>(reservation.reserved.bytes);
  const auto maxmemory = static_cast<uint64_t>(state.settings.maxmemory);
  const BudgetShare node = share_of_node(state);
  uint64_t left = std::min({working_bytes(state), left_of_grant(shares.memory, maxmemory, own),
                            left_of_grant(node, node.limit, own)});
  offer.used.bytes = static_cast<int64_t>(
      of_others + used_elsewhere(shares.memory, request.reserved_elsewhere.bytes));
  // Of all quotas, because a script is checked before its next key is locked.
  for (size_t i = 0; state.quotas != nullptr && i < state.quotas->all.size(); ++i) {
    const Quota& quota = state.quotas->all[i];
    const BudgetShare share = share_of_quota(shares, quota.name);
    const uint64_t here = own_bytes(state, quota);
    if (is_under_lock(quota, lock))
      left = std::min(left, left_of_grant(share, quota.bytes_max, here));
    const uint64_t used =
        here + used_elsewhere(share, request.reserved_elsewhere.of_quota(quota.name));
    offer.used.add_to_quota(quota.name,
                            static_cast<int64_t>(used) - reservation.reserved.of_quota(quota.name));
  }
  budget.allowed -= reservation.allowed;
  offer.allowed = bytes_above(left, budget.allowed) / allowance_divisor;
  if (lock.extends) offer.allowed = std::min(offer.allowed, reservation.allowed);
  reservation.allowed = offer.allowed;
  budget.allowed += reservation.allowed;
  offer.ceiling = state.settings.memory_ceiling;
  offer.node_limit = node.limit;
  offer.node_used = of_others + used_elsewhere(shares.node, request.reserved_elsewhere.bytes);
  offer.can_evict = can_evict(state);
  return offer;
}

}  // namespace coterie::state
