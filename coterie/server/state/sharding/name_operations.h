// What a group does for ONCE, FENCE and messages besides executing them (operations.h).
// All REQUIRE: state.shard != nullptr
#pragma once

#include <optional>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::state {

// None: it is not one of MergeNames, DropNames, Seal, VoidNumbers and Heard.
std::optional<Reply> run_name_operation(StateData& state, const Operation& operation);

// Why the group cannot speak for the names of this Lock. None: it can.
std::optional<Locked::Outcome> refusal_of_names(const StateData& state, const Lock& lock);
// Counts as a use of the client.
NameAnswer name_answer_to(StateData& state, const NameQuestion& question);
// Makes a state without shards, on which a transaction is executed speculatively, give the same decision.
void assume_answer(StateData& scratch, const NameQuestion& question, const NameAnswer& verdict);

// `voided`: the control group's ShardState::voided_numbers. False: it is malformed.
bool install_voided_numbers(StateData& state, const Payload& voided);
// At the end of an entry that has published messages.
void note_published(StateData& state);

}  // namespace coterie::state
