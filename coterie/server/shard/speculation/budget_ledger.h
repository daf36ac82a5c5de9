// The limits on memory in one pass of a speculation. The scratch state holds only a few keys, so the
// ledger tells it how much memory all other keys use. The ordinary executor then gives each command the
// decision of one server. The ledger also sums up how each group will grow, which must stay within
// the budget that the transaction has got with its locks (state/sharding/reservations.h).
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/server/shard/speculation/transaction_speculation.h"
#include "coterie/server/state/data/budget_check.h"

namespace coterie::shard {

class BudgetLedger {
 public:
  // Puts `scratch` under the limits. `scratch` and `known` outlive the ledger. REQUIRES: known.has_offers()
  BudgetLedger(state::StateData& scratch, const state::StateData& control,
               const KnownBudget& known);

  state::BudgetCheck& check() { return *check_; }
  // Call this after keys or budget offers have arrived. `budget` bounds the growth of the scratch state from now on.
  void update(uint64_t budget = UINT64_MAX / 2);
  // By how much a command may grow a value here. Beyond that the command is tried at the owner, whose nodes have
  // memory set aside for it.
  uint64_t local_budget(std::span<const std::string_view> args) const;
  // Whether indexes may get so much more content without being measured. Otherwise the owner tries the command.
  bool overlooks_indexing(uint64_t bytes);

  state::BudgetUse use_of(std::span<const std::string_view> keys) const;  // in the scratch state
  state::BudgetUse use_of(uint8_t db, std::string_view key, int64_t bytes) const;
  // Adds the growth of step number `steps`. False: the group's budget is far too small, so the pass should stop.
  bool add(size_t steps, GroupId group, state::BudgetUse growth);
  void keep(size_t steps);  // takes back the growth of all later steps
  const state::BudgetUse& growth() const { return total_; }
  // The pass stops because a step needs so many bytes more.
  void want(GroupId group, uint64_t bytes);
  bool has_stopped_pass() const { return !wanted_.empty(); }
  // None: the pass may be committed.
  std::optional<BudgetNeed> need() const;

 private:
  struct Entry {
    size_t steps = 0;
    GroupId group;
    state::BudgetUse growth = {};
  };

  state::StateData& scratch_;
  const KnownBudget& known_;
  std::optional<state::BudgetCheck> check_;
  std::vector<Entry> entries_;
  std::map<GroupId, state::BudgetUse> by_group_, wanted_;
  state::BudgetUse total_;
  uint64_t overlooked_bytes_ = 0;
};

}  // namespace coterie::shard
