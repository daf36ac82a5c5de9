// Side runs follow a trial (Knobs::side_runs), each in a small world of its own. A whole cluster meets some
// situations only once in thousands of seeds, and others would break the checks that follow its log. They take
// turns:
//
//   - a scene, in which a few clients know every reply (scenes/scenes.h);
//   - bare Raft machines under dense faults (tools/raft_cluster/raft_chaos.h), twice;
//   - bare logs that share a journal (log_run.h);
//   - an incident that an operator meets on up to four nodes (incidents.h).
//
// Some plans also have a lone state (lone/lone_state.h), or bare groups (shards/bare/bare_trial.h).
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// Inline, because the labs in the browser are linked without this module.
inline bool has_side_runs(const Plan& plan) {
  return plan.knobs.side_runs > 0 || plan.knobs.lone_entries > 0 || plan.knobs.bare_rounds > 0;
}

class Stage;  // stage/stage.h

// Those of tools/transfer_trial, which this module cannot link. Until they are given, their turns pass without a run.
struct TransferIncidents {
  void (*undo)(Stage&) = nullptr;
  void (*standby)(Stage&) = nullptr;
};
void use_transfer_incidents(const TransferIncidents& incidents);

// Returns what went wrong. `narrate` may be empty. Of the coverage marks that the side runs take, only those stay
// counted that need one (checks/reach.h).
std::optional<std::string> run_sides(const Plan& plan,
                                     const std::function<void(const std::string&)>& narrate);

}  // namespace coterie::trial
