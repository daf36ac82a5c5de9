// The plans of `coterie sim --everything`. The seed decides for each feature by itself whether a run
// has it, so any two of them meet, and each also runs without the other (Groce et al., "Swarm
// Testing", 2012). plan_features.h names the pairs that cannot meet.
#pragma once

#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// The usual size of such a run. Its number of nodes is 0, which leaves it to the seed.
PlanOptions everything_plan_options();
// Carries out PlanOptions::draws_cluster. A sharded run is slower, so it gets fewer clients and less time.
Plan draw_with_any_cluster(PlanOptions options);
// Some limits are drawn for a state of a few KiB. The recipes' libraries are larger, and the many names take a
// megabyte.
void fit_knobs_to_state(Plan& plan);
// A feature that `options` asks for is in every plan.
// REQUIRES: options.shards == 0; draw_plan() adds the shards afterwards
Plan draw_everything(const PlanOptions& options);

}  // namespace coterie::trial
