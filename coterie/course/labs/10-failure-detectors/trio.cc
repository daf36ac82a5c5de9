// See trio.h.
#include "coterie/course/labs/10-failure-detectors/trio.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/course/algorithms/detect/group/swim_group.h"
#include "coterie/course/algorithms/detect/heartbeater.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/10-failure-detectors/course.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs {

using detect::Heartbeater;
using detect::PeerEvent;

namespace {

using Trio = sim::MessageSimulator<Heartbeater>;
constexpr NodeId first{1}, second{2}, third{3};
constexpr Duration usual_delay = milliseconds(20);

void add_nodes(Trio& simulator, const detect::Detector& detector) {
  lab::add_nodes(simulator, 3, [detector](NodeId self, Now now) {
    return Heartbeater({lab::node_ids(3, self), interval, detector}, now);
  });
}

}  // namespace

Healthy watch_healthy() {
  Trio simulator({1, {sim::Delay::constant(usual_delay)}});
  add_nodes(simulator, detect::Detector(detect::MissedHeartbeats{}));
  const auto wall = [&] { return simulator.clock(first).wall; };
  const auto ours = [&] { return simulator.machine(first).suspected().size(); };
  CourseDetector detector(seconds(5));
  const CourseMonitor monitor({second, third}, interval, wall());
  simulator.on_event([&](const sim::TraceEvent& event, const detect::Heartbeat*) {
    if (event.kind == sim::TraceEvent::Kind::delivered && event.node == first)
      detector.on_heartbeat(event.peer, wall());
  });
  const auto detector_accuses = [&] {
    return size_t{detector.is_alive(second, wall()) ? 0U : 1U} +
           size_t{detector.is_alive(third, wall()) ? 0U : 1U};
  };
  Healthy healthy;
  simulator.run_for(usual_delay / 2);
  healthy.at_start = {ours(), detector_accuses()};
  simulator.run_for(seconds(10));
  healthy.after_10_s = {ours(), monitor.check_failures(wall()).size()};
  simulator.step_wall_clock(first, seconds(3'600));
  const size_t accused = detector_accuses();  // until the next heartbeats
  simulator.run_for(usual_delay);
  healthy.clock_ahead = {ours(), accused};
  return healthy;
}

OneWay cut_one_way(bool alone) {
  OneWay accused;
  Trio simulator({1, {sim::Delay::constant(usual_delay)}});
  add_nodes(simulator, detect::Detector(detect::MissedHeartbeats{}));
  simulator.run_for(seconds(2));
  simulator.block(first, second);
  simulator.run_for(seconds(20));
  for (const NodeId node : {first, second, third})
    accused.by_heartbeats += simulator.machine(node).suspected().size();

  detect::SwimOptions swim;
  if (alone) swim.helpers = 0;
  detect::SwimGroup group(3, swim, {sim::Delay::constant(usual_delay)});
  group.simulator.run_for(seconds(2));
  group.simulator.block(first, second);
  group.simulator.run_for(seconds(20));
  accused.by_swim = static_cast<size_t>(group.counters().unanswered);
  return accused;
}

// The one in the middle watches; only what it hears is drawn.
lab::Story tell_slow_or_dead(Duration timeout, Duration mean_delay, uint64_t seed) {
  constexpr NodeId slow = first, watcher = second, dead = third;
  Trio simulator({seed, {sim::Delay::exponential({}, mean_delay)}});
  add_nodes(simulator, detect::Detector(detect::FixedTimeout{timeout}));
  picture::RunRecorder story(3);
  simulator.on_event([&](const sim::TraceEvent& event, const detect::Heartbeat* heartbeat) {
    if (heartbeat == nullptr) return story.observe(event, nullptr);
    if (event.kind == sim::TraceEvent::Kind::sent && event.peer != watcher) return;
    const picture::MessageName words{"heartbeat", fmt::format("{}", heartbeat->sequence)};
    story.observe(event, &words);
  });
  lab::Story told;
  const auto tell = [&](NodeId node, std::string text) {
    told.events.push_back({(simulator.now() - Instant{}).seconds(),
                           static_cast<uint32_t>(node.value), std::move(text)});
  };
  // What the watcher takes for true stands on its own lane.
  const auto believe = [&](const std::vector<NodeId>& suspected) {
    const std::string text = suspected.size() == 2 ? "believes both dead"
                             : suspected.size() == 1
                                 ? fmt::format("believes {} dead", suspected[0].value)
                                 : "believes both alive";
    story.stands(simulator.now(), watcher, picture::Standing::Role::other, text, suspected.size());
  };
  simulator.on_effects([&](NodeId node, const Heartbeater::Effects& out) {
    if (node != watcher) return;
    for (const PeerEvent& event : out.events) {
      if (event.kind == PeerEvent::Kind::up) continue;
      const std::string text = event.kind == PeerEvent::Kind::trust ? "trusted again"
                               : simulator.running(event.peer)      ? "called dead: wrong"
                                                                    : "called dead: right";
      tell(event.peer, text);
      story.note(simulator.now(), event.peer, text);
    }
    believe(simulator.machine(watcher).suspected());
  });
  simulator.run_for(milliseconds(3'500));
  tell(slow, "hangs");
  simulator.pause(slow);
  tell(dead, "dies");
  simulator.crash(dead);
  simulator.run_for(timeout + seconds(2));
  tell(slow, "goes on");
  simulator.unpause(slow);
  simulator.run_for(seconds(3));
  story.run().omissions.push_back({"heartbeats to nodes 1 and 3"});
  told.run = story.finish(simulator.now());
  told.run.title =
      "Node 1 hangs and node 3 is dead: until node 2 gives up, they look the same to it.";
  return told;
}

}  // namespace coterie::labs
