// The steps of a committed transaction cannot be refused, so their growth is set aside with the
// transaction's locks.
//
// Growth that is known is *reserved*: it counts against every limit as if the data were there. A
// transaction that is still to be executed speculatively gets an *allowance* instead, a small part of the group's
// grants. That is only a guess, so no command is refused for it.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::state {

struct CommandDefinition;

// For BudgetCheck::admits(). Scripts that may write count, and so do commands that hold others.
bool may_add_data(const CommandDefinition& command, std::span<const std::string_view> args);

// Adds to what the transaction has reserved, without any check. Both do nothing without a GroupBudget.
void reserve_budget(StateData& state, const TransactionId& id, const BudgetUse& growth);
void release_budget(StateData& state, const TransactionId& id);
// For a transaction that is committed.
void end_claim_of(StateData& state, const TransactionId& id);

// For a Lock that is being granted. REQUIRES: state.budget
BudgetOffer offer_budget(StateData& state, const Lock& lock, const BudgetRequest& request);

}  // namespace coterie::state
