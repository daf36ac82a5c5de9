// Who seems dead? A node sends a heartbeat every second. Twice it is held up for three seconds and
// goes on, then it crashes. Every detector is shown the same heartbeats: which accuse the living,
// and how long do they take to find the dead? Then a group that is too large for heartbeats.
#include <string>
#include <vector>

#include <fmt/core.h>

#include "coterie/course/algorithms/detect/group/swim_group.h"
#include "coterie/course/algorithms/detect/heartbeater.h"
#include "coterie/course/algorithms/detect/watch.h"
#include "coterie/tools/sim/message_simulator.h"

using namespace coterie;
using namespace coterie::detect;

namespace {

constexpr NodeId watcher{1}, watched{2};

struct Arrival {
  uint64_t sequence;
  Instant at;
};

Instant at_s(double s) { return Instant{static_cast<int64_t>(s * 1e9)}; }

// What the watcher hears in two minutes.
std::vector<Arrival> heartbeats() {
  const sim::Path path{.delay = sim::Delay::exponential(milliseconds(1), milliseconds(20))};
  sim::MessageSimulator<Heartbeater> simulator({.seed = 7, .path = path});
  simulator.add(watcher, [](NodeId, Now now) { return Heartbeater({.peers = {watched}}, now); });
  simulator.add(watched, [](NodeId, Now now) { return Heartbeater({.peers = {watcher}}, now); });
  std::vector<Arrival> arrivals;
  simulator.on_event([&](const sim::TraceEvent& event, const Heartbeat* heartbeat) {
    if (event.kind == sim::TraceEvent::Kind::delivered && event.node == watcher) {
      arrivals.push_back({heartbeat->sequence, event.when});
    }
  });
  for (const double pause_s : {60.3, 80.3}) {
    simulator.at(at_s(pause_s), [&] { simulator.pause(watched); });
    simulator.at(at_s(pause_s + 3), [&] { simulator.unpause(watched); });
  }
  simulator.at(at_s(100.3), [&] { simulator.crash(watched); });
  simulator.run_to(at_s(120));
  return arrivals;
}

// For how long a living node was suspected between two moments.
std::string wrong(const std::vector<Change>& changes, Instant from, Instant to) {
  for (size_t i = 0; i + 1 < changes.size(); ++i) {
    if (changes[i].suspected && changes[i].at >= from && changes[i].at < to) {
      return fmt::format("wrong for {:.1f} s", (changes[i + 1].at - changes[i].at).seconds());
    }
  }
  return "right";
}

void compare_detectors() {
  const std::vector<Detector> detectors{
      Detector(FixedTimeout{seconds(2)}),
      Detector(MissedHeartbeats{.interval = seconds(1), .missed = 3}),
      Detector(EventuallyPerfect{.timeout = seconds(2), .growth = seconds(2)}),
      Detector(NfdS{.interval = seconds(1), .delta = milliseconds(1'100), .first_sent = {}}),
      Detector(NfdE({.interval = seconds(1), .alpha = milliseconds(1'100)})),
      Detector(PhiAccrual({.threshold = 8})),
  };
  const std::vector<Arrival> arrivals = heartbeats();
  fmt::print("{:<28}{:<17}{:<17}{}\n", "", "first pause", "second pause", "crash found after");
  for (const Detector& detector : detectors) {
    std::vector<Change> changes;
    Watch watch(detector);
    for (const Arrival& arrival : arrivals) watch.heard(arrival.sequence, arrival.at, changes);
    watch.silent(at_s(120), changes);
    fmt::print("{:<28}{:<17}{:<17}{:.1f} s\n", detector.name(), wrong(changes, at_s(60), at_s(80)),
               wrong(changes, at_s(80), at_s(100)), (changes.back().at - at_s(100.3)).seconds());
  }
  fmt::print("The quick accuse the living, the patient find the dead late.\n\n");
}

// In a SWIM group each asks one other a second, and the news travels with the questions.
void a_large_group() {
  constexpr uint64_t members = 1'000;
  SwimGroup group(members, {});
  group.simulator.run_for(seconds(10));
  fmt::print("{} nodes: {} messages a second; heartbeats would be {}.\n", members,
             group.simulator.sent() / 10, members * (members - 1));

  const auto seconds_until = [&, crashed = group.simulator.now()](Standing standing,
                                                                  size_t how_many) {
    group.simulator.run_until([&] { return group.hold(watched, standing) >= how_many; },
                              seconds(99));
    return (group.simulator.now() - crashed).seconds();
  };
  group.simulator.crash(watched);
  fmt::print("One crashes. Suspected after {:.1f} s, ", seconds_until(Standing::suspect, 1));
  fmt::print("by all after {:.1f} s; ", seconds_until(Standing::suspect, members - 1));
  fmt::print("dead to all after {:.1f} s, as nobody objected.\n",
             seconds_until(Standing::dead, members - 1));
}

}  // namespace

int main() {
  compare_detectors();
  a_large_group();
}
