// See group.h.
#include "coterie/course/labs/10-failure-detectors/group.h"

#include <algorithm>
#include <cmath>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/detect/group/swim_group.h"
#include "coterie/course/algorithms/detect/heartbeater.h"
#include "coterie/course/lab_runner/simulation.h"

namespace coterie::labs {

namespace {

constexpr Duration period = seconds(1);
constexpr NodeId watcher{1};  // it stays alive

detect::SwimOptions options_of(const Group& group, uint64_t seed) {
  detect::SwimOptions options;
  options.period = period;
  options.helpers = group.helpers;
  options.in_turn = false;
  options.objection = 1e6;  // periods: nobody is removed, so that all members stay alike
  options.seed = seed;
  return options;
}

sim::Path path_of(const Group& group) {
  return {sim::Delay::constant(milliseconds(20)), group.loss};
}

}  // namespace

lab::Sample periods_to_detection(const Group& group, bool one_watcher, uint64_t crashes,
                                 uint64_t seed) {
  detect::SwimGroup swim(group.members, options_of(group, seed), path_of(group));
  Random random(mix_seed(seed, 1));
  NodeId dead;
  Instant crashed, probed;
  swim.simulator.on_event([&](const sim::TraceEvent& event, const detect::SwimMessage* message) {
    if (event.kind != sim::TraceEvent::Kind::sent || event.peer != dead) return;
    if (one_watcher && event.node != watcher) return;
    // Helpers ping for somebody else.
    if (message->kind == detect::SwimMessage::Kind::ping && !message->party) probed = event.when;
  });
  lab::Sample periods;
  for (uint64_t crash = 0; crash < crashes; ++crash) {
    swim.simulator.run_for(Duration{random.between(0, period.ns)});
    do dead = NodeId(1 + random.below(group.members));
    while (one_watcher && dead == watcher);
    crashed = swim.simulator.now();
    probed = Instant::never();
    swim.simulator.crash(dead);
    swim.simulator.run_until([&] { return probed != Instant::never(); }, period * 1'000);
    const int64_t before = (probed - crashed).ns / period.ns;
    periods.add(static_cast<double>(1 + before));
    swim.simulator.restart(dead);
    dead = {};
  }
  return periods;
}

Probing probe(const Group& group, uint64_t periods, uint64_t seed) {
  detect::SwimGroup swim(group.members, options_of(group, seed), path_of(group));
  swim.simulator.run_for(period);
  const uint64_t before = swim.simulator.sent();
  swim.simulator.run_for(period * static_cast<int64_t>(periods));
  const detect::SwimCounters counters = swim.counters();
  const double probes = static_cast<double>(group.members) * static_cast<double>(periods);
  return {{counters.unanswered, counters.probes},
          static_cast<double>(swim.simulator.sent() - before) / probes,
          probes};
}

// A message and its answer; of both the sender pays only if what they answer has arrived. Without
// an answer each helper is asked, asks, is answered, and answers: as far as messages arrive.
lab::Moments expected_cost(const Group& group) {
  const double q = 1 - group.loss, p = group.loss;
  const double helpers = std::min<double>(group.helpers, static_cast<double>(group.members) - 2);
  const double one = 1 + q + q * q + q * q * q;
  const double one_squared = p + 4 * q * p + 9 * q * q * p + 16 * q * q * q;
  const double all = helpers * one;
  const double all_squared = helpers * (one_squared - one * one) + all * all;
  // The ping is lost; its answer is; neither.
  const double mean = p * (1 + all) + q * p * (2 + all) + q * q * 2;
  const double squared =
      p * (1 + 2 * all + all_squared) + q * p * (4 + 4 * all + all_squared) + q * q * 4;
  return {mean, squared - mean * mean};
}

double heartbeats_of_member(size_t members, uint64_t intervals) {
  sim::MessageSimulator<detect::Heartbeater> simulator({});
  lab::add_nodes(simulator, members, [members](NodeId self, Now now) {
    return detect::Heartbeater({.peers = lab::node_ids(members, self)}, now);
  });
  // The first beat is at the start.
  simulator.run_for(seconds(1) * static_cast<int64_t>(intervals) - nanoseconds(1));
  return static_cast<double>(simulator.sent()) /
         (static_cast<double>(members) * static_cast<double>(intervals));
}

}  // namespace coterie::labs
