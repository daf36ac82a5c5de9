// Replicas that differ converge by hinted hand-off, read repair, anti-entropy and sloppy quorums;
// without them reads are stale as often as the theory says.
#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/quorum/chance.h"
#include "coterie/course/algorithms/replicate/replica.h"
#include "coterie/course/algorithms/replicate/simulated_store_for_test.h"

namespace coterie::replicate {
namespace {

TEST(HandOff, WhatASilentReplicaMissedIsHandedOver) {
  SimulatedStore simulator(3, {});
  simulator.stop(3);
  for (int i = 0; i < 100; ++i) simulator.wait(simulator.put(1, std::to_string(i), "v"));
  simulator.run_for(seconds(1));
  EXPECT_EQ(simulator.store(1).hint_count(), 100u);
  EXPECT_TRUE(simulator.machine(NodeId(1)).silent(NodeId(3)));
  simulator.restart(NodeId(3));
  ASSERT_TRUE(simulator.run_until([&] { return simulator.agree(); }, seconds(1)));
  simulator.run_for(milliseconds(10));
  EXPECT_EQ(simulator.store(1).hint_count(), 0u);
  EXPECT_EQ(simulator.machine(NodeId(1)).counts().handed_over, 100u);
  EXPECT_FALSE(simulator.machine(NodeId(1)).silent(NodeId(3)));
  const uint64_t sent = simulator.sent();
  simulator.run_for(seconds(10));
  EXPECT_EQ(simulator.sent(), sent);  // all is said
}

TEST(HandOff, HintsSurviveARestart) {
  SimulatedStore simulator(3, {});
  simulator.partition({NodeId(3)});
  for (int i = 0; i < 100; ++i) simulator.wait(simulator.put(1, std::to_string(i), "v"));
  simulator.run_for(seconds(1));
  simulator.stop(1);
  simulator.restart(NodeId(1));
  const uint64_t sent = simulator.sent();
  simulator.run_for(seconds(10));
  // Once a few hints, then only the question whether it is back
  EXPECT_LT(simulator.sent(), sent + 90);
  EXPECT_TRUE(simulator.agree_after_healing(seconds(1)));
}

// A coordinator stops when one of its writes has left. Nobody knows of it, and no hint was noted;
// but whoever reads the value from the one replica that has it gives it to the others.
TEST(Repair, FinishesTheWriteOfACoordinatorThatStopped) {
  SimulatedStore simulator(3, {.quorums = {3, 3, 2}});
  simulator.spread(1, "k", "old");
  simulator.on_event([&](const sim::TraceEvent& event, const Message* message) {
    const bool write = event.kind == sim::TraceEvent::Kind::sent && event.node == NodeId(1) &&
                       std::holds_alternative<Write>(*message);
    if (write) simulator.lose(1);
  });
  const uint64_t write = simulator.put(1, "k", "new");
  simulator.run_for(seconds(1));
  simulator.on_event(nullptr);
  EXPECT_FALSE(simulator.answers.contains(write));
  EXPECT_EQ(simulator.store(2).versions("k").size() + simulator.store(3).versions("k").size(), 3u);
  simulator.restart(NodeId(1));
  EXPECT_EQ(simulator.wait(simulator.get(3, "k")).values, (Texts{"old", "new"}));
  simulator.run_for(milliseconds(10));
  EXPECT_TRUE(simulator.agree());
}

// Each of two replicas has a value that the other lacks, and the third has none.
TEST(Repair, BringsSiblingsTogether) {
  SimulatedStore simulator(3, {.quorums = {3, 3, 1}, .hints_most = 0});
  simulator.partition({NodeId(1)});
  simulator.block(NodeId(2), NodeId(3));
  simulator.put(1, "k", "left"), simulator.put(2, "k", "right");
  simulator.run_for(seconds(1));
  simulator.heal();
  simulator.run_for(seconds(1));
  EXPECT_EQ(simulator.wait(simulator.get(3, "k")).values.size(), 2u);
  simulator.run_for(milliseconds(10));
  EXPECT_TRUE(simulator.agree());
  EXPECT_EQ(simulator.store(3).conflicts(), 1u);
}

TEST(HandOff, WithoutRoomForHintsAntiEntropyMustDoIt) {
  SimulatedStore simulator(3, {.anti_entropy_every = seconds(10), .hints_most = 5});
  simulator.partition({NodeId(3)});
  for (int i = 0; i < 10; ++i) simulator.wait(simulator.put(1, std::to_string(i), "v"));
  simulator.run_for(milliseconds(100));
  EXPECT_EQ(simulator.store(1).hint_count(), 5u);
  EXPECT_EQ(simulator.machine(NodeId(1)).counts().hints_refused, 5u);
  simulator.heal();
  simulator.run_for(milliseconds(300));
  EXPECT_EQ(simulator.store(3).size(), 5u);
  EXPECT_TRUE(simulator.run_until([&] { return simulator.agree(); }, seconds(60)));
}

// The owner confirms an old version late, while a newer one was lost on its way.
TEST(HandOff, AnOldConfirmationDoesNotSettleANewerWrite) {
  SimulatedStore simulator(2, {.quorums = {2, 1, 1}, .read_repair = false});
  simulator.set_path(NodeId(2), NodeId(1), {.delay = sim::Delay::constant(milliseconds(100))});
  const Context seen = simulator.spread(1, "k", "old");
  simulator.block(NodeId(1), NodeId(2));
  simulator.put(1, "k", "new", seen);
  // The old one is confirmed, and what is handed over is lost
  simulator.run_for(milliseconds(100));
  simulator.heal();
  simulator.run_for(seconds(1));
  EXPECT_EQ(simulator.store(2).versions("k").values(), Texts{"new"});
}

// Both sides of a cut hand over at once. What one confirms is then often more than what the other
// has sent; the rest must not wait for that.
TEST(HandOff, ConflictsDoNotHoldUpTheOthers) {
  SimulatedStore simulator(2, {.quorums = {2, 1, 1}});
  simulator.partition({NodeId(2)});
  for (int i = 0; i < 500; ++i) {
    simulator.put(1, std::to_string(i), "a");
    simulator.put(2, std::to_string(i), "b");
  }
  simulator.run_for(seconds(1));
  // The question whether the other is back, and a round trip for every 32 keys.
  EXPECT_TRUE(simulator.agree_after_healing(milliseconds(200 + 2 * 18)));
  EXPECT_EQ(simulator.store(1).conflicts(), 500u);
}

TEST(AntiEntropy, OneComparisonServesBothSides) {
  SimulatedStore simulator(
      2, {.quorums = {2, 1, 1}, .anti_entropy_every = seconds(10), .hints_most = 0});
  simulator.partition({NodeId(1)});
  simulator.put(1, "left", "v"), simulator.put(2, "right", "v");
  simulator.put(1, "both", "v"), simulator.put(2, "both", "w");
  simulator.run_for(milliseconds(100));
  simulator.heal();
  ASSERT_TRUE(simulator.run_until(
      [&] { return simulator.store(1).size() + simulator.store(2).size() > 4; }, seconds(10)));
  simulator.run_for(milliseconds(2));
  EXPECT_TRUE(simulator.agree());
}

TEST(AntiEntropy, FindsTheDifferencesAlone) {
  SimulatedStore simulator(3, {.anti_entropy_every = milliseconds(100), .hints_most = 0});
  simulator.partition({NodeId(1)});
  for (int i = 0; i < 1'500; ++i) {
    simulator.put(1, std::to_string(i), "left", {}, Level::one);
    simulator.put(2, std::to_string(i + 500), "right", {}, Level::one);
  }
  simulator.run_for(seconds(1));
  ASSERT_TRUE(simulator.agree_after_healing(seconds(10)));
  EXPECT_EQ(simulator.store(3).size(), 2'000u);
  EXPECT_EQ(simulator.store(3).conflicts(), 1'000u);
  simulator.run_for(seconds(1));
  const uint64_t exchanged = simulator.machine(NodeId(1)).counts().exchanged;
  simulator.run_for(seconds(1));
  EXPECT_EQ(simulator.machine(NodeId(1)).counts().exchanged, exchanged);  // equal ones say little
}

// Node 2 has no room for most of what node 1 tells it of, and still hears of the one key it has.
TEST(AntiEntropy, AFullReplicaHearsOfTheKeysThatItHas) {
  SimulatedStore simulator(2, {.quorums = {2, 1, 1},
                               .anti_entropy_every = milliseconds(100),
                               .keys_most = 3'000,
                               .hints_most = 0});
  simulator.partition({NodeId(1)});
  for (int i = 0; i < 2'999; ++i) {
    simulator.put(1, "a" + std::to_string(i), "v");
    simulator.put(2, "b" + std::to_string(i), "v");
  }
  simulator.put(1, "z", "new");
  simulator.put(2, "z", "other");
  simulator.run_for(seconds(1));
  simulator.heal();
  const auto knows_both = [&](uint64_t id) {
    return simulator.store(id).versions("z").size() == 2;
  };
  EXPECT_TRUE(simulator.run_until([&] { return knows_both(1) && knows_both(2); }, seconds(30)));
}

// Whatever the network does, the order in which things arrive leaves no trace.
TEST(AntiEntropy, AnyDeliveryComesToOneState) {
  for (const Conflicts conflicts : {Conflicts::siblings, Conflicts::last_writer_wins}) {
    for (uint64_t seed = 1; seed <= 20; ++seed) {
      SimulatedStore simulator(
          4,
          {.quorums = {4, 1, 1}, .conflicts = conflicts, .anti_entropy_every = milliseconds(200)},
          {.seed = seed,
           .path = {.delay = sim::Delay::exponential({}, milliseconds(30)),
                    .loss = 0.2,
                    .duplicate = 0.2}});
      Random random(seed);
      std::map<std::string, Context> seen;
      for (int i = 0; i < 200; ++i) {
        if (random.chance(0.1)) simulator.partition({NodeId(1 + random.below(4))});
        if (random.chance(0.1)) simulator.heal();
        const std::string key(1, static_cast<char>('a' + random.below(5)));
        const uint64_t node = 1 + random.below(4);
        const Answer answer = simulator.wait(
            random.chance(0.5) ? simulator.get(node, key)
                               : simulator.put(node, key, std::to_string(i), seen[key]));
        if (random.chance(0.5)) seen[key] = answer.context;
        simulator.run_for(milliseconds(random.between(0, 10)));
      }
      EXPECT_TRUE(simulator.agree_after_healing(seconds(30))) << seed;
      EXPECT_EQ(simulator.store(1).size(), 5u);
      if (conflicts == Conflicts::last_writer_wins) {
        EXPECT_EQ(simulator.store(1).conflicts(), 0u);
      }
    }
  }
}

// Five nodes, three replicas of each key: all three are cut off, and still the key can be written
// and read. DeCandia et al. 2007, section 4.6.
TEST(SloppyQuorum, NodesBeyondTheReplicasStandIn) {
  SimulatedStore simulator(5, {.quorums = {3, 2, 2}, .sloppy = true});
  const std::vector<NodeId> order = simulator.machine(NodeId(1)).placement().order("k");
  const uint64_t here = order[3].value, there = order[0].value;
  const Context old = simulator.spread(there, "k", "old");
  simulator.partition({order[3], order[4]});
  const Answer misdirected = simulator.wait(simulator.put(here, "k", "new", old));
  EXPECT_EQ(misdirected.outcome, Outcome::failed);  // it does not know yet that they are cut off
  EXPECT_EQ(misdirected.ask, order[0]);
  simulator.wait(simulator.get(here, "k"));
  for (int i = 1; i <= 2; ++i) {
    EXPECT_EQ(simulator.machine(NodeId(here)).coordinator("k"), NodeId(here));
    const Answer written = simulator.wait(simulator.put(here, "k", "new" + std::to_string(i), old));
    EXPECT_EQ(written.outcome, Outcome::done);
    const Answer read = simulator.wait(simulator.get(order[4].value, "k"));
    EXPECT_EQ(read.outcome, Outcome::done);
    EXPECT_EQ(read.values, written.values);
    EXPECT_EQ(simulator.wait(simulator.get(there, "k")).values, Texts{i == 1 ? "old" : "new1"});
    simulator.heal();
    simulator.run_for(seconds(1));
    // The owners have all of it, and the others have forgotten it. Then the same once more: what is
    // written now is counted under a new name, so it does not look like something already seen.
    for (size_t place = 0; place < 5; ++place)
      EXPECT_EQ(simulator.store(order[place].value).size(), place < 3 ? 1u : 0u) << place;
    EXPECT_EQ(simulator.store(there).versions("k").size(), static_cast<size_t>(i));
    simulator.partition({order[3], order[4]});
    simulator.wait(simulator.get(here, "k"));
  }
}

// The node that was to stand in is down too; then the coordinator itself keeps the hint.
TEST(SloppyQuorum, AStandInMayBeSilentToo) {
  SimulatedStore simulator(4, {.quorums = {3, 2, 2}, .sloppy = true});
  const std::vector<NodeId> order = simulator.machine(NodeId(1)).placement().order("k");
  simulator.partition({order[0], order[1]});
  EXPECT_EQ(simulator.wait(simulator.put(order[0].value, "k", "v")).outcome, Outcome::done);
  simulator.run_for(seconds(2));
  EXPECT_TRUE(simulator.store(order[0].value).hinted(order[2], "k"));
  simulator.heal();
  simulator.run_for(seconds(1));
  EXPECT_EQ(simulator.store(order[2].value).size(), 1u);
  EXPECT_EQ(simulator.store(order[3].value).size(), 0u);
}

// Who may keep no hint for the owners would never hand over, and keeps nothing.
TEST(SloppyQuorum, NobodyStandsInWithoutAHint) {
  SimulatedStore simulator(5, {.quorums = {3, 1, 1}, .sloppy = true, .hints_most = 0});
  const std::vector<NodeId> order = simulator.machine(NodeId(1)).placement().order("k");
  simulator.partition({order[3], order[4]});
  simulator.wait(simulator.get(order[3].value, "k"));
  simulator.run_for(seconds(1));
  ASSERT_EQ(simulator.machine(order[3]).coordinator("k"), order[3]);
  EXPECT_EQ(simulator.wait(simulator.put(order[3].value, "k", "v")).outcome, Outcome::unknown);
  for (const NodeId node : order) EXPECT_EQ(simulator.store(node.value).size(), 0u);
}

// Without it only replicas count, however many other nodes are there.
TEST(SloppyQuorum, IsNotUsedUnlessAsked) {
  SimulatedStore simulator(5, {.quorums = {3, 2, 2}});
  const std::vector<NodeId> order = simulator.machine(NodeId(1)).placement().order("k");
  simulator.partition({order[1], order[2]});
  EXPECT_EQ(simulator.wait(simulator.put(order[0].value, "k", "v")).outcome, Outcome::unknown);
  EXPECT_EQ(simulator.wait(simulator.put(order[0].value, "k", "w")).outcome, Outcome::failed);
}

// A replica that comes back with a wiped disk gets everything again, and what it writes is new to
// all.
TEST(AntiEntropy, AWipedReplicaIsFilledAndTakenForANewWriter) {
  SimulatedStore simulator(3, {.anti_entropy_every = milliseconds(100)});
  for (int i = 0; i < 3; ++i) simulator.wait(simulator.put(1, "k", std::to_string(i)));
  simulator.run_for(milliseconds(10));
  simulator.lose(1);
  simulator.partition({NodeId(1)});
  simulator.restart(NodeId(1));
  simulator.wait(simulator.put(1, "k", "after", {}, Level::one));
  ASSERT_TRUE(simulator.agree_after_healing(seconds(10)));
  EXPECT_EQ(simulator.store(1).versions("k").size(), 4u);
}

// Bailis et al. 2012: a read that asks r replicas misses a write that is on w of n with probability
// C(n-w, r) / C(n, r). Each write is read at once, before anything can bring it to the others.
TEST(Staleness, IsWhatTheCountOfQuorumsSays) {
  for (const quorum::ReadWrite sizes :
       {quorum::ReadWrite{3, 1, 1}, {3, 2, 1}, {3, 1, 2}, {5, 2, 2}, {3, 2, 2}}) {
    SimulatedStore simulator(sizes.n, {.quorums = sizes, .expanding = false, .read_repair = false});
    Random random(1);
    constexpr int reads = 4'000;
    int stale = 0;
    for (int i = 0; i < reads; ++i) {
      const std::string key = std::to_string(i);
      simulator.wait(simulator.put(1 + random.below(sizes.n), key, "v"));
      stale += simulator.wait(simulator.get(1 + random.below(sizes.n), key)).values.empty() ? 1 : 0;
    }
    const double expected = quorum::stale_read(sizes);
    EXPECT_NEAR(static_cast<double>(stale) / reads, expected,
                4 * std::sqrt(expected * (1 - expected) / reads));
  }
}

TEST(Placement, SpreadsKeysAndKeepsMostWhenANodeIsAdded) {
  std::vector<NodeId> nodes;
  for (uint64_t id = 1; id <= 10; ++id) nodes.emplace_back(id);
  const Placement before(nodes, 3);
  nodes.emplace_back(11);
  const Placement after(nodes, 3);
  std::map<NodeId, int> held;
  constexpr int keys = 10'000;
  int moved = 0;
  for (int i = 0; i < keys; ++i) {
    const std::string key = std::to_string(i);
    const std::vector<NodeId> order = before.order(key);
    EXPECT_EQ(std::set<NodeId>(order.begin(), order.end()).size(), 10u);
    for (size_t place = 0; place < 3; ++place) {
      held[order[place]] += 1;
      EXPECT_TRUE(before.holds(order[place], key));
      moved += after.holds(order[place], key) ? 0 : 1;
    }
    EXPECT_FALSE(before.holds(order[3], key));
  }
  for (const auto& [node, count] : held) EXPECT_NEAR(count, 3'000, 1'200) << node.value;
  EXPECT_NEAR(moved, 3.0 * keys / 11, 1'000);  // what the new node takes over, and nothing else
}

}  // namespace
}  // namespace coterie::replicate
