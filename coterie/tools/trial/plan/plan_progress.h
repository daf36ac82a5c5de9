// The plans of `coterie sim --progress`: after the faults, the cluster works over distant and thin links,
// and must make progress (cluster/progress_check.h).
#pragma once

#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// Its limits are those of production, and it has nothing that moves leaders or refuses writes by design.
Plan draw_with_progress(PlanOptions options);

// The plan of the other options, in which nodes take their peers for distant, or some of them at times.
Plan draw_with_distance(PlanOptions options);
void make_distant(Plan& plan);

}  // namespace coterie::trial
