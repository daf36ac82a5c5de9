// See budget_check.h.
#include "coterie/server/state/data/budget_check.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"

namespace coterie::state {

BudgetCheck::BudgetCheck(StateData& state, Options options)
    : state_(state),
      outer_(std::exchange(state.budget_check, state.budget != nullptr ? this : nullptr)),
      options_(options),
      began_bytes_(own_bytes(state)) {}

BudgetCheck::~BudgetCheck() { state_.budget_check = outer_; }

bool BudgetCheck::doubt() {
  in_doubt_ |= may_repeat_;
  return false;
}

void BudgetCheck::rebase(uint64_t budget, int64_t grown_bytes) {
  began_bytes_ = own_bytes(state_);
  grown_bytes_ = grown_bytes;
  options_.budget = budget;
}

bool BudgetCheck::admits(bool may_add_data, uint64_t request_bytes) {
  if (state_.budget == nullptr || !may_add_data) return true;
  // The leader of such a group holds writes back, which costs less than logging them twice.
  const auto evicts_by_itself = [&] { return eviction_mark_bytes(state_) != UINT64_MAX; };
  const bool is_full = is_out_of_memory(state_);
  // A transaction that began just below the hard limit would be refused half way.
  const auto is_nearly_full = [&] {
    return state_.has(Feature::charged_indexing) &&
           room_to_grow(state_) <
               own_bytes(state_) - counted_bytes(state_) + working_bytes(state_) / 2;
  };
  if (awaits_eviction(state_) &&
      (is_full || options_.budget || !evicts_by_itself() || is_nearly_full()))
    return doubt();
  if (is_full && !options_.usage_polled) return doubt();
  if (options_.budget) return true;
  const BudgetShares& shares = state_.budget->shares;
  if (std::cmp_not_equal(shares.memory.limit, state_.settings.maxmemory)) return doubt();
  const uint64_t own = own_bytes(state_);
  const auto is_used_up = [&](const BudgetShare& share) {
    return share.limit > 0 && own > share.grant;
  };
  // In a cache, other writers could use up every new grant first.
  const bool has_waited = options_.usage_polled && can_evict(state_);
  if ((is_used_up(share_of_node(state_)) || (is_used_up(shares.memory) && !has_waited)) &&
      !evicts_by_itself())
    return doubt();
  // A transaction cannot wait half way, so it asks now for what its arguments may take.
  if (!is_full) allows_growth(true, 2 * request_bytes);
  return !in_doubt_;
}

bool BudgetCheck::allows_growth(bool fits, uint64_t bytes) {
  asked_bytes_ = bytes;
  const BudgetShares& shares = state_.budget->shares;
  const uint64_t own = own_bytes(state_), after = own + bytes;
  if (!fits && !options_.only_budget) {
    // A speculation has a budget for each command, but it can wait for eviction as a whole.
    const auto earlier = static_cast<uint64_t>(std::max<int64_t>(grown_bytes_.value_or(0), 0));
    const bool fits_after_eviction =
        (!options_.budget || options_.on_copy) && awaits_eviction(state_) &&
        earlier + bytes_above(after, began_bytes_) <= working_bytes(state_);
    return (!options_.usage_polled || fits_after_eviction) && doubt();
  }
  if (options_.budget) {
    const bool is_within = bytes <= bytes_above(began_bytes_ + *options_.budget, own);
    overrun_ |= !is_within;
    return is_within;
  }
  const uint64_t slack = may_repeat_ ? shares.slack : working_bytes(state_);
  if (shares.node.limit == 0 || after <= share_of_node(state_).grant + slack) return true;
  has_used_claim_ = true;
  if (after <= shares.claim_granted) return true;
  // A cache evicts only after it has grown, so it admits one request that has waited for its claim.
  if (options_.usage_polled && after <= shares.claim_seen)
    return can_evict(state_) && bytes_above(after, began_bytes_) <= working_bytes(state_);
  // A script that has grown so far is likely to go on.
  const uint64_t grown = bytes_above(own, began_bytes_);
  wanted_bytes_ = std::max(wanted_bytes_, 2 * grown + bytes);
  return doubt();
}

bool BudgetCheck::allows_use_of(const Quota& quota, bool fits, uint64_t bytes, bool has_begun) {
  if (may_repeat_ && !options_.budget && !(has_begun && options_.usage_polled)) {
    const BudgetShare share = share_of_quota(state_.budget->shares, quota.name);
    if (share.limit != quota.bytes_max || own_bytes(state_, quota) + bytes > share.grant)
      return doubt();
  }
  return fits || (!options_.usage_polled && doubt());
}

void BudgetCheck::update_claim() {
  if (!has_used_claim_) return;
  GroupBudget& room = budget_for_write(state_);
  if (in_doubt_) {
    // With the slack, for what other requests add before this one is back.
    room.claim = std::max(room.claim, began_bytes_ + wanted_bytes_ + room.shares.slack);
    room.claimed_at_ms = state_.steady_ms();
  } else {
    room.end_claim();
  }
}

}  // namespace coterie::state
