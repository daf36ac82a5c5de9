// The limits on memory for each command of a pass: how much a step grows, and the decisions on steps that
// their owners have tried in a speculative run.
#pragma once

#include "coterie/server/shard/speculation/pass.h"

namespace coterie::shard::speculation {

// False: the limits are in doubt, and the pass ends before this request.
bool admits(Pass& pass, const state::CommandView& request);
// Records the growth of the last step, and stops the pass if the budget of the group is far too small.
void note_growth(Pass& pass, GroupId group, state::BudgetUse growth);
// The scratch state builds no indexes. So this estimates how much content the command gives to indexes, from the sizes
// of its keys and arguments.
uint64_t bytes_for_indexes(Pass& pass, const Call& call, const KeyNames& keys);
// None: the command would grow the scratch state too much, and has done nothing.
std::optional<Reply> run_and_measure(Pass& pass, const Call& call, const KeyNames& keys,
                                     state::BudgetUse& growth);
// Judges the growth that the command asked for, which its owner has not judged. Empty: the budget covers it.
Reply refusal_of_owner_speculation(Pass& pass, const Call& call, GroupId group, uint64_t hash);
// Judges the last step. A refused step is dropped, because at the commit nothing would refuse it.
Reply judge_tried_step(Pass& pass, const Call& call, GroupId group, uint64_t hash, Reply reply);
// Checks RENAME and similar commands, which the executor checks only if the source is in the scratch state.
Reply refusal_of_move(Pass& pass, const Call& call, std::string_view source);
// Call this before the result is applied here. Of a large value that the result replaces, only the size at the lock is known.
state::BudgetUse growth_by(Pass& pass, const state::ResultStep& step);

}  // namespace coterie::shard::speculation
