// What `coterie sim --everything` adds to its runs whatever their focus. Each feature has a random stream of its
// own, so it is drawn independently of the others, and leaves the rest of the plan as it is.
#pragma once

#include "coterie/tools/trial/plan/plan.h"
#include "coterie/tools/workload/data_shape.h"

namespace coterie::trial {

// Each does so for some seeds, and only where the plan's other clients allow it.
void draw_shapes(Plan& plan);
void draw_distance(Plan& plan);
void draw_kills(Plan& plan);

workload::DataShape shape_of(const Plan& plan);

}  // namespace coterie::trial
