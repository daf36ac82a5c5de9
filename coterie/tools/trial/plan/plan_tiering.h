// The plan of a run with --tiering (cluster/tiered_nodes.h).
#pragma once

#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

Plan draw_with_tiering(PlanOptions options);

}  // namespace coterie::trial
