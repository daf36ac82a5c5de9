// A trial of a cluster that is sharded while its clients work, and whose slots and replicas then keep
// moving. It has the plan, the faults and the report of any trial (trial.h), but checks of its own,
// because the audit follows a single log. docs/internals/testing/shards.md lists them.
#pragma once

#include "coterie/tools/trial/shrink.h"
#include "coterie/tools/trial/trial.h"

namespace coterie::trial {

// A plan without shards goes to run_trial().
TrialReport run_any_trial(const Plan& plan, const TrialOptions& options = {});
// For shrinking with run_any_trial().
ShrinkOptions any_shrink_options();

}  // namespace coterie::trial
