// Runs the cluster's jobs while this node holds them (docs/decisions/0132-jobs.md). A node without such
// settings only removes the record of a job that it has had.
#pragma once

#include <optional>
#include <string>

#include "coterie/server/host/node.h"
#include "coterie/server/jobs/job_duty.h"
#include "coterie/server/jobs/job_process.h"

namespace coterie::jobs {

class NodeJobs {
 public:
  // All outlive it, and the world has no turn after its end. `folder`: the open data directory.
  NodeJobs(world::NetWorld& world, node::Node& node, const JobOptions& options, int folder);
  ~NodeJobs() { world_.cancel(timer_); }
  NodeJobs(const NodeJobs&) = delete;
  NodeJobs& operator=(const NodeJobs&) = delete;

  bool is_job(pid_t process) const;
  void leave();  // the node is about to stop, so another may take the jobs at once

 private:
  struct Job {
    const state::JobKind& kind;
    const JobCommand& command;
    JobDuty duty;
    JobProcess process;
    std::optional<std::string> health = {};
  };

  Job job_of(const state::JobKind& kind, const JobCommand& command);
  void tick();
  void follow_process(Job& job);
  void follow_record(Job& job, const state::ClusterSettings& settings);
  void verify_if_due();

  world::NetWorld& world_;
  node::Node& node_;
  const JobOptions& options_;
  const int folder_;
  Job backup_, standby_;
  JobProcess verification_;
  std::string verification_failure_;
  Instant verify_at_{INT64_MIN};  // the earliest
  world::TimerId timer_ = 0;
};

}  // namespace coterie::jobs
