// Once crashes and network faults have ceased, every node knows rightly which others are up.
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/course/algorithms/detect/group/swim_group.h"
#include "coterie/course/algorithms/detect/heartbeater.h"

namespace coterie::detect {
namespace {

// Crashes, restarts, pauses, cuts and losses; then none any more, and whoever is paused goes on.
template <class Machine>
void make_trouble(sim::MessageSimulator<Machine>& simulator, Random& random) {
  simulator.set_path({.delay = sim::Delay::exponential({}, milliseconds(50)), .loss = 0.2});
  std::set<NodeId> paused;
  for (uint64_t turns = random.below(20); turns > 0; --turns) {
    const NodeId node(1 + random.below(simulator.size()));
    const uint64_t what = random.below(4);
    if (what == 0 && simulator.running(node)) {
      simulator.crash(node);
    } else if (what == 0) {
      simulator.restart(node);
    } else if (what == 1 && paused.insert(node).second) {
      simulator.pause(node);
    } else if (what == 1) {
      simulator.unpause(node), paused.erase(node);
    } else if (what == 2) {
      simulator.partition({node, NodeId(1 + random.below(simulator.size()))});
    } else {
      simulator.heal();
    }
    simulator.run_for(milliseconds(random.between(0, 20'000)));
  }
  for (const NodeId node : paused) simulator.unpause(node);
  simulator.heal();
  simulator.set_path({});
}

RC_GTEST_PROP(DetectProperty, ASwimGroupAgreesInTheEnd, ()) {
  Random random(*rc::gen::arbitrary<uint64_t>());
  SwimGroup group(1 + random.below(8), {.seed = random.next()});
  make_trouble(group.simulator, random);
  group.simulator.run_for(seconds(150));  // both sides of a cut may have to find each other again
  size_t running = 0;
  for (const NodeId node : group.everybody) running += group.simulator.running(node) ? 1 : 0;
  for (const NodeId node : group.everybody) {
    const Standing truth = group.simulator.running(node) ? Standing::alive : Standing::dead;
    RC_ASSERT(group.hold(node, truth) == running);
  }
}

RC_GTEST_PROP(DetectProperty, HeartbeatsTellTheDeadFromTheLivingInTheEnd, ()) {
  Random random(*rc::gen::arbitrary<uint64_t>());
  const std::vector<Detector> detectors{
      Detector(FixedTimeout{}), Detector(MissedHeartbeats{}), Detector(EventuallyPerfect{}),
      Detector(NfdE(NfdE::Options{})), Detector(PhiAccrual(PhiAccrual::Options{}))};
  const Detector& detector = detectors[random.below(detectors.size())];
  sim::MessageSimulator<Heartbeater> simulator({.seed = random.next()});
  const uint64_t nodes = 1 + random.below(6);
  uint64_t lives = 0;
  for (uint64_t i = 1; i <= nodes; ++i) {
    simulator.add(NodeId(i), [&, nodes](NodeId self, Now now) {
      HeartbeaterOptions options{.peers = {}, .detector = detector, .incarnation = ++lives};
      for (uint64_t peer = 1; peer <= nodes; ++peer)
        if (NodeId(peer) != self) options.peers.emplace_back(peer);
      return Heartbeater(options, now);
    });
  }
  make_trouble(simulator, random);
  simulator.run_for(seconds(300));
  std::vector<NodeId> dead;
  for (uint64_t i = 1; i <= nodes; ++i)
    if (!simulator.running(NodeId(i))) dead.emplace_back(i);
  for (uint64_t i = 1; i <= nodes; ++i) {
    if (!simulator.running(NodeId(i))) continue;
    RC_ASSERT(simulator.machine(NodeId(i)).suspected() == dead);
  }
}

}  // namespace
}  // namespace coterie::detect
