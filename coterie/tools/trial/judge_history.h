// Gives what the clients of a trial saw to the checkers of coterie/tools/checker.
#pragma once

#include "coterie/tools/trial/trial.h"

namespace coterie::trial {

// Puts a failure into `report`. Nothing is checked if clients of the plan may destroy each other's keys.
void judge_history(const Plan& plan, const checker::History& history, TrialReport& report);

}  // namespace coterie::trial
