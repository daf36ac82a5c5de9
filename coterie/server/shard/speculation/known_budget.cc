// See known_budget.h.
#include "coterie/server/shard/speculation/known_budget.h"

#include <algorithm>

namespace coterie::shard {

namespace {

constexpr uint64_t unreserved_bytes_max = 1u << 20;

void raise_use(state::BudgetUse& use, state::BudgetUse to) {
  to.add(use, -1);
  use.add(to.gains());
}

state::BudgetUse reserved_in(const KnownBudget& budget, GroupId group) {
  const auto found = budget.reserve.find(group);
  return found != budget.reserve.end() ? found->second : state::BudgetUse();
}

}  // namespace

void KnownBudget::raise_to(const BudgetNeed& need) {
  usage_polled |= need.usage_poll;
  // One whose growth depends on the data could be a little short every time.
  for (const auto& [group, growth] : need.reserve) {
    state::BudgetUse wanted = growth.gains();
    const int64_t margin = reserve.contains(group) ? 64 + wanted.bytes / 64 : 0;
    wanted.bytes += margin;
    for (state::QuotaBytes& quota : wanted.quotas) quota.bytes += margin;
    raise_use(reserve[group], std::move(wanted));
  }
  ++raises;
}

state::BudgetRequest KnownBudget::request_to(GroupId group) const {
  state::BudgetRequest request{.usage_polled = usage_polled};
  if (!allowed.contains(group)) request.reserve = reserved_in(*this, group);
  for (const auto& [other, use] : reserve) {
    if (other != group) request.reserved_elsewhere.add(use);
  }
  return request;
}

void KnownBudget::take(GroupId group, const state::BudgetOffer& offer) {
  allowed[group] = offer.allowed;
  raise_use(limits.used, offer.used);
  limits.can_evict |= offer.can_evict;
  if (offer.ceiling > 0 && (limits.ceiling == 0 || offer.ceiling < limits.ceiling))
    limits.ceiling = offer.ceiling;
  if (limits.node_limit == 0 || (offer.node_limit > 0 && offer.node_limit + limits.node_used <
                                                             limits.node_limit + offer.node_used)) {
    limits.node_limit = offer.node_limit;
    limits.node_used = offer.node_used;
  }
}

// A group that has made no offer has no budget, and checks its own limit with the lock.
bool KnownBudget::covers(GroupId group, const state::BudgetUse& growth) const {
  if (!allowed.contains(group)) return true;
  const auto most = static_cast<int64_t>(allowed.at(group));
  state::BudgetUse beyond = growth;
  beyond.add(reserved_in(*this, group), -1);
  return beyond.bytes <= most &&
         std::ranges::all_of(beyond.quotas, [&](const auto& one) { return one.bytes <= most; });
}

uint64_t KnownBudget::budget_in(GroupId group) const {
  return static_cast<uint64_t>(reserved_in(*this, group).bytes) + unreserved_bytes_max +
         (allowed.contains(group) ? allowed.at(group) : 0);
}

}  // namespace coterie::shard
