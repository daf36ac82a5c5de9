// How long an outage should last, by theory, when a Raft service (coterie/course/lab_runner/raft_service.h) loses
// its leader: each follower waits for one to two timeouts, and the first whose time is over is
// elected.
#pragma once

#include "coterie/course/lab_runner/raft_service.h"

namespace coterie::labs::failover {

using lab::observe_outage;
using lab::Outage;
using lab::RaftService;
using lab::RaftServiceOptions;

// The means, when the first election succeeds.
struct ExpectedOutage {
  double noticed_s = 0, elected_s = 0;
  double lasted_s() const { return noticed_s + elected_s; }
};
ExpectedOutage expect_outage(const RaftServiceOptions& options);
// Of an outage, the mean time within the first `until_s` after the crash, when requests came every
// `between_s`: then the last message of the leader is no older than that.
double expect_missed_s(const RaftServiceOptions& options, double between_s, double until_s);

}  // namespace coterie::labs::failover
