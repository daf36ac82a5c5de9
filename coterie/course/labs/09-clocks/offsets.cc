// See offsets.h.
#include "coterie/course/labs/09-clocks/offsets.h"

#include <algorithm>
#include <vector>

#include "coterie/course/algorithms/clock/marzullo.h"
#include "coterie/course/algorithms/clock/offset.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/09-clocks/asker.h"
#include "coterie/course/labs/09-clocks/wall_time.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::order {

namespace {

constexpr NodeId first{1}, second{2};

}  // namespace

lab::Sample offset_errors_ms(Duration mean_way, Duration detour, uint64_t estimates,
                             uint64_t seed) {
  sim::MessageSimulator<Asker> simulator({seed, {delay_of(mean_way)}});
  lab::add_nodes(simulator, 2, [](NodeId, Now) { return Asker(); });
  sim::Path longer{delay_of(mean_way)};
  longer.delay.least = longer.delay.least + detour;
  simulator.set_path(first, second, longer);
  const Duration truth = simulator.clock(second).monotonic - simulator.clock(first).monotonic;
  clock::OffsetFilter filter(0);
  lab::Sample errors_ms;
  simulator.on_effects([&](NodeId, const Asker::Effects& out) {
    for (const Asker::Answered& answer : out.answers) filter.add(answer.readings);
  });
  for (uint64_t estimate = 0; estimate < estimates; ++estimate) {
    for (size_t question = 0; question < clock::OffsetFilter::kept; ++question) {
      simulator.input(first, Asker::Ask{second});
      lab::run_until_idle(simulator);
    }
    const clock::OffsetEstimate best = *filter.best(simulator.clock(first).monotonic);
    errors_ms.add((best.offset - truth).seconds() * 1000);
  }
  return errors_ms;
}

Liar ask_with_liar(Duration mean_way, Duration wrong, size_t liars, uint64_t times, uint64_t seed) {
  constexpr uint64_t clocks = 4;
  const NodeId wrong_one(1 + clocks);
  sim::MessageSimulator<Asker> simulator({seed, {delay_of(mean_way)}});
  lab::add_nodes(simulator, 1 + clocks, [](NodeId, Now) { return Asker(); });
  Liar liar;
  std::vector<clock::Interval> intervals;
  Duration sum;
  simulator.on_effects([&](NodeId, const Asker::Effects& out) {
    for (const Asker::Answered& answer : out.answers) {
      const clock::OffsetEstimate estimate = *estimate_offset(answer.readings);
      // The clocks here begin anywhere; what counts is how far the answer is from the truth.
      const Duration truth =
          simulator.clock(answer.by).monotonic - simulator.clock(first).monotonic;
      const Duration off = estimate.offset - truth + (answer.by == wrong_one ? wrong : Duration{});
      sum = sum + off;
      intervals.push_back({off - estimate.error, off + estimate.error});
    }
  });
  for (uint64_t time = 0; time < times; ++time) {
    intervals.clear();
    sum = {};
    for (uint64_t id = 2; id <= 1 + clocks; ++id) simulator.input(first, Asker::Ask{NodeId(id)});
    lab::run_until_idle(simulator);
    liar.average_ms.add(sum.seconds() * 1000 / clocks);
    const auto interval = clock::tolerate(intervals, liars);
    liar.interval_missed += interval && interval->contains({}) ? 0 : 1;
  }
  return liar;
}

// Whoever asks the first node hears from it late, and tells it soon; with the last it is the other
// way round. So all estimates are wrong by half the spread, those of the two in opposite
// directions.
Duration worst_agreement(uint64_t nodes, Duration least, Duration spread) {
  const NodeId last(nodes);
  sim::MessageSimulator<Asker> simulator({1, {sim::Delay::constant(least + spread / 2)}});
  lab::add_nodes(simulator, nodes, [](NodeId, Now) { return Asker(); });
  const sim::Path quick{sim::Delay::constant(least)}, slow{sim::Delay::constant(least + spread)};
  for (uint64_t id = 1; id <= nodes; ++id) {
    if (id != 1)
      simulator.set_path(first, NodeId(id), slow), simulator.set_path(NodeId(id), first, quick);
    if (id != 1 && id != nodes)
      simulator.set_path(NodeId(id), last, slow), simulator.set_path(last, NodeId(id), quick);
  }
  std::vector<Duration> sums(nodes + 1);  // of the offsets that a node has learned; its own is 0
  simulator.on_effects([&](NodeId id, const Asker::Effects& out) {
    for (const Asker::Answered& answer : out.answers)
      sums[id.value] = sums[id.value] + estimate_offset(answer.readings)->offset;
  });
  for (uint64_t id = 1; id <= nodes; ++id) {
    for (uint64_t other = 1; other <= nodes; ++other)
      if (other != id) simulator.input(NodeId(id), Asker::Ask{NodeId(other)});
  }
  lab::run_until_idle(simulator);
  std::vector<Instant> set;
  set.reserve(nodes);
  for (uint64_t id = 1; id <= nodes; ++id)
    set.push_back(simulator.clock(NodeId(id)).monotonic + sums[id] / static_cast<int64_t>(nodes));
  const auto [earliest, latest] = std::minmax_element(set.begin(), set.end());
  return *latest - *earliest;
}

}  // namespace coterie::labs::order
