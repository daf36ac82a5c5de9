// See server/state/time_reset.h.
#include <memory>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/view_leases.h"
#include "tests/time/wrong_clocks.h"

namespace coterie::shard::testing {
namespace {

using ::testing::HasSubstr;

void reset_after_correction(WrongClocks& cluster) {
  cluster.step_clocks(Duration{} - clock_error);
  ASSERT_FALSE(cluster.time_is_right());
  ASSERT_EQ(cluster.ask_for_reset(), ok_reply);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.time_is_right(); }));
}

// The first integer after `label`.
int64_t integer_after(const std::string& reply, const std::string& label) {
  return std::atoll(reply.c_str() + reply.find(':', reply.find(label)) + 1);
}

TEST(TimeReset, NoLeaseEndsEarly) { EXPECT_TRUE(leases_survive_a_reset(1, 0)); }

TEST(TimeReset, NoLeaseEndsEarlyAmongTransactionsAcrossGroups) {
  for (uint64_t seed = 1; seed <= 3; ++seed) EXPECT_TRUE(leases_survive_a_reset(seed, 3)) << seed;
}

TEST(TimeReset, ComesByItselfAndNoDeadlineIsMissedMeanwhile) {
  for (const uint64_t groups : {0, 3})
    EXPECT_TRUE(deadlines_hold_after_a_correction(1 + groups, groups)) << groups;
}

TEST(TimeReset, ReachesGroupsThatGetNoRequests) { EXPECT_TRUE(idle_groups_follow_a_correction(1)); }

TEST(TimeReset, ClocksThatAreWronglyBehindRemoveNoKey) {
  EXPECT_TRUE(leases_survive_clocks_that_are_behind(1));
}

TEST(TimeReset, FollowsNeitherOneClockOfTwoNorClocksThatWereNeverSet) {
  WrongClocks cluster(3, 1);
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.run_for(seconds(70));
  cluster.simulation.step_wall_clock(NodeId(2), Duration{} - clock_error);
  cluster.simulation.run_for(seconds(40));
  EXPECT_TRUE(cluster.session({"first"}, seconds(3'600)));
  cluster.step_clocks(milliseconds(clock_error.ms() * 2 - cluster.right_ms()));
  cluster.simulation.run_for(seconds(40));
  EXPECT_TRUE(cluster.session({"second"}, seconds(3'600)));
  EXPECT_EQ(cluster.resets().asked, 0U);
}

TEST(TimeReset, ComesForADataGroupWhoseOnlyClockWasAhead) {
  WrongClocks cluster(3, 1);
  ASSERT_TRUE(cluster.settles_after({.count = 1, .copies = 1}));
  const NodeId member = cluster.health()->groups[1].record.members.at(0);
  cluster.simulation.step_wall_clock(member, clock_error);
  cluster.lease("lease", seconds(300));
  cluster.simulation.step_wall_clock(member, Duration{} - clock_error);
  EXPECT_FALSE(cluster.session({"early"}, seconds(3'600)));
  cluster.simulation.run_for(seconds(10));
  EXPECT_TRUE(cluster.session({"late"}, seconds(3'600)));
  EXPECT_TRUE(cluster.no_lease_ends_early());
}

TEST(TimeReset, TokensKeepRising) { EXPECT_TRUE(tokens_rise_after_a_reset(1)); }

TEST(TimeReset, ChangesNothingWhileTheTimeIsRight) {
  WrongClocks cluster(3, 1);
  cluster.lease("lease", seconds(100));
  const int64_t deadline = cluster.number({"pexpiretime", "lease"});
  for (int i = 0; i < 2; ++i) ASSERT_EQ(cluster.ask_for_reset(), ok_reply);
  EXPECT_EQ(cluster.number({"pexpiretime", "lease"}), deadline);
  EXPECT_EQ(cluster.resets().done, 2U);
  EXPECT_EQ(cluster.resets().total_ms, 0);
}

TEST(TimeReset, FieldsStreamsViewsAndRepliesFollow) {
  WrongClocks cluster(3, 1);
  cluster.ask({"hsetex", "old", "ex", "90000", "fields", "1", "f", "v"});
  cluster.ask({"set", "lost", "v", "ex", "600"});
  cluster.step_clocks(clock_error);
  cluster.ask({"hsetex", "new", "ex", "100", "fields", "1", "f", "v"});
  const int64_t token = cluster.number({"set", "lock", "owner", "ex", "100", "token"});
  const std::string id = cluster.ask({"xadd", "jobs", "*", "f", "v"});
  cluster.ask({"xgroup", "create", "jobs", "g", "0"});
  ASSERT_THAT(cluster.ask({"xreadgroup", "group", "g", "c", "streams", "jobs", ">"}),
              HasSubstr(id));
  cluster.ask({"view", "open"});
  const auto data = [&]() -> const state::StateData& {
    return node::live_state(cluster.node(1).control())->data();
  };
  const int64_t steady_ms = data().steady_ms();
  reset_after_correction(cluster);

  EXPECT_NEAR(integer_after(cluster.ask({"httl", "old", "fields", "1", "f"}), "*"), 90'000, 15);
  EXPECT_NEAR(integer_after(cluster.ask({"httl", "new", "fields", "1", "f"}), "*"), 200, 15);
  EXPECT_EQ(cluster.number({"exists", "lost"}), 0);
  EXPECT_EQ(data().keyspace.revision(0, state::KeyPlace("lock"), 0), Revision(token));
  EXPECT_GT(cluster.ask({"xadd", "jobs", "*", "f", "v"}), id);
  EXPECT_NEAR(data().steady_ms() - steady_ms, 0, 5'000);
  ASSERT_NE(data().views, nullptr);
  EXPECT_NEAR(data().views->next_deadline_ms - cluster.right_ms(), 60'000, 5'000);
  EXPECT_THAT(cluster.ask({"xautoclaim", "jobs", "g", "other", "1000", "0"}), HasSubstr(id));
  cluster.simulation.run_for(seconds(210));
  EXPECT_EQ(cluster.number({"exists", "new", "lock"}), 0);
}

TEST(TimeReset, StreamsForgetIdempotentMessagesOnTime) {
  WrongClocks cluster(3, 1);
  const auto add = [&] { return cluster.ask({"xadd", "jobs", "idmp", "p", "m", "*", "f", "v"}); };
  cluster.step_clocks(clock_error);
  const std::string id = add();
  reset_after_correction(cluster);
  EXPECT_EQ(add(), id);
  cluster.simulation.run_for(seconds(101));  // the default duration is 100 s
  add();
  EXPECT_EQ(cluster.number({"xlen", "jobs"}), 2);
}

TEST(TimeReset, WaitersTimeOutOnTime) {
  WrongClocks cluster(3, 1);
  cluster.ask({"xgroup", "create", "jobs", "g", "0", "mkstream"});
  cluster.step_clocks(clock_error);
  int answered = 0;
  const auto count = [&](const std::string& /*reply*/) { ++answered; };
  cluster.post(2, 1, {"blpop", "list", "20"}, count);
  cluster.post(
      2, 2,
      {"xreadgroup", "group", "g", "block", "block", "20000", "claim", "5", "streams", "jobs", ">"},
      count);
  cluster.simulation.run_for(seconds(1));
  reset_after_correction(cluster);
  cluster.simulation.run_for(seconds(14));
  EXPECT_EQ(answered, 0);
  cluster.simulation.run_for(seconds(6));
  EXPECT_EQ(answered, 2);
}

// The clocks of the peers were heard to be ahead only seconds ago.
TEST(TimeReset, OutlastsTheLossOfItsLeaderAtAnyMoment) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    WrongClocks cluster(3, seed);
    cluster.step_clocks(clock_error);
    cluster.lease("lease", seconds(300));
    cluster.step_clocks(Duration{} - clock_error);
    const NodeId leader = cluster.node(1).leader();
    cluster.post(leader.value, 1, {numbered(state::ask_time_reset_number)});
    ASSERT_TRUE(cluster.run_until([&] { return cluster.resets(leader.value).asked == 1; }));
    cluster.simulation.run_for(microseconds(static_cast<int64_t>(seed * seed * 50)));
    cluster.simulation.crash(leader);
    cluster.simulation.run_for(seconds(3));
    cluster.start_all();
    EXPECT_TRUE(cluster.becomes_ready(1));
    cluster.simulation.run_for(seconds(3));  // for the old leader to catch up
    EXPECT_TRUE(cluster.no_lease_ends_early()) << seed;
    EXPECT_TRUE(cluster.time_is_right()) << seed;
  }
}

TEST(TimeReset, SnapshotsKeepWhatItNeeds) {
  WrongClocks cluster(1, 1);
  const auto save_and_restart = [&] {
    ASSERT_EQ(cluster.save(1), ok_reply);
    const state::TimeResets before = cluster.resets();
    cluster.cycle_power();
    EXPECT_EQ(cluster.resets(), before);
  };
  cluster.lease("before", clock_error + seconds(600));
  cluster.step_clocks(clock_error);
  cluster.lease("during", seconds(300));
  save_and_restart();
  reset_after_correction(cluster);
  save_and_restart();
  EXPECT_TRUE(cluster.no_lease_ends_early());
  EXPECT_TRUE(cluster.time_is_right());
}

// A new group has some of its slots. With some seeds it gets them all at once.
std::unique_ptr<WrongClocks> cluster_amid_a_move() {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    auto cluster = std::make_unique<WrongClocks>(3, seed, 2);
    cluster->step_clocks(clock_error);
    for (int i = 0; i < 40; ++i) cluster->lease("lease" + std::to_string(i), seconds(300));
    cluster->step_clocks(Duration{} - clock_error);
    cluster->change({.count = 1});
    EXPECT_TRUE(cluster->run_until([&] {
      const auto health = cluster->health();
      return health->groups.size() == 4 && health->groups.back().slots > 0;
    }));
    if (!cluster->health()->settled()) return cluster;
  }
  return nullptr;
}

TEST(TimeReset, SlotsMayBeMovingMeanwhile) {
  const std::unique_ptr<WrongClocks> found = cluster_amid_a_move();
  ASSERT_TRUE(found);
  WrongClocks& cluster = *found;
  ASSERT_EQ(cluster.ask_for_reset(), ok_reply);
  ASSERT_TRUE(cluster.settles());
  EXPECT_TRUE(cluster.no_lease_ends_early());
  EXPECT_TRUE(cluster.time_is_right());
  for (int i = 0; i < 40; ++i) EXPECT_LE(cluster.number({"ttl", "lease" + std::to_string(i)}), 600);
}

}  // namespace
}  // namespace coterie::shard::testing
