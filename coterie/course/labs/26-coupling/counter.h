// Workers take turns at one counter, in virtual time. Each is away for a while, queues, and then
// has the counter to itself; both times are exponential. The designs differ in those times, and in
// whose process must live for a turn to end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/raft_service.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::coupled {

struct Design {
  size_t workers = 1;
  double away_s = 0;    // the mean time of a worker's own work, and of its messages
  double turn_s = 0;    // the mean time for which an increment occupies the counter
  bool server = false;  // one more process keeps the counter
  bool lock = false;    // a turn ends when its worker releases a lock
  bool robust = false;  // or when the system sees that the worker is dead
};

struct Trial {
  double per_second = 0;  // increments, before the crash
  bool stopped = false;   // after it, for good
};

// Runs until the load is steady, and then kills one of the processes, drawn at random.
// REQUIRES: for `stopped`, two workers
Trial crash_one(const Design& design, Random& random);

// A crash of the worker that holds the lock. REQUIRES: design.lock
picture::Run lock_diagram(const Design& design, uint64_t seed);

// The counter on three Raft replicas.
struct Replicated {
  lab::RaftServiceOptions service;
  bool one_down = false;  // a follower has died long ago
};

// From the crash of `victim` (0: none) until the next increment is committed; nothing: it never is.
std::optional<Duration> next_commit(const Replicated& replicated, NodeId victim);

picture::Run leader_diagram(const Replicated& replicated);  // a crash of the leader

}  // namespace coterie::labs::coupled
