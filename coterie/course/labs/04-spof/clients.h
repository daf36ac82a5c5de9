// Clients of a Raft service whose leader crashes: how many are answered, and a picture of it.
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/labs/04-spof/outage.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::failover {

// The course's schedule: so many requests, and the leader fails half way. It says nothing of time;
// here one comes each millisecond. Nobody asks twice.
struct Schedule {
  uint64_t answered = 0;
  uint64_t refused = 0;  // nobody led
  // Taken by the leader that failed before it could answer. Some of them are in the log of the next
  // one, and are carried out.
  uint64_t done_unheard = 0, lost_unheard = 0;
};
Schedule serve_schedule(const RaftServiceOptions& options, uint64_t requests);

// One crash as a space-time diagram, with a few clients that ask again until they are answered.
struct Told {
  Outage outage;
  Instant died;      // on the picture's axis
  NodeId candidate;  // who noticed first
  picture::Run run;
};
Told tell_outage(const RaftServiceOptions& options);

}  // namespace coterie::labs::failover
