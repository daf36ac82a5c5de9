// One node's part in one job (state/data/jobs.h): when it claims the job, runs it, and gives it up. It does
// no I/O. It is called at intervals, and repeats a change of the record until the state shows it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/time.h"
#include "coterie/server/state/data/jobs.h"

namespace coterie::jobs {

struct Sight {
  state::JobRecord record;  // as this node has applied it
  bool is_leader = false;
  bool record_node_answers = false, record_node_is_member = false;
};

struct Change {
  std::string_view how;  // one of state::job_change
  NodeId node;
  std::string problem = {};
};

class JobDuty {
 public:
  // `is_configured`: this node's settings describe the job.
  JobDuty(NodeId self, bool is_configured) : self_(self), is_configured_(is_configured) {}

  // What to write to the log. REQUIRES: the node is ready, so that its record is recent
  std::optional<Change> tick(const Sight& sight, Instant now);
  bool should_run() const { return should_run_; }

  void report(std::string problem) { problem_ = std::move(problem); }  // empty: it works
  // The program has ended by itself. This node leaves the job to the others, longer after each failure.
  void fail(std::string problem, Instant now);
  void leave();  // for good, because the node stops

 private:
  std::optional<Change> wanted(const Sight& sight, Instant now);

  const NodeId self_;
  const bool is_configured_;
  bool should_run_ = false;
  std::optional<std::string> problem_;  // none: the program has not reported yet
  Duration rest_ = {};
  Instant rest_until_{INT64_MIN}, write_at_{INT64_MIN};
  Instant vacant_since_ = Instant::never();
};

}  // namespace coterie::jobs
