// What a client sees: values, conflicts, and honest answers on both sides of a cut.
#include "coterie/course/algorithms/replicate/replica.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/course/algorithms/replicate/simulated_store_for_test.h"

namespace coterie::replicate {
namespace {

TEST(Replica, AnyNodeReadsWhatAnyNodeWrote) {
  SimulatedStore simulator(3, {});
  EXPECT_EQ(simulator.wait(simulator.get(2, "k")).values, Texts{});
  const Answer written = simulator.wait(simulator.put(1, "k", "v"));
  EXPECT_EQ(written.outcome, Outcome::done);
  EXPECT_EQ(written.values, Texts{"v"});
  const Answer read = simulator.wait(simulator.get(3, "k"));
  EXPECT_EQ(read.values, Texts{"v"});
  EXPECT_EQ(read.context, written.context);
}

TEST(Replica, ARequestCostsARound) {
  SimulatedStore simulator(3, {});
  simulator.wait(simulator.put(1, "k", "v"));
  EXPECT_EQ(simulator.now(), Instant{milliseconds(2).ns});
  simulator.run_for(seconds(1));
  EXPECT_EQ(simulator.sent(), 4u);  // 2 (n - 1)
  simulator.wait(simulator.get(2, "k"));
  simulator.run_for(seconds(1));
  EXPECT_EQ(simulator.sent(), 8u);
}

TEST(Replica, KeepsBothValuesUntilSomebodyHasSeenBoth) {
  SimulatedStore simulator(3, {});
  const uint64_t left = simulator.put(1, "k", "left"), right = simulator.put(3, "k", "right");
  simulator.wait(left), simulator.wait(right);
  simulator.run_for(milliseconds(10));
  const Answer conflict = simulator.wait(simulator.get(2, "k"));
  EXPECT_THAT(conflict.values, testing::UnorderedElementsAre("left", "right"));
  EXPECT_EQ(simulator.store(2).conflicts(), 1u);
  EXPECT_EQ(simulator.wait(simulator.put(2, "k", "both", conflict.context)).values, Texts{"both"});
  simulator.run_for(milliseconds(10));
  EXPECT_TRUE(simulator.agree());
  EXPECT_EQ(simulator.store(1).conflicts(), 0u);
}

// The levels trade waiting for certainty: one answers at once, all waits for the slowest.
TEST(Replica, LevelsWaitForAsManyAsTheySay) {
  SimulatedStore simulator(3, {});
  simulator.set_path(NodeId(3), NodeId(1), {.delay = sim::Delay::constant(milliseconds(20))});
  const auto takes = [&](Level level) {
    const Instant start = simulator.now();
    simulator.wait(simulator.put(1, "k", "v", {}, level));
    const Duration written = simulator.now() - start;
    simulator.wait(simulator.get(1, "k", level));
    EXPECT_EQ(simulator.now() - start, written * 2);
    simulator.run_for(seconds(1));
    return written;
  };
  EXPECT_EQ(takes(Level::one), Duration{});
  EXPECT_EQ(takes(Level::quorum), milliseconds(2));
  EXPECT_EQ(takes(Level::standard), milliseconds(2));
  EXPECT_EQ(takes(Level::all), milliseconds(21));
}

// The minority's first write has reached its coordinator and might still spread: that is not
// "failed". Afterwards the node knows that it is alone, and nothing is begun.
TEST(Cut, QuorumsServeTheMajorityAndAnswerTheMinorityHonestly) {
  SimulatedStore simulator(3, {});
  const Context seen = simulator.spread(2, "k", "old");
  simulator.partition({NodeId(1)});
  const Answer first = simulator.wait(simulator.put(1, "k", "lonely", seen));
  EXPECT_EQ(first.outcome, Outcome::unknown);
  EXPECT_EQ(simulator.now(), Instant{milliseconds(1012).ns});
  const Answer second = simulator.wait(simulator.put(1, "k", "refused"));
  EXPECT_EQ(second.outcome, Outcome::failed);
  EXPECT_EQ(second.reason, "too few replicas are heard");
  EXPECT_EQ(simulator.wait(simulator.get(1, "k")).outcome, Outcome::failed);
  EXPECT_EQ(simulator.now(), Instant{milliseconds(1012).ns});
  EXPECT_EQ(simulator.wait(simulator.put(3, "k", "new", seen)).outcome, Outcome::done);
  ASSERT_TRUE(simulator.agree_after_healing(seconds(1)));
  const Texts values = simulator.wait(simulator.get(1, "k")).values;
  // Both writers had seen "old"
  EXPECT_THAT(values, testing::UnorderedElementsAre("lonely", "new"));
}

TEST(Cut, WithoutFailFastEachRequestTakesItsTime) {
  SimulatedStore simulator(3, {.fail_fast = false});
  simulator.partition({NodeId(1)});
  for (int i = 1; i <= 3; ++i) {
    const Answer answer = simulator.wait(simulator.get(1, "k"));
    EXPECT_EQ(answer.outcome, Outcome::failed);
    EXPECT_EQ(answer.reason, "too few replicas have answered");
    EXPECT_EQ(simulator.now(), Instant{seconds(i).ns});
  }
}

// With level one both sides go on, and both writes are there after the cut.
TEST(Cut, OneReplicaIsEnoughOnBothSides) {
  SimulatedStore simulator(3, {});
  simulator.partition({NodeId(1)});
  EXPECT_EQ(simulator.wait(simulator.put(1, "k", "left", {}, Level::one)).outcome, Outcome::done);
  EXPECT_EQ(simulator.wait(simulator.put(2, "k", "right", {}, Level::one)).outcome, Outcome::done);
  simulator.run_for(seconds(1));
  EXPECT_EQ(simulator.wait(simulator.get(1, "k", Level::one)).values, Texts{"left"});
  EXPECT_EQ(simulator.wait(simulator.get(3, "k", Level::one)).values, Texts{"right"});
  EXPECT_FALSE(simulator.agree());
  ASSERT_TRUE(simulator.agree_after_healing(seconds(1)));
  EXPECT_EQ(simulator.wait(simulator.get(2, "k", Level::one)).values.size(), 2u);
}

TEST(Cut, TheLastWriterWinsAndTheOtherWriteIsLost) {
  SimulatedStore simulator(3, {.conflicts = Conflicts::last_writer_wins});
  simulator.partition({NodeId(1)});
  simulator.run_for(milliseconds(1));
  EXPECT_EQ(simulator.wait(simulator.put(1, "k", "left", {}, Level::one)).outcome, Outcome::done);
  simulator.run_for(milliseconds(1));
  EXPECT_EQ(simulator.wait(simulator.put(2, "k", "right", {}, Level::one)).outcome, Outcome::done);
  simulator.run_for(seconds(1));
  ASSERT_TRUE(simulator.agree_after_healing(seconds(1)));
  for (uint64_t node = 1; node <= 3; ++node)
    EXPECT_EQ(simulator.wait(simulator.get(node, "k")).values, Texts{"right"});
  EXPECT_EQ(simulator.store(1).conflicts(), 0u);  // nothing shows that there was one
}

// No cut, no crash, one write after the other; and the first wins, because its coordinator's clock
// is ahead.
TEST(LastWriterWins, AClockThatIsAheadBuriesWhatComesLater) {
  SimulatedStore simulator(3, {.conflicts = Conflicts::last_writer_wins});
  simulator.step_wall_clock(NodeId(1), seconds(1));
  simulator.wait(simulator.put(1, "k", "first"));
  simulator.run_for(milliseconds(500));
  const Answer second = simulator.wait(simulator.put(2, "k", "second"));
  EXPECT_EQ(second.outcome, Outcome::done);
  EXPECT_EQ(second.values, Texts{"first"});
  simulator.run_for(seconds(1));
  EXPECT_EQ(simulator.wait(simulator.put(3, "k", "third")).values, Texts{"third"});
}

TEST(Repair, AReadBringsWhatAReplicaLacks) {
  for (const bool repair : {true, false}) {
    SimulatedStore simulator(3, {.read_repair = repair, .hints_most = 0});
    simulator.block(NodeId(1), NodeId(3));
    simulator.wait(simulator.put(1, "k", "v"));
    simulator.run_for(seconds(1));
    EXPECT_EQ(simulator.store(3).size(), 0u);
    simulator.wait(simulator.get(2, "k"));
    simulator.run_for(seconds(1));
    EXPECT_EQ(simulator.store(3).size(), repair ? 1u : 0u);
    EXPECT_EQ(simulator.machine(NodeId(2)).counts().repairs, repair ? 1u : 0u);
  }
}

// Whoever asks only as many as must answer, asks another one when one of them is silent; when it
// writes back what it has read, too.
TEST(Replica, AsksAnotherWhenOneIsSilent) {
  SimulatedStore simulator(4, {.quorums = {4, 1, 3}, .expanding = false, .write_back = true});
  simulator.stop(4);
  Instant start = simulator.now();
  for (int i = 0; i < 50; ++i) {
    EXPECT_EQ(simulator.wait(simulator.put(1, std::to_string(i), "v")).outcome, Outcome::done);
    EXPECT_EQ(simulator.wait(simulator.get(2, std::to_string(i))).outcome, Outcome::done);
    if (i == 25) start = simulator.now();
  }
  // It is known by now, and costs no time
  EXPECT_LT(simulator.now() - start, milliseconds(24 * 6 + 1));
}

// Both phases of a read may meet a silent replica, and each has patience once.
TEST(Replica, EachPhaseOfAReadHasItsPatience) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SimulatedStore simulator(
        5, {.quorums = {5, 1, 3}, .expanding = false, .write_back = true, .seed = seed});
    simulator.stop(4), simulator.stop(5);
    EXPECT_EQ(simulator.wait(simulator.get(1, "k")).outcome, Outcome::done);
    EXPECT_LE(simulator.now(), Instant{milliseconds(104).ns});
  }
}

// A replica that answers both phases in time is not taken for silent, though together they take
// longer than the patience.
TEST(Replica, PatienceBeginsAnewWhenAReadWritesBack) {
  SimulatedStore simulator(3, {.quorums = {3, 3, 3}, .write_back = true, .hints_most = 0},
                           {.path = {.delay = sim::Delay::constant(milliseconds(20))}});
  simulator.block(NodeId(1), NodeId(3));
  simulator.wait(simulator.put(1, "k", "v", {}, Level::quorum));
  simulator.run_for(seconds(1));
  const Instant start = simulator.now();
  const uint64_t read = simulator.get(2, "k");
  simulator.run_for(milliseconds(60));
  EXPECT_FALSE(simulator.machine(NodeId(2)).silent(NodeId(3)));
  EXPECT_EQ(simulator.wait(read).values, Texts{"v"});
  EXPECT_EQ(simulator.now() - start, milliseconds(80));
}

// Node 2 confirms a write of node 1's earlier incarnation when node 1 waits for another to be
// confirmed.
TEST(Replica, AnAnswerToAnEarlierIncarnationCountsForNothing) {
  SimulatedStore simulator(2, {.quorums = {2, 2, 2}});
  simulator.set_path(NodeId(1), NodeId(2), {.delay = sim::Delay::constant(milliseconds(20))});
  simulator.put(1, "a", "v");
  simulator.stop(1);
  simulator.run_for(milliseconds(1));
  simulator.restart(NodeId(1));
  simulator.block(NodeId(1), NodeId(2));
  EXPECT_EQ(simulator.wait(simulator.put(1, "b", "v")).outcome, Outcome::unknown);
}

TEST(Limits, AreAnsweredAsNotExecuted) {
  SimulatedStore simulator(
      3, {.keys_most = 2, .requests_most = 3, .siblings_most = 2, .bytes_most = 10});
  const auto refused = [](const Answer& answer) {
    EXPECT_EQ(answer.outcome, Outcome::failed);
    EXPECT_EQ(answer.values, Texts{});
    return answer.reason;
  };
  EXPECT_EQ(refused(simulator.wait(simulator.put(1, "k", "0123456789"))),
            "key and value are too long");
  simulator.wait(simulator.put(1, "a", "1"));
  simulator.wait(simulator.put(1, "a", "2"));
  EXPECT_EQ(refused(simulator.wait(simulator.put(1, "a", "3"))),
            "too many siblings: read them, and write with their context");
  EXPECT_EQ(simulator.wait(simulator.get(1, "a")).values, (Texts{"1", "2"}));
  simulator.wait(simulator.put(1, "b", "1"));
  EXPECT_EQ(refused(simulator.wait(simulator.put(1, "c", "1"))), "no room for another key");
  simulator.run_for(seconds(1));
  for (int i = 0; i < 3; ++i) simulator.get(1, "a");
  EXPECT_EQ(refused(simulator.wait(simulator.get(1, "a"))),
            "too many requests under way: try later");
  simulator.run_for(seconds(1));
  EXPECT_EQ(simulator.wait(simulator.get(1, "a")).outcome, Outcome::done);
}

// A replica whose store is full does not confirm, so the write counts on the others.
TEST(Limits, AFullReplicaDoesNotConfirm) {
  SimulatedStore simulator(3, {.keys_most = 1});
  simulator.partition({NodeId(3)});
  simulator.wait(simulator.put(3, "other", "1", {}, Level::one));
  simulator.heal();
  EXPECT_EQ(simulator.wait(simulator.put(1, "k", "v")).outcome, Outcome::done);
  EXPECT_EQ(simulator.wait(simulator.put(1, "k", "w", {}, Level::all)).outcome, Outcome::unknown);
}

TEST(Replica, ACopyGoesOnAlike) {
  SimulatedStore simulator(3, {.anti_entropy_every = milliseconds(100)});
  simulator.wait(simulator.put(1, "k", "v"));
  Replica original = simulator.machine(NodeId(1)), copy = original;
  for (Replica* one : {&original, &copy}) {
    Replica::Effects out;
    for (int i = 0; i < 10; ++i)
      one->step(Put{1, "k", std::to_string(i), {}}, {Instant{i}, WallTime{i}}, out);
  }
  EXPECT_EQ(original.store().digest(), copy.store().digest());
  EXPECT_EQ(original.next_deadline(), copy.next_deadline());
}

}  // namespace
}  // namespace coterie::replicate
