// Long work and followers that catch up, in a trial whose plan has the knobs for them. While faults
// strike, some entries take long to apply, and the trial's usual checks hold as ever. When the
// cluster is whole again, these promises are checked:
//
//   busy       an entry that takes seconds, on each node another time, costs no election, no session
//              and no error
//   stuck      a leader that is blocked is replaced at once, one in an endless loop after the limit
//   catch-up   a follower behind a narrow link catches up under more load than the link carries,
//              within the leader's bound on memory; one whose disk hangs does not stop the writers
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// The longest that an entry takes while faults strike.
inline constexpr Duration slow_entry_max = milliseconds(800);

class LongWorkChecks {
 public:
  // Runs the trial until the condition holds; false when the time is over or the trial has failed.
  using RunUntil = std::function<bool(const std::function<bool()>&, Duration)>;

  // Both outlive it.
  LongWorkChecks(sim::Simulation& simulation, const Plan& plan);

  // For each start of a node.
  node::NodeOptions prepare(node::NodeOptions options);
  void let_entries_be_slow(bool slow) { slow_entries_ = slow; }
  // Says which promise was broken, if any. REQUIRES: all nodes run, and no fault lasts
  std::optional<std::string> check(RunUntil run_until);

 private:
  void after_apply(NodeId node, const Entry& entry);
  bool settle();
  bool check_busy();
  bool check_stuck(sim::SimNode::Work kind, Duration replaced_within);
  bool check_catch_up();
  bool write_under_load(uint64_t bytes, Duration within, const std::string& situation);
  void keep_asking(NodeId node, std::vector<std::string> words, Duration pause);
  bool stop_asking();
  void ask(SimClient& client, std::vector<std::string> words, std::function<void()> then);
  SimClient& new_client(NodeId node);
  const node::Replica& replica(NodeId node) const;
  NodeId leader() const;  // that has committed in the newest term; 0: none
  uint64_t log_bound_bytes() const;
  bool run_for(Duration time);
  bool broken(std::string reason);

  sim::Simulation& simulation_;
  const Plan& plan_;
  Random random_;
  RunUntil run_until_;
  std::vector<NodeId> nodes_;
  bool slow_entries_ = false;
  std::map<NodeId, Instant> next_slow_at_;
  std::map<NodeId, Duration> long_entry_takes_;  // on the nodes that have not applied it yet
  std::vector<std::unique_ptr<SimClient>> clients_;
  uint64_t round_ = 0;  // of keep_asking(): clients of an earlier one stop
  uint64_t under_way_ = 0;
  uint64_t answered_ = 0;
  std::optional<std::string> broken_;
};

}  // namespace coterie::trial
