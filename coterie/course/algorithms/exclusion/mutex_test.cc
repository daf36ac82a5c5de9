// The algorithms for mutual exclusion: their costs, and seeded runs in which two are never inside.
#include "coterie/course/algorithms/exclusion/mutex.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "coterie/course/algorithms/exclusion/request_sets.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::exclusion {

namespace {

using enum Algorithm;
using Kind = MutexMessage::Kind;

// Nodes that stay inside for up to 3 ms, and come back until they have had their entries.
struct Group {
  Group(Algorithm algorithm, uint64_t count, const sim::MessageSimulatorOptions& network = {})
      : world(network), random(network.seed) {
    for (uint64_t i = 1; i <= count; ++i) all.emplace_back(i);
    const bool votes = algorithm == maekawa || algorithm == maekawa_basic;
    for (const std::vector<NodeId>& set : request_sets(count)) {
      const MutexOptions options{algorithm, set.front(), votes ? set : all};
      world.add(options.self, [options](NodeId, Now now) { return Mutex(options, now); });
    }
    world.on_effects([this](NodeId node, const Mutex::Effects& effects) {
      if (!effects.entered) return;
      EXPECT_EQ(++inside, 1);
      entries.push_back(node.value);
      world.after(microseconds(random.between(0, 3'000)), [this, node] { leave(node); });
    });
  }
  void want(NodeId node, int times, int64_t within_us = 0) {
    wanted[node] = times;
    world.after(microseconds(random.between(0, within_us)),
                [this, node] { world.input(node, Acquire{}); });
  }
  void leave(NodeId node) {
    inside -= 1;
    world.input(node, Release{});
    if (wanted[node] > 1) want(node, wanted[node] - 1, 20'000);
  }

  sim::MessageSimulator<Mutex> world;
  Random random;
  std::vector<NodeId> all;
  std::map<NodeId, int> wanted;
  std::vector<uint64_t> entries;
  int inside = 0;
};

TEST(RequestSets, AnyTwoShareANode) {
  for (uint64_t n = 1; n <= request_sets_max; ++n) {
    const auto sets = request_sets(n);
    for (const auto& a : sets)
      for (const auto& b : sets)
        ASSERT_NE(std::find_first_of(a.begin(), a.end(), b.begin(), b.end()), a.end()) << n;
  }
  for (uint64_t k = 2; k <= 6; ++k) EXPECT_EQ(request_sets(k * (k - 1) + 1).back().size(), k);
  EXPECT_DEATH(request_sets(request_sets_max + 1), "request_sets_max");
}

TEST(DistributedMutex, AnEntryCostsWhatThePapersSay) {
  for (const auto& [algorithm, messages] :
       {std::pair{lamport, 36u}, {ricart_agrawala, 24u}, {maekawa, 9u}}) {
    Group group(algorithm, 13);
    group.world.input(NodeId(5), Release{});  // it is outside
    group.want(NodeId(5), 1), group.want(NodeId(5), 1);
    group.world.run_for(seconds(1));
    EXPECT_EQ(group.entries.size(), 1u);
    EXPECT_EQ(group.world.sent(), messages);
  }
}

TEST(DistributedMutex, ARequestThatHappenedBeforeAnotherEntersFirst) {
  for (const Algorithm algorithm : {lamport, ricart_agrawala}) {
    Group group(algorithm, 4);
    group.world.pause(NodeId(4));
    for (const uint64_t node : {3u, 1u, 2u})
      group.want(NodeId(node), 1), group.world.run_for(milliseconds(2));
    group.world.unpause(NodeId(4));
    group.world.run_for(seconds(1));
    EXPECT_EQ(group.entries, (std::vector<uint64_t>{3, 1, 2}));
  }
}

TEST(DistributedMutex, MaekawaDeadlocksUnlessVotesAreGivenBack) {
  for (const Algorithm algorithm : {maekawa_basic, maekawa}) {
    Group group(algorithm, 3);
    for (const NodeId node : group.all) group.want(node, 1);
    group.world.run_for(seconds(1));
    EXPECT_EQ(group.entries.size(), algorithm == maekawa ? 3u : 0u);
  }
}

TEST(DistributedMutex, AVoterTellsTheRequestThatLosesTheHeadOfItsQueue) {
  const auto voter = maekawa_rules(NodeId(9), {NodeId(9)}, true);
  Outbox out;
  for (const uint64_t node : {3u, 2u, 1u}) voter->receive(NodeId(node), {Kind::request, 1}, out);
  voter->receive(NodeId(3), {Kind::yield}, out);
  std::string said;
  for (const auto& [to, message] : out) said += fmt::format("{} {}; ", kind_name(message.kind), to);
  EXPECT_EQ(said, "REPLY 3; INQUIRE 3; FAILED 2; REPLY 1; ");
}

TEST(DistributedMutex, KeepsOnlySoManyMessagesThatAreEarly) {
  Mutex mutex({ricart_agrawala, NodeId(1), {NodeId(1), NodeId(2)}, 2}, {});
  Mutex::Effects out;
  for (const uint64_t number : {3u, 2u, 1u, 1u})
    mutex.step(Received<MutexMessage>{NodeId(2), {Kind::request, number, number}}, {}, out);
  EXPECT_EQ(out.messages.size(), 2u);
}

TEST(DistributedMutex, IsExclusiveAlwaysAndLiveWithoutLossAndCrashes) {
  for (const Algorithm algorithm : {lamport, ricart_agrawala, maekawa, token_ring}) {
    for (uint64_t seed = 1; seed <= (algorithm == maekawa ? 1'500 : 200) && !HasFailure(); ++seed) {
      SCOPED_TRACE(fmt::format("algorithm {}, seed {}", static_cast<int>(algorithm), seed));
      const bool faults = seed % 5 == 0;
      const sim::Path path{sim::Delay::exponential({}, milliseconds(3)), faults ? 0.002 : 0, 0.1};
      Group group(algorithm, 2 + seed % 12, {seed, path});
      for (const NodeId node : group.all) group.want(node, 4, 5'000);
      if (faults) {
        group.world.after(milliseconds(group.random.between(0, 200)),
                          [&] { group.world.crash(NodeId(1)); });
        group.world.after(milliseconds(group.random.between(0, 200)),
                          [&] { group.world.partition({NodeId(2)}); });
      }
      const bool done = group.world.run_until(
          [&] { return group.entries.size() == 4 * group.all.size(); }, seconds(60));
      EXPECT_TRUE(done || faults);
    }
  }
}

}  // namespace

}  // namespace coterie::exclusion
