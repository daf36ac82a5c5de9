// The planted bugs of the traps in docs/internals/testing/shards.md, each sought by the clients that are aimed at it.
#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/base/test_golden.h"
#include "coterie/base/test_paths.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/shard/groups/groups_test_util.h"
#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/tools/trial/trial.h"
#include "tests/mutants/hunt.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::trial {
namespace {

struct Trap {
  std::string bug;
  ShardClientKind workload;
  std::set<FaultKind> faults;
  uint64_t first_seed = 1;
};
void PrintTo(const Trap& trap, std::ostream* out) { *out << trap.bug; }

Plan plan_for(const Trap& trap, uint64_t seed) {
  PlanOptions options = sharded_plan_options(3);
  options.seed = seed;
  options.workload = trap.workload;
  options.faults = !trap.faults.empty();
  options.only = trap.faults;
  Plan plan = draw_plan(options);
  plan.freeze = false;
  return plan;
}

class ShardMutants : public ::testing::TestWithParam<Trap> {};

TEST_P(ShardMutants, IsFound) {
  for (uint64_t seed = GetParam().first_seed; seed <= 80; ++seed) {
    const Plan plan = plan_for(GetParam(), seed);
    const std::optional<Found> found = try_plan(GetParam().bug, plan);
    if (!found) continue;
    fmt::print("{}, seed {}: {}\n", GetParam().bug, seed, found->reason);
    const std::optional<Found> anyway = try_plan("", plan);
    ASSERT_FALSE(anyway) << "the run also fails without the bug: " << anyway->reason;
    return;
  }
  FAIL() << "no run has found it";
}

std::vector<Trap> traps() {
  using enum ShardClientKind;
  using F = FaultKind;
  return {{"shard-move-skips-last-round", accounts, {}},
          {"distance-lock-waits-for-any-rank", waiters, {}},
          {"shard-ownership-unchecked", lists, {}},
          {"shard-replica-deleted-before-removal", lists, {F::crash, F::partition}, 6},
          {"shard-source-keeps-keys", census, {}},
          {"shard-restart-keeps-values", accounts, {}},
          {"shard-read-ignores-locks", lists, {F::slow, F::late, F::stall}},
          {"shard-read-part-ignores-locks", accounts, {}},
          {"shard-census-misses-moved-slots", census, {}},
          {"shard-revision-not-carried", tokens, {}, 64},
          {"shard-time-not-carried", tokens, {F::step, F::drift}},
          {"shard-once-not-kept", retries, {}},
          {"shard-late-names-stay-behind", retries, {}},
          {"shard-message-overtakes", messages, {F::slow, F::late, F::stall}, 7},
          {"shard-subscription-confirmed-early", messages, {}},
          {"shard-imported-keys-visible", census, {}},
          {"shard-move-misses-flush", flushes, {}},
          {"shard-flush-misses-moved-slots", flushes, {}},
          {"shard-script-calls-unchecked", accounts, {}},
          // Seed 1 makes a snapshot after nearly every entry, and takes minutes with these scripts.
          {"shard-late-key-seen-at-old-time", chains, {}, 2},
          {"shard-step-at-own-time", deadlines, {}},
          {"shard-locked-key-expires", deadlines, {}},
          {"shard-locked-key-evicted", evictions, {}},
          {"shard-snapshot-wants-rising-revisions", creations, {}},
          {"shard-scan-misses-acknowledged-write", pipelines, {}},
          {"shard-staged-script-keys-unlocked", pipelines, {}},
          {"shard-pipeline-overtakes", order, {}},
          {"shard-watch-misses-move", creations, {}},
          {"shard-rehash-without-lock", accounts, {}},
          {"shard-scan-misses-rehash", census, {}},
          {"shard-feed-ends-in-halves", feeds, {}}};
}

INSTANTIATE_TEST_SUITE_P(Planted, ShardMutants, ::testing::ValuesIn(traps()),
                         [](const auto& one) { return test_name_of(one.param.bug); });

// The first failure whose reason has this `start`. The control group would show the bug before there are
// data groups, so it begins halfway through each run. Without faults nothing is lost, and replicas agree.
TrialReport late_failure(const std::string& bug, const PlannedClient& client,
                         std::string_view start = "group ") {
  TrialOptions options;
  options.watch = [&](sim::Simulation& simulation) {
    simulation.after(milliseconds(1'500), [&] { EXPECT_TRUE(choose_mutant(bug)); });
  };
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Plan plan = plan_for({bug, ShardClientKind::lists, {}}, seed);
    for (auto& [number, planned] : plan.clients) planned = client;
    plan.shard_first = true;
    TrialReport report = run_trial(plan, options);
    choose_mutant("");
    if (!report.reason.starts_with(start)) continue;
    fmt::print("{}, seed {}: {}\n", bug, seed, report.reason);
    EXPECT_TRUE(run_trial(plan).passed()) << "the run also fails without " << bug;
    return report;
  }
  return {};
}

TEST(DataGroups, AreHeldToThePromises) {
  for (const char* bug : {"reply-before-sync", "commit-when-appended", "fsync-skipped"})
    EXPECT_TRUE(late_failure(bug, {}).promise) << bug;
}

TEST(DataGroups, AreJudgedByTheModel) {
  PlannedClient client;
  client.kind = workload::Kind::priorities;
  const TrialReport report = late_failure("bzpopmin-takes-highest", client);
  EXPECT_NE(report.reason.find("the model expects"), std::string::npos) << report.reason;
}

TEST(CommandsAcrossGroups, AreJudgedByTheModel) {
  PlannedClient client;
  client.across = ShardClientKind::crossings;
  EXPECT_FALSE(late_failure("rename-drops-deadline", client, "around RENAME").passed());
}

// Whether some run fails with this in its reason.
bool shows_as(const Trap& trap, std::string_view words, bool readers = false) {
  for (uint64_t seed = trap.first_seed; seed <= 20; ++seed) {
    Plan plan = plan_for(trap, seed);
    plan.readers = readers;
    const std::optional<Found> found = try_plan(trap.bug, plan);
    if (!found || found->reason.find(words) == std::string::npos) continue;
    fmt::print("{}, seed {}: {}\n", trap.bug, seed, found->reason);
    const std::optional<Found> anyway = try_plan("", plan);
    if (anyway) fmt::print("the run also fails without the bug: {}\n", anyway->reason);
    return !anyway;
  }
  return false;
}

TEST(ShardedReplies, AreThoseOfOneServer) {
  EXPECT_TRUE(
      shows_as({"shard-restart-keeps-values", ShardClientKind::lists, {}}, "one server answers"));
}

TEST(ShardedReplies, KeepTheOrderOfTheirConnection) {
  EXPECT_TRUE(shows_as({"shard-pipeline-overtakes", ShardClientKind::order, {}},
                       "the log does not explain"));
}

TEST(ShardedReplies, RespectWatch) {
  EXPECT_TRUE(
      shows_as({"shard-watch-misses-move", ShardClientKind::creations, {}}, "changed after WATCH"));
  EXPECT_TRUE(
      shows_as({"shard-move-fails-watch", ShardClientKind::creations, {}}, "nobody has written"));
}

TEST(ShardedReplies, AreCheckedForSteadyReaders) {
  EXPECT_TRUE(
      shows_as({"shard-read-ignores-locks", ShardClientKind::accounts, {}}, ": dump ", true));
}

TEST(ShardedRecipes, AreJudged) {
  PlanOptions drawn = sharded_plan_options(3);
  drawn.seed = drawn.clients = 1;
  drawn.recipes = 10;
  drawn.shard_first = true;
  drawn.faults = false;
  const Plan plan = draw_plan(drawn);
  EXPECT_EQ(run_trial(plan).reason, "");
  TrialOptions options;
  options.edit_recipe = [](std::string& source) {
    constexpr std::string_view waking = "      wake(line, request)\n";
    if (const size_t at = source.find(waking); at != std::string::npos)
      source.erase(at, waking.size());
  };
  const std::string reason = run_trial(plan, options).reason;
  EXPECT_NE(reason.find("not woken"), std::string::npos) << reason;
}

// Random runs rarely meet the moments that these two need. Each is true of a correct cluster.
bool a_failed_transaction_leaves_nothing() {
  for (uint64_t entry = 1; entry <= 6; ++entry) {
    shard::MemoryCluster cluster(1, 4);
    cluster.run({"mset", "a", "old", "b", "old"});
    cluster.expect_clean();
    cluster.unanswered_entry = cluster.entries() + entry;
    const std::string reply = cluster.run({"msetex", "2", "a", "new", "b", "new"});
    const bool may_have_run = reply == ":1\r\n" || reply.starts_with("-UNKNOWN");
    const std::string a = cluster.run({"get", "a"}), b = cluster.run({"get", "b"});
    if (a != b || (!may_have_run && a != "$3\r\nold\r\n")) return false;
  }
  return true;
}

bool a_leader_that_is_cut_off_serves_no_read() {
  shard::testing::GroupsCluster cluster(3);
  cluster.add_group({1, 2, 3});
  EXPECT_TRUE(cluster.settles_on({1, 2, 3}));
  cluster.give_catalog();
  cluster.simulation.partition({NodeId(1)});
  return cluster.await(cluster.send_get(1, false)).starts_with("-CLUSTERDOWN");
}

TEST(ShardSchedules, FindTheOthers) {
  const std::pair<const char*, bool (*)()> cases[] = {
      {"shard-unknown-commit-told-as-failed", a_failed_transaction_leaves_nothing},
      {"shard-leader-reads-unconfirmed", a_leader_that_is_cut_off_serves_no_read}};
  for (const auto& [name, holds] : cases) {
    EXPECT_TRUE(holds()) << name;
    ASSERT_TRUE(choose_mutant(name));
    EXPECT_FALSE(holds()) << name;
    choose_mutant("");
  }
}

TEST(ShardBugs, EachIsSoughtBySomeTest) {
  std::string lists;
  for (const std::string file :
       {"shard_mutants_test.cc", "shard_feed_mutants_test.cc", "shard_bugs.cmake"})
    lists += file_text(source_path("tests/mutants/" + file));
  for (const std::string& name : mutants_named("shard-"))
    EXPECT_TRUE(lists.contains(name.substr(name.find('-') + 1))) << name;
}

}  // namespace
}  // namespace coterie::trial
