// See status.h.
#include "coterie/course/labs/01-day-one/status.h"

#include "coterie/base/random.h"
#include "coterie/course/algorithms/detect/heartbeater.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/01-day-one/demo.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs {

namespace {

constexpr NodeId first(1), second(2), third(3);
constexpr int64_t beats_before = 20;  // the failure

using Nodes = sim::MessageSimulator<detect::Heartbeater>;

std::vector<std::string> view_of(const Nodes& nodes, NodeId asked) {
  std::vector<std::string> view;
  for (const NodeId node : {first, second, third}) {
    const bool down = node != asked && nodes.machine(asked).peer(node)->suspected;
    view.emplace_back(down ? "down" : "up");
  }
  return view;
}

}  // namespace

Status ask_for_status(double loss, uint64_t seed) {
  Nodes nodes(
      {.seed = seed, .path = {.delay = sim::Delay::uniform(quickest, slowest), .loss = loss}});
  lab::add_nodes(nodes, 3, [](NodeId node, Now now) {
    const detect::Detector detector(detect::MissedHeartbeats{beat, beats_missed, slowest});
    return detect::Heartbeater({lab::node_ids(3, node), beat, detector}, now);
  });
  // Just before the next heartbeat is due, when the last ones have arrived or never will.
  nodes.run_to(Instant{beat.ns * beats_before - 1});
  Status status;
  status.slandered = nodes.machine(first).peer(third)->suspected;
  const Duration more{static_cast<int64_t>(Random(seed).unit() * static_cast<double>(beat.ns))};
  nodes.run_for(more);
  const Instant failed = nodes.now();
  nodes.crash(second);
  const auto ask = [&] { return std::array{view_of(nodes, first), view_of(nodes, third)}; };
  nodes.run_to(failed + milliseconds(100));
  status.soon = ask();
  // By node 1's own clock, which has nothing in common with ours.
  const Duration more_trust =
      nodes.machine(first).peer(second)->detector.suspects_at() - nodes.clock(first).monotonic;
  status.noticed_ms = 1e3 * (nodes.now() - failed + more_trust).seconds();
  nodes.run_to(failed + milliseconds(400));
  status.later = ask();
  return status;
}

// The last heartbeat was sent half an interval before the failure, took 30 ms, and was one earlier
// for each that was lost.
double expected_notice_ms(double loss) {
  const double beat_ms = 1e3 * beat.seconds(), trusted_ms = beat_ms * beats_missed + 50;
  return trusted_ms + 30 - beat_ms / 2 - beat_ms * loss / (1 - loss);
}

}  // namespace coterie::labs
