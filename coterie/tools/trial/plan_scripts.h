// What a plan means for the scripts of its clients.
#pragma once

#include <cstdint>

#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// Without `client`, for one that the trial adds by itself.
workload::ScriptOptions script_options(const Plan& plan, uint32_t number);
workload::ScriptOptions script_options(const Plan& plan, uint32_t number,
                                       const PlannedClient& client);

}  // namespace coterie::trial
