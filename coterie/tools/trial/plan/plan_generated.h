// The runs whose clients send commands that are generated from the command table
// (tools/workload/command_generator.h). Such commands remove and evict any key, so the other kinds of
// clients, whose histories are checked, have runs of their own.
#pragma once

#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// Turns a third of the plans into such runs.
// With the option `quotas` or `documents` it is every run, and some clients are of that kind.
void draw_generated_clients(Plan& plan, const PlanOptions& options);
// For a third of the plans without eviction. It comes after the other knobs.
void draw_low_ceiling(Plan& plan);
bool has_generated_clients(const Plan& plan);

}  // namespace coterie::trial
