// The budget that a transaction asks of its groups with its locks, and what they have offered
// (state/sharding/reservations.h). An attempt that has too little is given up, and the next asks for more.
#pragma once

#include <cstdint>
#include <map>

#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

// What the next attempt needs.
struct BudgetNeed {
  bool usage_poll = false;
  std::map<GroupId, state::BudgetUse> reserve = {};
};

struct KnownBudget {
  // These fields carry over from one attempt to the next.
  std::map<GroupId, state::BudgetUse> reserve = {};
  bool usage_polled = false;
  unsigned raises = 0;
  // These belong to the present attempt. `limits` has the highest uses that any group has named, and the fullest node.
  std::map<GroupId, uint64_t> allowed = {};
  state::BudgetOffer limits = {};

  KnownBudget for_next_attempt() const { return {reserve, usage_polled, raises}; }
  void raise_to(const BudgetNeed& need);
  state::BudgetRequest request_to(GroupId group) const;
  void take(GroupId group, const state::BudgetOffer& offer);
  bool has_offers() const { return !allowed.empty(); }

  // Whether the group may grow so much at the commit.
  bool covers(GroupId group, const state::BudgetUse& growth) const;
  // By how much the group's keys may grow during the speculation. This exceeds the group's offer a little, so that most transactions
  // learn all that they need in one attempt.
  uint64_t budget_in(GroupId group) const;
};

}  // namespace coterie::shard
