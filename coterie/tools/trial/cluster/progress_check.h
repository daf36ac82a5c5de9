// The last part of a trial whose plan has the knob `round-trip-ms`. The healed cluster gets distant and
// perhaps thin links. Clients at all nodes share a few keys, one writes a large value, some wait for
// empty queues, and one takes a continuous backup. No fault is active, so:
//
//   no group holds an election, and no client gets an error
//   no client starves: each has its answer within a number of round trips, and the large value's time
//   timeouts fire on time, within the same bound
//   the backup advances
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/tools/trial/cluster/group_replicas.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

class ProgressCheck {
 public:
  // Runs the trial until the condition holds; false when the time is over or the trial has failed.
  using RunUntil = std::function<bool(const std::function<bool()>&, Duration)>;

  // All three outlive it.
  ProgressCheck(sim::Simulation& simulation, const Plan& plan, const GroupReplicas& groups);

  // What did not hold, if anything. Clients use the nodes `serving`.
  // REQUIRES: the cluster is at rest, and no fault lasts
  std::optional<std::string> check(const std::vector<NodeId>& serving, RunUntil run_until);

 private:
  using Words = std::vector<std::string>;
  using Then = std::function<void(const resp::Value& last_reply)>;

  void set_links(const sim::LinkOptions& options);
  std::map<GroupId, Term> terms() const;
  bool run_for(Duration time);
  bool all_are_answered();
  Duration patience() const;

  SimClient& new_client();
  // `waits`: what the request may take beyond patience().
  void ask(SimClient& client, const std::vector<Words>& pipeline, Then then, Duration waits = {});
  void repeat(std::function<void()> next);
  void contend(SimClient& client);
  void wait_for_nothing(SimClient& client);
  void write_large_value();
  void back_up(SimClient& client, Words request);
  void broken(std::string reason);

  sim::Simulation& simulation_;
  const Plan& plan_;
  const GroupReplicas& groups_;
  Random random_;
  RunUntil run_until_;
  std::vector<NodeId> serving_;
  std::vector<std::unique_ptr<SimClient>> clients_;
  Instant end_;  // no client begins anything after it
  uint64_t under_way_ = 0;
  uint64_t backed_up_ = 0;  // the sum of the indexes that the backup has reached
  Instant backed_up_at_;
  std::optional<std::string> broken_;
};

}  // namespace coterie::trial
