// Removed keys stay removed, though replicas have missed it; and their tombstones go in the end.
#include <gtest/gtest.h>

#include "coterie/course/algorithms/replicate/replica.h"
#include "coterie/course/algorithms/replicate/simulated_store_for_test.h"

namespace coterie::replicate {
namespace {

constexpr Options comparing{.anti_entropy_every = seconds(1), .hints_most = 0};

Options forgetting() {
  Options options = comparing;
  options.tombstones_kept = seconds(60);
  return options;
}

TEST(Remove, TakesAwayWhatItsContextTellsOf) {
  SimulatedStore simulator(3, {});
  const Context seen = simulator.wait(simulator.put(1, "k", "old")).context;
  simulator.spread(2, "k", "unseen");
  const Answer removed = simulator.wait(simulator.remove(3, "k", seen));
  EXPECT_EQ(removed.outcome, Outcome::done);
  EXPECT_EQ(removed.values, Texts{"unseen"});
  EXPECT_EQ(simulator.wait(simulator.get(1, "k")).values, Texts{"unseen"});
  EXPECT_EQ(simulator.wait(simulator.remove(1, "k", removed.context)).values, Texts{});
  EXPECT_EQ(simulator.store(1).conflicts(), 0u);
  EXPECT_EQ(simulator.wait(simulator.put(2, "k", "again")).values, Texts{"again"});
}

TEST(Remove, WithLastWriterWinsTakesAwayAll) {
  SimulatedStore simulator(3, {.conflicts = Conflicts::last_writer_wins});
  simulator.spread(1, "k", "old");
  EXPECT_EQ(simulator.wait(simulator.remove(2, "k", {})).values, Texts{});
  EXPECT_EQ(simulator.wait(simulator.get(3, "k")).values, Texts{});
}

// One replica has the old value still, and tells the others.
TEST(Remove, AReplicaThatMissedItDoesNotBringTheValueBack) {
  for (const Conflicts conflicts : {Conflicts::siblings, Conflicts::last_writer_wins}) {
    Options options = comparing;
    options.conflicts = conflicts;
    SimulatedStore simulator(3, options);
    const Context seen = simulator.spread(1, "k", "old");
    simulator.partition({NodeId(3)});
    simulator.wait(simulator.remove(1, "k", seen));
    simulator.run_for(seconds(1));
    EXPECT_EQ(simulator.store(3).versions("k").values(), Texts{"old"});
    ASSERT_TRUE(simulator.agree_after_healing(seconds(60)));
    EXPECT_EQ(simulator.store(1).versions("k").values(), Texts{});
    EXPECT_EQ(simulator.store(1).size(), 1u);  // the tombstone, for ever
  }
}

TEST(Tombstones, AreForgottenByAll) {
  SimulatedStore simulator(3, forgetting());
  for (uint64_t i = 0; i < 100; ++i) {
    const std::string key = std::to_string(i);
    const Context seen = simulator.wait(simulator.put(1 + i % 3, key, "v")).context;
    simulator.wait(simulator.remove(1 + i / 3 % 3, key, seen));
  }
  simulator.run_for(seconds(59));
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(simulator.store(id).size(), 100u);
  simulator.run_for(seconds(5));
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(simulator.store(id).size(), 0u);
}

// Node 1 has forgotten all of the key, and yet what it writes now is not taken for something that
// an earlier reader has seen.
TEST(Tombstones, WritesAreCountedOnAfterThem) {
  SimulatedStore simulator(3, forgetting());
  const Context early = simulator.wait(simulator.put(1, "k", "old")).context;
  simulator.wait(simulator.remove(1, "k", early));
  simulator.run_for(seconds(70));
  ASSERT_EQ(simulator.store(1).size(), 0u);
  // Not after a restart either: the disk has forgotten the key, and knows the count.
  simulator.stop(1);
  simulator.restart(NodeId(1));
  simulator.wait(simulator.put(1, "k", "new"));
  const Texts values = simulator.wait(simulator.put(1, "k", "late", early)).values;
  EXPECT_EQ(values, (Texts{"new", "late"}));
}

// Node 1 forgets half a minute before the others, and does not take it back from them.
TEST(Tombstones, AreNotTakenBackFromAClockThatIsBehind) {
  SimulatedStore simulator(3, forgetting());
  simulator.wait(simulator.remove(2, "k", {}));
  simulator.step_wall_clock(NodeId(1), seconds(30));
  simulator.run_for(seconds(35));
  EXPECT_EQ(simulator.store(1).size(), 0u);
  EXPECT_EQ(simulator.store(2).size(), 1u);
  EXPECT_FALSE(simulator.run_until([&] { return simulator.store(1).size() > 0; }, seconds(60)));
  EXPECT_EQ(simulator.store(2).size(), 0u);
}

// A hint keeps its tombstone until it is handed over, however long that takes.
TEST(Tombstones, WaitForThoseWhoseHintIsKept) {
  Options options = forgetting();
  options.hints_most = 10;
  options.quorums = {2, 1, 1};
  SimulatedStore simulator(2, options);
  const Context seen = simulator.spread(1, "k", "old");
  simulator.stop(2);
  simulator.wait(simulator.remove(1, "k", seen));
  simulator.run_for(seconds(300));
  EXPECT_EQ(simulator.store(1).size(), 1u);
  simulator.restart(NodeId(2));
  simulator.run_for(seconds(10));
  EXPECT_EQ(simulator.store(1).size() + simulator.store(2).size(), 0u);
}

// What Options::tombstones_kept says of its limit.
TEST(Tombstones, WhoWasAwayForLongerBringsTheValueBack) {
  SimulatedStore simulator(3, forgetting());
  const Context seen = simulator.spread(1, "k", "undead");
  simulator.stop(3);
  simulator.wait(simulator.remove(1, "k", seen));
  simulator.run_for(seconds(70));
  EXPECT_EQ(simulator.store(1).size(), 0u);
  simulator.restart(NodeId(3));
  ASSERT_TRUE(simulator.run_until([&] { return simulator.agree(); }, seconds(60)));
  EXPECT_EQ(simulator.store(1).versions("k").values(), Texts{"undead"});
}

}  // namespace
}  // namespace coterie::replicate
