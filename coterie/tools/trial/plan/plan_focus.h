// Focused plans. A run with many features spends its time on their clients, and has only a few faults. A
// focused run is short, has few clients, and aims dense faults at one mechanism
// (docs/decisions/0103-focused-runs.md).
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

std::vector<std::string_view> focus_names();
// None: these options ask for no focused plan at their seed. Of their other fields, none counts.
std::optional<Plan> draw_focused(const PlanOptions& options);

}  // namespace coterie::trial
