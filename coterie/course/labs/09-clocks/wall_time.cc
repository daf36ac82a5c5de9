// See wall_time.h.
#include "coterie/course/labs/09-clocks/wall_time.h"

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/09-clocks/asker.h"
#include "coterie/server/log_time/log_time.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::order {

namespace {

constexpr NodeId first{1}, second{2};

}  // namespace

sim::Delay delay_of(Duration mean) { return sim::Delay::exponential(mean / 2, mean / 2); }

lab::Share early_arrivals(Duration mean_way, Duration skew, uint64_t messages, uint64_t seed) {
  sim::MessageSimulator<Asker> simulator({seed, {delay_of(mean_way)}});
  lab::add_nodes(simulator, 2, [](NodeId, Now) { return Asker(); });
  // What the wall clocks show, to the nanosecond: the second is behind.
  const auto shown = [&](NodeId node) {
    return node == second ? simulator.now() - skew : simulator.now();
  };
  lab::Share early;
  Instant sent;
  simulator.on_event([&](const sim::TraceEvent& event, const Asker::Message*) {
    if (event.kind == sim::TraceEvent::Kind::sent) sent = shown(event.node);
    if (event.kind == sim::TraceEvent::Kind::delivered && event.node == second)
      early.add(shown(event.node) < sent);
  });
  for (uint64_t message = 0; message < messages; ++message) {
    simulator.input(first, Asker::Ask{second});
    lab::run_until_idle(simulator);
  }
  return early;
}

// A message is early if it takes less than the skew s. Half of the mean d is distance: the rest is
// more than s - d/2 with probability e^(-(s - d/2) / (d/2)).
double expected_early(Duration mean_way, Duration skew) {
  const double d = mean_way.seconds(), s = skew.seconds();
  return 2 * s <= d ? 0 : 1 - portable_exp(1 - 2 * s / d);
}

Timeouts set_back(Duration timeout, Duration step) {
  sim::MessageSimulator<Asker> simulator({});
  simulator.add(first, [](NodeId, Now) { return Asker(); });
  clock::LogTime log(first);
  log.lead(0, 1, simulator.clock(first));
  const int64_t wall_due_ms = simulator.clock(first).wall.ms + timeout.ms();
  const int64_t log_due_ms = log.stamp_ms(simulator.clock(first)) + timeout.ms();
  simulator.after(timeout / 2, [&] { simulator.step_wall_clock(first, Duration{} - step); });
  Timeouts took;
  while (took.by_wall == Duration{} || took.by_log == Duration{}) {
    simulator.run_for(milliseconds(1));
    const Now now = simulator.clock(first);
    const Duration passed = simulator.now() - Instant{};
    if (took.by_wall == Duration{} && now.wall.ms >= wall_due_ms) took.by_wall = passed;
    if (took.by_log == Duration{} && log.stamp_ms(now) >= log_due_ms) took.by_log = passed;
  }
  return took;
}

}  // namespace coterie::labs::order
