// Faults that leave one node behind while the others go on, and let it serve clients before it has
// caught up. The node is cut off, what waited on its links is lost, the links heal one direction at a
// time, and the entries then come slowly. Faults that are drawn one by one hardly ever line up so.
//
// Each step is an ordinary fault, so a scenario shows it and the shrinker can remove it.
#pragma once

#include "coterie/base/random.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// With Plan::readers, nodes are away for a little longer than a read lease lasts. With Plan::logins,
// one is away until it checks passwords by itself. `hostile`: limits may be lowered too.
void draw_lagging_nodes(Random& random, bool hostile, Plan& plan);

}  // namespace coterie::trial
