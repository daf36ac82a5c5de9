// The transaction that ends a SlotBatch: what it locks, what it checks under the locks, and its steps.
//
// A step of a prefix rule takes in the control group and every group with slots, so all of these have the
// same rules. In each group it locks a fixed set of names, of which a handover of slots locks one. So each group
// applies the two kinds in the same order, while handovers seldom wait for each other (tests/models/rehash.pml).
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "coterie/server/shard/moves/batch_plan.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

// `import`: 0 if the keys stay in their group.
std::map<GroupId, state::Lock> locks_of_handover(const BatchPlan& plan, const state::ShardMap& map,
                                                 uint64_t import);
std::map<GroupId, std::vector<state::Step>> steps_of_handover(const BatchPlan& plan,
                                                              const state::ShardMap& map,
                                                              uint64_t import);  // of slots

// Whether nothing has overtaken this step of a rule. REQUIRES: `control` has applied the lock
bool may_rehash(const BatchPlan& plan, const std::map<GroupId, state::Locked>& granted,
                const state::StateData& control);
// `locked`: the groups that have granted locks. `keys`: how many move.
std::map<GroupId, std::vector<state::Step>> steps_of_rehash(const BatchPlan& plan,
                                                            const std::vector<GroupId>& locked,
                                                            uint64_t import, uint64_t keys);

}  // namespace coterie::shard
