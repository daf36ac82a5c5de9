// The state of a witness (server/raft/witness.cc). It executes no entry, so it has only a position in
// the log and the cluster's rules: users, their limits, and settings. With these it guards its ports
// like any other node. It copies them from a node with data, and they may be a second old. The rules of the
// control group include the shard map, by which the witness joins data groups.
#pragma once

#include <cstdint>

#include "coterie/server/node/messages/wire.h"
#include "coterie/server/raft/io.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

// Takes the place of State::apply().
void pass_over(state::State& state, const Entry& entry);

uint64_t digest_of_rules(const state::State& state);  // never 0
WitnessRules rules_for_witness(const state::State& state);
Result<void> adopt_rules(state::State& state, const WitnessRules& rules);

// A leader sends a single byte, which no other kind of node would take for a snapshot. The witness
// replaces it with a snapshot of its own rules at that position.
raft::SnapshotData snapshot_for_witness(const raft::SnapshotRead& wanted);
void fill_in_snapshot(const state::State& state, raft::SnapshotWrite& chunk);

}  // namespace coterie::node
