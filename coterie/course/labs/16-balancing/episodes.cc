// See episodes.h.
#include "coterie/course/labs/16-balancing/episodes.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <string>

#include <fmt/format.h>

#include "coterie/client/balance/health_checker.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::fleet {

namespace {

using balance::HealthChecker;

// The servers, and after them the balancer.
void add_checkers(sim::MessageSimulator<HealthChecker>& simulator, uint32_t servers, bool probing) {
  balance::HealthOptions health{
      .interval = probe_interval, .timeout = probe_timeout, .fall = failed_probes};
  for (uint64_t i = 1; i <= servers; ++i) {
    simulator.add(NodeId(i), [](NodeId, Now now) { return HealthChecker({}, now); });
    if (probing) health.servers.emplace_back(i);
  }
  simulator.add(NodeId(servers + 1),
                [health](NodeId, Now now) { return HealthChecker(health, now); });
}

}  // namespace

Downtime observe_downtime(Options options, bool health_checks, uint64_t seed) {
  constexpr NodeId failing(1);
  constexpr Duration bin = milliseconds(250);
  options.slowdown = 1;
  Fleet fleet(options, seed);
  sim::MessageSimulator<HealthChecker> simulator({.seed = seed});
  add_checkers(simulator, options.servers, health_checks);
  bool healthy = true;
  Instant warm_at;
  simulator.on_effects([&](NodeId, const HealthChecker::Effects& out) {
    for (const balance::HealthChange& change : out.changes) {
      fleet.pool().set_healthy(change.server, change.healthy, simulator.now());
      healthy = change.healthy;
      if (healthy) warm_at = simulator.now() + slow_start;
    }
  });
  simulator.after(down_at, [&] { simulator.crash(failing); });
  simulator.after(up_at, [&] { simulator.restart(failing); });

  Downtime seen;
  std::map<NodeId, uint64_t> to_others;
  std::vector<lab::Share> bins(episode_length.ns / bin.ns);
  const Duration gap{std::llround(1e6 * mean_gap_ms(options))};
  for (Instant now; now.ns < episode_length.ns; now = now + gap) {
    simulator.run_to(now);
    const bool down = !simulator.running(failing);
    fleet.set_down(failing, down);
    const NodeId server = fleet.request(now).server;
    const bool chosen = server == failing;
    bins[now.ns / bin.ns].add(chosen);
    if (down && chosen) seen.chosen_for = {now.ns - down_at.ns};
    if (down && healthy) seen.unnoticed.add(chosen);
    if (down && healthy && !chosen)
      seen.most_to_another = std::max(seen.most_to_another, ++to_others[server]);
    if (now < warm_at) seen.starting.add(chosen);
  }
  seen.percent.reserve(bins.size());
  for (uint32_t i = 0; i < bins.size(); ++i)
    seen.percent.push_back({i * bin.seconds(), 100 * bins[i].share()});
  return seen;
}

picture::Run draw_requests(Options options, uint64_t seed) {
  constexpr uint32_t requests = 13, balancer = 1;  // the lane of server i is i + 1
  options.servers = 3;
  options.load = 0.8;
  options.equal_work = true;
  Fleet fleet(options, seed);
  picture::RunRecorder story(4);
  uint64_t lane = 0;
  for (const char* name : {"balancer", "slow", "fast 1", "fast 2"})
    story.name(NodeId(++lane), name);
  const auto draw = [&](uint64_t from, uint64_t to, Instant at, const char* kind, uint32_t number) {
    lab::add_message(story.run(), from, to, {at.ns, at.ns}, kind, fmt::format("#{}", number));
  };

  std::map<NodeId, std::map<Instant, int>> changes;  // of the requests at each lane
  const Duration gap{std::llround(1e6 * mean_gap_ms(options))};
  Duration longest;
  Instant now, end;
  for (uint32_t number = 1; number <= requests; ++number) {
    now = now + gap;
    const Served served = fleet.request(now);
    const NodeId server = served.server.next();
    draw(balancer, server.value, now, "request", number);
    if (served.refused) draw(server.value, balancer, now, "refusal", number);
    changes[server][now] += 1;
    changes[server][served.answered] -= 1;
    longest = std::max(longest, served.answered - now);
    end = std::max(end, served.answered);
  }
  for (const auto& [server, in_time] : changes) {
    int there = 0;
    for (const auto& [at, change] : in_time) {
      there += change;
      story.rests(at, server);
      if (there == 0) continue;
      story.stands(at, server, picture::Standing::Role::other,
                   there == 1 ? "busy" : fmt::format("{} waiting", there - 1), there == 1 ? 1 : 2);
    }
  }
  story.run().omissions = {{"answers"}};
  story.run().title = fmt::format("Three servers at 80 % load, {}: the slowest answer takes {} ms",
                                  policy_name(options.pool.policy), longest.ms());
  return story.finish(end + gap);
}

}  // namespace coterie::labs::fleet
