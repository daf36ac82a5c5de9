// A trial is one simulated run of a whole cluster: real nodes in the simulator, simulated clients,
// the faults of a plan; the Raft invariants are checked after every event. At the end
//
//   liveness   a majority is healed while everything else stays broken for good: every client must
//              have its answer, and get new ones, within a bound of virtual time;
//   one state  all is healed: every replica must come to the same state;
//   history    coterie/tools/checker checks what the clients saw.
//
// All the while an oracle (oracle.h) compares replicas and replies with a reference model. The
// cluster may have any number of groups; shards/sharding.h has what a plan with shards adds.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/tools/checker/history.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/checks/judged_state.h"
#include "coterie/tools/trial/fault_injector.h"
#include "coterie/tools/trial/plan/plan.h"
#include "coterie/tools/trial/situations.h"

namespace coterie::trial {

// What a run can fail for. Two failures with the same kind are the same to the shrinker.
enum class Failure : uint8_t {
  none,
  not_bootstrapped,  // no cluster within the patience
  stopped,           // a node stopped by itself, and no fault explains it
  invariant,         // of Raft, or a promise (promises.h)
  not_live,          // a client waits, or a node does not come back
  differ,            // two replicas hold different states at one index
  surprise,          // a reply that no store of this kind should give
  judged,            // the history is violated, or the oracle finds a wrong reply or wrong data
  bound_met,         // a checker met a bound before it knew
};
inline constexpr size_t failures = static_cast<size_t>(Failure::bound_met) + 1;
std::string_view failure_word(Failure failure);  // "not-live"

struct TrialReport {
  Failure failure = Failure::none;
  bool promise = false;            // of Failure::invariant: it was a promise
  std::string reason;              // of a failure: one line
  std::vector<size_t> operations;  // of a violated history: those that show it
  std::string key;                 // and the key they are on
  std::string faults;              // which kinds were planned
  uint64_t injected = 0;           // faults that found something to strike
  std::map<FaultKind, InjectionCount> by_kind;
  uint64_t events = 0;
  uint64_t digest = 0;  // of all events: the same plan gives the same
  uint64_t acknowledged = 0, unknown = 0, refused = 0;
  CommandCounts commands;    // executed in the log, or read
  uint64_t key_changes = 0;  // that a node has carried through
  uint64_t leaders = 0;      // terms in which somebody led
  Duration virtual_time;
  bool vacuous = false;  // too little happened for the verdict to mean anything
  checker::History history;
  std::vector<NodeId> nodes;    // of each operation: where its last command went
  uint64_t member_changes = 0;  // that were acknowledged

  bool passed() const { return failure == Failure::none; }
};

struct TrialOptions {
  Duration patience = seconds(60);   // for everything to be answered after a majority was healed
  Decisions* decisions = nullptr;    // what is decided is put down there
  Situations* situations = nullptr;  // and there what the run comes to
  // Called with each line of the nodes' logs, if there.
  std::function<void(const std::string&)> narrate;
  // Called when the nodes are there, before the first event.
  std::function<void(sim::Simulation&)> watch;
  // May change the source of a recipe's library before it is loaded, to plant a bug.
  std::function<void(std::string&)> edit_recipe;
  // Called when the run is over and checked, while the simulation is still there.
  std::function<void(const TrialReport&)> ended;
};

TrialReport run_trial(const Plan& plan, const TrialOptions& options = {});

}  // namespace coterie::trial
