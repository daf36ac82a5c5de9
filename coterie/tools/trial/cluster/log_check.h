// Nodes notice many mistakes themselves, log them, and recover: they repeat a move, ignore a frame, or fetch a file
// again. No client may ever see such a mistake, so the simulator reads the warnings.
#pragma once

#include <optional>
#include <string>

#include "coterie/tools/sim/trace.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// Describes the line if no fault of the plan explains it.
std::optional<std::string> unexplained_complaint(const sim::LogLine& line, const Plan& plan);

}  // namespace coterie::trial
