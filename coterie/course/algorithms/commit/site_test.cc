// Two-phase and three-phase commit: their rules one by one, then seeded faults under the checker.
#include <gtest/gtest.h>

#include "coterie/course/algorithms/commit/cluster/site_cluster.h"
#include "coterie/course/algorithms/commit/three_phase.h"
#include "coterie/course/algorithms/commit/two_phase.h"

namespace coterie::commit {

namespace {

using enum State;
using States = std::vector<State>;
constexpr NodeId coordinator(1), ann(2), ben(3);

// A transaction that has begun. Each message takes 1 ms.
template <class Protocol>
struct Begun : SiteCluster<Protocol> {
  explicit Begun(int64_t ms, const SiteClusterOptions& options = {})
      : SiteCluster<Protocol>(options) {
    this->begin();
    this->world().run_for(milliseconds(ms));
  }
  States in_the_end() {
    this->world().run_for(seconds(30));
    States states;
    for (const NodeId site : this->sites())
      states.push_back(this->log(site).empty() ? working : this->log(site).back());
    return states;
  }
};

TEST(TwoPhaseCommit, TakesThreeDelaysAndThreeMessagesForEachParticipant) {
  Begun<TwoPhase> run(3, {.participants = 4});
  EXPECT_EQ(run.log(coordinator), (States{collecting, committed}));
  EXPECT_EQ(run.log(ben), (States{prepared, committed}));
  EXPECT_EQ(run.in_the_end(), States(5, committed));
  EXPECT_EQ(run.world().sent(), 12u);
}

TEST(TwoPhaseCommit, OneVoteAgainstAbortsAtOnce) {
  Begun<TwoPhase> run(3, {.votes_no = ben});
  EXPECT_EQ(run.log(ann), (States{prepared, aborted}));
  EXPECT_EQ(run.log(ben), States{aborted});
}

TEST(TwoPhaseCommit, RepeatedVotesAndStrangersDoNotCount) {
  Begun<TwoPhase> run(0);
  run.world().crash(ben);
  run.world().input(coordinator, Received<SiteMessage>{ann, SiteMessage::yes});
  run.world().input(coordinator, Received<SiteMessage>{NodeId(9), SiteMessage::commit});
  EXPECT_EQ(run.in_the_end(), (States{aborted, aborted, working}));
}

TEST(TwoPhaseCommit, BlocksUntilTheCoordinatorHasReadItsLog) {
  for (const bool has_decided : {false, true}) {
    Begun<TwoPhase> run(1);
    run.world().partition({coordinator});
    if (has_decided) run.world().run_for(milliseconds(1));
    run.world().crash(coordinator);
    run.world().heal();
    EXPECT_EQ(run.in_the_end(), (States{has_decided ? committed : collecting, prepared, prepared}));
    run.world().restart(coordinator);
    EXPECT_EQ(run.in_the_end(), States(3, has_decided ? committed : aborted));
  }
}

TEST(TwoPhaseCommit, ARestartedParticipantLearnsTheDecisionFromAnother) {
  Begun<TwoPhase> run(2);
  run.world().crash(coordinator), run.world().crash(ben);
  run.world().restart(ben);
  EXPECT_EQ(run.in_the_end(), States(3, committed));
}

TEST(TwoPhaseCommit, AHeuristicAbortCanViolateAtomicity) {
  Begun<TwoPhase> run(2);
  run.world().input(ben, HeuristicAbort{});
  EXPECT_EQ(check_atomicity(run.history()).why, "site 1 committed, and then site 3 aborted");
}

TEST(ThreePhaseCommit, TakesFiveDelaysAndFiveMessagesForEachParticipant) {
  Begun<ThreePhase> run(5, {.participants = 4});
  EXPECT_EQ(run.log(ben), (States{prepared, precommitted, committed}));
  EXPECT_EQ(run.in_the_end(), States(5, committed));
  EXPECT_EQ(run.world().sent(), 20u);
}

TEST(ThreePhaseCommit, SurvivorsAbortIfNoneIsPrecommitted) {
  Begun<ThreePhase> run(1);
  run.world().crash(coordinator);
  EXPECT_EQ(run.in_the_end(), (States{collecting, aborted, aborted}));
}

TEST(ThreePhaseCommit, SurvivorsCommitIfOneIsPrecommitted) {
  Begun<ThreePhase> run(1);
  run.world().block(coordinator, ann);
  run.world().run_for(milliseconds(1));
  run.world().crash(coordinator);
  EXPECT_EQ(run.in_the_end(), (States{precommitted, committed, committed}));
}

TEST(ThreePhaseCommit, AfterATotalFailureItWaitsForAll) {
  Begun<ThreePhase> run(3);
  for (const NodeId site : run.sites()) run.world().crash(site);
  run.world().restart(ann), run.world().restart(ben);
  EXPECT_EQ(run.in_the_end(), States(3, precommitted));
  run.world().restart(coordinator);
  EXPECT_EQ(run.in_the_end(), States(3, aborted));
}

TEST(ThreePhaseCommit, APartitionSplitsTheDecision) {
  Begun<ThreePhase> run(1);
  run.world().partition({ben});
  EXPECT_EQ(run.in_the_end(), (States{committed, committed, aborted}));
}

// Sites crash between any two messages. Returns how many transactions committed.
template <class Protocol>
int run_with_crashes(const sim::Path& path, bool partitions, bool restarts) {
  int commits = 0;
  for (uint64_t seed = 1; seed <= 10'000 && !testing::Test::HasFailure(); ++seed) {
    Random random(seed);
    SiteCluster<Protocol> run({.participants = 1 + seed % 4,
                               .votes_no = NodeId(random.below(30)),
                               .network = {seed, path}});
    auto& world = run.world();
    const auto soon = [&] { return milliseconds(random.between(0, 2'000)); };
    world.on_event([&](const sim::TraceEvent& event, const SiteMessage* message) {
      const NodeId site = event.node;
      if (message == nullptr || !world.running(site) || event.when.ns > seconds(5).ns) return;
      if (!random.chance(0.06)) return;
      world.crash(site);
      if (restarts) world.after(soon(), [&world, site] { world.restart(site); });
    });
    if (partitions) world.after(soon(), [&] { world.partition({NodeId(1 + random.below(2))}); });
    world.after(seconds(5), [&] { world.heal(); });
    run.begin();
    world.run_for(seconds(60));
    EXPECT_EQ(check_atomicity(run.history()).why, "") << "seed " << seed;
    for (const NodeId site : run.sites())
      EXPECT_TRUE(!world.running(site) || world.machine(site).decided()) << "seed " << seed;
    commits += !run.log(ann).empty() && run.log(ann).back() == committed ? 1 : 0;
  }
  return commits;
}

TEST(TwoPhaseCommit, IsAtomicUnderAllFaultsAndEndsOnceTheyDo) {
  const sim::Path path{sim::Delay::exponential({}, milliseconds(60)), 0.05, 0.1};
  EXPECT_GT(run_with_crashes<TwoPhase>(path, true, true), 2'000);
}

TEST(ThreePhaseCommit, IsAtomicUnderCrashesAndEverySurvivorDecides) {
  const sim::Path path{sim::Delay::uniform({}, milliseconds(149)), 0, 0.1};
  EXPECT_GT(run_with_crashes<ThreePhase>(path, false, false), 2'000);
  EXPECT_GT(run_with_crashes<ThreePhase>(path, false, true), 2'000);
}

}  // namespace

}  // namespace coterie::commit
