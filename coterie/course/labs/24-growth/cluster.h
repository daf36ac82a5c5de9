// Three experiments on a cluster of small machines: how much it gets done, how many machines its
// processes need, and how quickly it grows. Scheduler and autoscaler are course/algorithms/orchestrate's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/orchestrate/scheduler.h"

namespace coterie::labs::growing {

// Each machine works on one request after the other: first alone, then at a database that serves
// one at a time. Both times are exponential; these are their means.
struct Work {
  double own = 0, shared = 0;
  bool queues = true;  // else the database serves all at once
};
// The mean time from one finished request to the next, over a hundred of them.
double time_per_request(const Work& work, size_t machines, Random& random);

// Cores and gigabytes. The course gives no disk for its small machine: that is an example.
inline constexpr orchestrate::Resources small_machine{8, 64, 4096};
inline constexpr orchestrate::Resources largest_machine{192, 24'576, 102'400};
inline constexpr size_t shards = 24, copies_of_shard = 3;

struct Deployment {
  orchestrate::Resources needed, declared;  // by each copy of a shard
  bool apart = true;
};
struct Placement {
  uint64_t machines = 0;
  uint64_t overloaded = 0;  // their processes need more than they have
  // When the first machine dies:
  uint64_t shards_lost = 0;  // with all their copies
  uint64_t restarted = 0;    // processes, on other machines
};
Placement place(const Deployment& deployment);  // REQUIRES: a copy fits on a small machine

inline constexpr uint32_t replicas_before = 10;
inline constexpr Duration scaling_interval = seconds(15);

// Replicas run at their target utilization; at time 0 the load is multiplied.
struct Surge {
  double target = 0, factor = 0;
  Duration startup;
  bool counts_starting = false;  // as if they were as busy as the ready ones

  double load() const { return replicas_before * target * factor; }  // in fully busy replicas
};
struct Response {
  struct Step {
    Duration at;
    uint32_t ready = 0;
  };
  std::vector<Step> steps;  // until no more are started
  Duration overloaded_for;
};
Response respond(const Surge& surge, Random& random);

}  // namespace coterie::labs::growing
