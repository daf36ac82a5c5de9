// See views.h.
#include "coterie/course/labs/08-lost-update/views.h"

#include <algorithm>
#include <cmath>

#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::lost {

namespace {

sim::Delay way_of(Duration trip) { return sim::Delay::exponential(trip / 4, trip / 4); }

void add_hosts(sim::MessageSimulator<Host>& simulator, const Site& site, Duration lasting,
               uint64_t seed) {
  lab::add_nodes(simulator, site.servers + 1, [&](NodeId self, Now now) {
    HostOptions options;
    options.self = self;
    options.views_per_s = site.rate;
    options.lasting = lasting;
    options.way = site.way;
    options.locked = site.locked;
    options.tries_once = site.tries_once;
    options.policy.attempt_timeout = seconds(3600);  // nothing is lost here
    options.seed = seed;
    return Host(options, now);
  });
}

Duration from_seconds(double seconds) { return {static_cast<int64_t>(seconds * 1e9)}; }

}  // namespace

// From one gain to the one before the counter goes back by J = w + e, a round trip and an
// exponential pause, and in the round trip Y views are lost, a Poisson number. So the lost ones are
// the rewards of a renewal process: their variance is that of Y - r J for each gain, with r = E[Y]
// / E[J] (Ross, "Stochastic Processes", section 3.6).
Expected expect_loss(const Site& site, uint64_t gains) {
  const double l = site.views_per_s(), w = site.trip.seconds(), x = site.crowd();
  const double trip_variance = w * w / 8;  // two ways, each with an exponential part of w / 4
  const double r = x / (w + 1 / l);
  const double variance =
      x + l * l * trip_variance + r * r * (1 / (l * l) + trip_variance) - 2 * r * l * trip_variance;
  const double views = static_cast<double>(gains) * (1 + x);
  return {x / (1 + x), std::sqrt(static_cast<double>(gains) * variance) / views, views};
}

double lost_share(const Site& site, uint64_t gains, uint64_t seed) {
  const double gain_s = site.trip.seconds() + 1 / site.views_per_s();  // from one to the next
  const Duration start = from_seconds(20 * gain_s);
  const Duration lasting = from_seconds(gain_s * static_cast<double>(gains));
  sim::MessageSimulator<Host> simulator({seed, {way_of(site.trip)}});
  add_hosts(simulator, site, start + lasting, seed);
  const Host& store = simulator.machine(store_id);
  // Views that were written, but for those that the counter shows.
  const auto lost = [&] {
    return static_cast<double>(store.views()) - static_cast<double>(store.count());
  };
  simulator.run_for(start);
  const double before = lost();
  simulator.run_for(lasting);
  return (lost() - before) / (site.views_per_s() * lasting.seconds());
}

Tally count_views(const Site& site, uint64_t views, int64_t patience, uint64_t seed) {
  const double views_per_s = site.views_per_s();
  const Duration lasting =
      std::max(from_seconds(static_cast<double>(views) / views_per_s), site.trip * 20);
  sim::MessageSimulator<Host> simulator({seed, {way_of(site.trip)}});
  add_hosts(simulator, site, lasting, seed);
  Tally tally;
  simulator.on_effects([&](NodeId, const Host::Effects& out) {
    for (const Host::Done& done : out.done) tally.commands += static_cast<uint64_t>(done.commands);
  });
  simulator.run_for(lasting + site.trip * patience);
  for (uint64_t id = 2; id <= site.servers + 1; ++id)
    tally.views += simulator.machine(NodeId(id)).views();
  tally.counted = static_cast<uint64_t>(simulator.machine(store_id).count());
  return tally;
}

uint64_t count_at_once(uint64_t servers, Way way, bool in_turn) {
  sim::MessageSimulator<Host> simulator({1, {sim::Delay::constant(milliseconds(1))}});
  add_hosts(simulator, {servers, 0, milliseconds(1), way}, {}, 1);
  for (uint64_t id = 2; id <= servers + 1; ++id) {
    simulator.input(NodeId(id), Host::View{way});
    if (in_turn) lab::run_until_idle(simulator);
  }
  lab::run_until_idle(simulator);
  return static_cast<uint64_t>(simulator.machine(store_id).count());
}

}  // namespace coterie::labs::lost
