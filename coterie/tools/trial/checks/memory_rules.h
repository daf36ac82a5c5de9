// What a trial asks of the limits on memory (docs/operate/memory.md). The rules are stated here a second
// time, from the documentation, and use nothing of server/state/data/memory_limits.h. Each function says
// which rule is broken, if any.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/state.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// In plans with clients of the kind `memory`, each node has another ceiling. Otherwise it is Knobs::ceiling_kib.
uint64_t planned_ceiling(const Plan& plan, NodeId node);
// Both for a cluster at rest, in which all nodes vote.
std::optional<std::string> wrong_ceiling(const Plan& plan, const std::vector<NodeId>& voters,
                                         const state::State& state);
std::optional<std::string> eviction_stands_still(const state::State& state);

// The command is about to be executed, by itself or as part of a transaction.
std::optional<std::string> wrongly_admitted(const state::State& state,
                                            const state::CommandDefinition& command,
                                            bool in_transaction);
// A request has got this reply, and nothing has been executed since.
std::optional<std::string> wrongly_refused(const state::State& state, std::string_view reply);

// Compares the running sums of both estimates with a count of all keys.
std::optional<std::string> miscounted_memory(const state::State& state);
// Each key of an index has a document or waits in the backlog, and the words keep to the hard limit.
std::optional<std::string> misindexed(const state::State& state);

}  // namespace coterie::trial
