// See pool.h.
#include "coterie/course/labs/25-parallel-sum/pool.h"

#include <algorithm>
#include <deque>
#include <utility>

#include <fmt/format.h>

#include "coterie/course/lab_runner/simulation.h"

namespace coterie::labs::summing {

Schedule schedule(const Pool& pool, Random& random) {
  struct Waiting {
    size_t process = 0;
    Instant since;
    int slices_left = slices_per_part;
  };
  const auto processes = static_cast<int64_t>(pool.processes);
  std::deque<Waiting> queue;
  for (size_t process = 0; process < pool.processes; ++process) {
    queue.push_back({process, Instant{} + pool.start * processes});
    std::swap(queue.back(), queue[static_cast<size_t>(random.below(queue.size()))]);
  }
  std::vector<Instant> core_free(pool.cores);
  Instant lock_free;
  Schedule result;
  for (; !queue.empty(); queue.pop_front()) {
    const Waiting next = queue.front();
    Instant& core = *std::min_element(core_free.begin(), core_free.end());
    const Instant begins = std::max({core, next.since, lock_free});
    core = begins + pool.work / (processes * slices_per_part);
    if (pool.one_lock) lock_free = core;
    result.slices.push_back({next.process, begins, core});
    if (next.slices_left > 1) {
      queue.push_back({next.process, core, next.slices_left - 1});
    } else {
      result.arrivals.push_back(next.process);
    }
  }
  return result;
}

picture::Run diagram(const Pool& pool, const Schedule& schedule) {
  using Role = picture::Standing::Role;
  constexpr uint32_t parent = 1;
  const int64_t started_ns = pool.start.ns * static_cast<int64_t>(pool.processes);
  picture::Run run;
  run.title = fmt::format("{} processes on {} core{}: a bar is time on a core", pool.processes,
                          pool.cores, pool.cores == 1 ? "" : "s");
  run.nodes = {{parent, "parent"}};
  run.standings = {{parent, {0, started_ns}, Role::other, 2, 0, "starts the pool"}};
  const auto add_message = [&](uint32_t from, uint32_t to, int64_t at_ns, const char* kind) {
    lab::add_message(run, from, to, {at_ns, at_ns}, kind, kind);
  };
  for (uint32_t process = 0; process < pool.processes; ++process) {
    const uint32_t lane = parent + 1 + process;
    run.nodes.push_back({lane, fmt::format("part {}", process + 1)});
    add_message(parent, lane, pool.start.ns * (process + 1), "start");
    for (const Slice& slice : schedule.slices) {
      if (slice.process != process) continue;
      picture::Standing& last = run.standings.back();
      if (last.node == lane && last.span.end_ns == slice.begins.ns) {
        last.span.end_ns = slice.ends.ns;
      } else {
        run.standings.push_back(
            {lane, {slice.begins.ns, slice.ends.ns}, Role::other, 1, 0, "adds"});
      }
    }
    add_message(lane, parent, run.standings.back().span.end_ns, "sum");
  }
  run.span.end_ns = schedule.slices.back().ends.ns / 10 * 11;
  return run;
}

}  // namespace coterie::labs::summing
