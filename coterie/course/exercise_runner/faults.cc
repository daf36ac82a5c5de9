// See faults.h.
#include "coterie/course/exercise_runner/faults.h"

namespace coterie::exercise {

namespace {

constexpr Duration fault_time = seconds(4);

Duration some_milliseconds(Random& random, int64_t least, int64_t most) {
  return milliseconds(random.between(least, most));
}

NodeId some_node(const Cluster& cluster, Random& random) {
  return cluster.nodes()[random.below(cluster.nodes().size())];
}

sim::Path faulty_path(const Faults& faults) {
  sim::Path path = Cluster::healthy_path();
  if (faults.contains(FaultKind::loss)) path.loss = 0.15;
  if (faults.contains(FaultKind::duplicates)) path.duplicate = 0.15;
  if (faults.contains(FaultKind::delays))
    path.delay = sim::Delay::pareto(milliseconds(4), 1.0, milliseconds(300));
  return path;
}

// Two sides, as bits. A quarter of the partitions block one direction only.
void plan_partitions(Cluster& cluster, Random random) {
  for (Duration at = some_milliseconds(random, 200, 600); at < fault_time;) {
    const int64_t side = random.between(1, (int64_t{1} << cluster.nodes().size()) - 2);
    const bool one_way = random.chance(0.25);
    cluster.after(at, [&cluster, side, one_way] {
      const auto inside = [&](NodeId node) { return (side >> (node.value - 1) & 1) != 0; };
      for (const NodeId from : cluster.nodes()) {
        for (const NodeId to : cluster.nodes()) {
          if (inside(from) != inside(to) && (inside(from) || !one_way)) cluster.block(from, to);
        }
      }
    });
    at = std::min(at + some_milliseconds(random, 400, 1'000), fault_time);
    cluster.after(at, [&cluster] { cluster.heal(); });
    at = at + some_milliseconds(random, 300, 700);
  }
}

// One node before a store, one after a store, and at last all at once: what was only in memory is
// gone then, however many nodes had it.
void plan_crashes(Cluster& cluster, Random random) {
  Duration at = some_milliseconds(random, 200, 500);
  for (const auto point : {Cluster::CrashPoint::before_store, Cluster::CrashPoint::after_store}) {
    const NodeId node = some_node(cluster, random);
    cluster.after(at, [&cluster, node, point] { cluster.crash_at(node, point); });
    at = at + seconds(1);
    cluster.after(at, [&cluster, node] { cluster.crash_at(node, Cluster::CrashPoint::none); });
    at = at + some_milliseconds(random, 200, 400);
  }
  for (const NodeId node : cluster.nodes())
    cluster.after(at, [&cluster, node] { cluster.crash(node); });
  // As a supervisor would, so soon that a lease or an election outlasts the crash.
  for (at = {}; at < fault_time; at = at + some_milliseconds(random, 100, 250)) {
    for (const NodeId node : cluster.nodes())
      cluster.after(at, [&cluster, node] { cluster.restart(node); });
  }
}

void plan_clock_steps(Cluster& cluster, Random random) {
  for (Duration at = milliseconds(100); at < fault_time;
       at = at + some_milliseconds(random, 200, 700)) {
    const NodeId node = some_node(cluster, random);
    const Duration by = some_milliseconds(random, -2'000, 2'000);
    cluster.after(at, [&cluster, node, by] { cluster.step_clock(node, by); });
  }
}

}  // namespace

void run_with_faults(Cluster& cluster, const Faults& faults, uint64_t seed) {
  const auto stream = [&](std::string_view name) { return Random(hash_of(name, seed)); };
  if (faults.contains(FaultKind::partitions)) plan_partitions(cluster, stream("partitions"));
  if (faults.contains(FaultKind::crashes)) plan_crashes(cluster, stream("crashes"));
  if (faults.contains(FaultKind::clocks)) plan_clock_steps(cluster, stream("clocks"));
  cluster.set_path(faulty_path(faults));
  cluster.run_for(fault_time);
  cluster.set_path(Cluster::healthy_path());
}

void cut_off(Cluster& cluster, NodeId node) {
  for (const NodeId other : cluster.nodes()) {
    if (other == node) continue;
    cluster.block(node, other);
    cluster.block(other, node);
  }
}

}  // namespace coterie::exercise
