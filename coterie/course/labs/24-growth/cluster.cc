// See cluster.h.
#include "coterie/course/labs/24-growth/cluster.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <queue>

#include "coterie/course/algorithms/orchestrate/autoscaler.h"

namespace coterie::labs::growing {

double time_per_request(const Work& work, size_t machines, Random& random) {
  std::priority_queue<double, std::vector<double>, std::greater<>> arrivals;  // at the database
  for (size_t i = 0; i < machines; ++i) arrivals.push(random.exponential(work.own));
  double finished = 0;
  const auto serve = [&](size_t requests) {
    for (size_t i = 0; i < requests; ++i) {
      const double begins = work.queues ? std::max(finished, arrivals.top()) : arrivals.top();
      finished = begins + random.exponential(work.shared);
      arrivals.pop();
      arrivals.push(finished + random.exponential(work.own));
    }
    return finished;
  };
  const double warm = serve(8 * machines);  // the queue begins empty
  return (serve(100) - warm) / 100;
}

Placement place(const Deployment& deployment) {
  using orchestrate::Scheduler;
  Scheduler scheduler(Scheduler::Policy::pack);
  for (uint64_t i = 1; i <= shards * copies_of_shard + 1; ++i)
    scheduler.add_machine(NodeId(i), small_machine);
  for (size_t i = 0; i < shards; ++i)
    scheduler.add_service({deployment.declared, copies_of_shard, deployment.apart});

  constexpr NodeId dying(1);
  Placement placement;
  std::map<NodeId, orchestrate::Resources> used;
  std::map<orchestrate::ServiceId, size_t> copies_lost;
  for (const orchestrate::Action& start : scheduler.reconcile()) {
    used[start.machine] = used[start.machine] + deployment.needed;
    if (start.machine == dying && ++copies_lost[start.service] == copies_of_shard)
      placement.shards_lost += 1;
  }
  placement.machines = used.size();
  for (const auto& [machine, sum] : used) placement.overloaded += sum.within(small_machine) ? 0 : 1;
  scheduler.remove_machine(dying);
  placement.restarted = scheduler.reconcile().size();
  return placement;
}

Response respond(const Surge& surge, Random& random) {
  orchestrate::Autoscaler scaler({.target = surge.target});
  Response response{{{{}, replicas_before}}, {}};
  std::deque<Response::Step> starting;
  uint32_t ready = replicas_before, present = replicas_before;
  for (Duration now{random.between(0, scaling_interval.ns)};; now = now + scaling_interval) {
    for (; !starting.empty() && starting.front().at <= now; starting.pop_front()) {
      if (ready + 1e-9 < surge.load()) response.overloaded_for = starting.front().at;
      ready = starting.front().ready;
      response.steps.push_back(starting.front());
    }
    const uint32_t counted = surge.counts_starting ? present : ready;
    const uint32_t wanted = scaler.decide(
        {counted, present - counted, std::min(1.0, surge.load() / ready)}, Instant{} + now);
    if (wanted > present) starting.push_back({now + surge.startup, present = wanted});
    if (starting.empty()) return response;
  }
}

}  // namespace coterie::labs::growing
