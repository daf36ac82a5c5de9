// Finds out what the commands of a Prepare (sharding/parallel_commit.h) answer. It executes them on the group's own
// state, under all its limits and permissions, notes each change as a step, and undoes the changes. So a
// read or a script runs once, and what is kept for the decision cannot fail. Writes whose reply is
// known, such as a plain SET, are not executed at all if nothing else follows them.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/sharding/lock_table.h"
#include "coterie/server/state/sharding/parallel_commit.h"
#include "coterie/server/state/sharding/reservations.h"

namespace coterie::state {

struct PrepareCommands {
  std::vector<CommandView> views;
  LockSet locks;  // of the keys and names that they declare, and of the guards
  std::vector<Guard> guards;
  bool has_names = false;  // of ONCE or FENCE
};

struct SpeculatedPrepare {
  Vote vote;  // without its clock and epoch. The other fields count only if it is `prepared`
  std::vector<Step> steps;
  LockSet undeclared;  // the keys that scripts have used besides
  BudgetUse growth;
};

// The revision stays as high as the steps will leave it. The observer and the tracking of keys are told of
// the commands now, as those of a routed request. REQUIRES: `executor` works on `state`; the locks are free
SpeculatedPrepare speculate_prepare(StateData& state, Executor& executor, const Prepare& prepare,
                                    const PrepareCommands& commands, Origin origin);

}  // namespace coterie::state
