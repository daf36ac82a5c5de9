// Recovery from one surviving replica: what it reports, and the cluster that it starts.
#include "coterie/server/node/group/force_new_cluster.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/lone_replica_test_util.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::node::testing {
namespace {

Entry stamped(uint64_t index) { return stamp_entry(index, 2, static_cast<int64_t>(1'000 + index)); }

Entry request_entry(uint64_t index) {
  Entry header = stamped(index);
  header.kind = EntryKind::commands;
  return make_entry(header,
                    state::block_of({SessionId(1), index, 0}, {state::encoded({"SET", "a", "1"})}));
}

class Surviving : public LoneReplicaTest {
 protected:
  // Seven entries, a snapshot at 5; nodes 1 to 3 are members.
  void SetUp() override {
    world.pass(seconds(1'700'000'000));  // its clock begins in 1970
    for (const uint64_t id : {2, 3})
      bootstrap.membership.members.push_back({NodeId(id), ReplicaId{{0, id}}, true});
    ASSERT_NO_FATAL_FAILURE(found());
    std::vector<Entry> entries;
    for (uint64_t index = 1; index <= 7; ++index) entries.push_back(request_entry(index));
    log->write(1, HardState{Term(2), own, false}, entries);
    log->flush(world.now());
    disk.run_completions();
    make_snapshot();
    disk.crash();
    log.reset();
  }

  void make_snapshot() {
    state::State state;
    state::ApplyEffects effects;
    for (uint64_t index = 1; index <= 5; ++index) state.apply(stamped(index), effects);
    write_snapshot(state);
  }
  void lose_term_and_vote() {
    disk.flip_bit("state", 20, 1);
    disk.flip_bit("state", 4096 + 20, 1);
  }
  Result<DirectoryReport> look() {
    survivor.emplace(world);
    return survivor->look();
  }
  void force() {
    std::optional<Result<void>> done;
    survivor->force([&](Result<void> result) { done = std::move(result); });
    for (int i = 0; i < 50 && !done; ++i) {
      world.pass(milliseconds(5));
      survivor->end_turn();
      // Its process has ended when it has read its directory again: the disk is as after a start.
      disk.run_completions();
    }
    ASSERT_TRUE(done && *done);
    survivor.reset();
    disk.crash({.survival = sim::Survival::none});
  }

  std::optional<ForceNewCluster> survivor;
};

TEST_F(Surviving, SaysWhatItHolds) {
  const auto report = look();
  ASSERT_TRUE(report);
  EXPECT_EQ(report->members, "1 2 3");
  EXPECT_EQ(report->snapshot, Index(5));
  EXPECT_EQ(report->last, Index(7));
  EXPECT_EQ(report->last_term, Term(2));
  EXPECT_FALSE(report->lost_term || report->damaged);
}

// The data are there, and are shown before anything is accepted: somebody has to choose by them.
TEST_F(Surviving, WithoutTermAndVoteItSaysWhatItHoldsToo) {
  lose_term_and_vote();
  const uint64_t before = disk.counters().submitted;
  const auto report = look();
  ASSERT_TRUE(report);
  EXPECT_TRUE(report->lost_term);
  EXPECT_EQ(report->members, "1 2 3");
  EXPECT_EQ(report->snapshot, Index(5));
  EXPECT_EQ(report->last, Index(7));
  EXPECT_EQ(report->last_term, Term(2));
  EXPECT_EQ(report->term, Term(2));
  EXPECT_EQ(disk.counters().submitted, before) << "nothing is changed by looking";
}

TEST_F(Surviving, GoesOnAloneWithAllThatItSaid) {
  for (const bool lost : {false, true}) {
    SCOPED_TRACE(lost);
    if (lost) lose_term_and_vote();
    const auto before = look();
    ASSERT_TRUE(before);
    EXPECT_EQ(before->lost_term, lost);
    force();
    const auto after = look();
    ASSERT_TRUE(after);
    EXPECT_EQ(after->last, before->last + 3);
    EXPECT_EQ(after->last_term, before->last_term.next());
    EXPECT_EQ(after->members, "1");
    EXPECT_NE(after->cluster, before->cluster);
    EXPECT_FALSE(after->lost_term || after->damaged);
    survivor.reset();
  }
}

TEST_F(Surviving, SkipsOnlyEntriesThatAreNotInItsSnapshot) {
  ASSERT_TRUE(look());
  const auto in_snapshot = survivor->skip(Index(5));
  ASSERT_FALSE(in_snapshot);
  EXPECT_THAT(in_snapshot.error().message, ::testing::HasSubstr("snapshot reaches up to entry 5"));
  EXPECT_TRUE(survivor->skip(Index(6)));
}

TEST_F(Surviving, WithAClockThatWasNeverSetItChangesNothing) {
  world.pass(seconds(-1'700'000'000));
  ASSERT_TRUE(look());
  const uint64_t before = disk.counters().submitted;
  Result<void> forced;
  survivor->force([&](Result<void> result) { forced = std::move(result); });
  ASSERT_FALSE(forced);
  EXPECT_THAT(forced.error().message, ::testing::HasSubstr("set the clock"));
  EXPECT_EQ(disk.counters().submitted, before);
}

TEST_F(Surviving, ADirectoryWithoutAnIdentitySaysWhatToDo) {
  disk.remove("identity", [](const Result<void>&) {});
  disk.run_completions();
  disk.crash({.survival = sim::Survival::all});
  const auto report = look();
  ASSERT_FALSE(report);
  EXPECT_THAT(report.error().message, ::testing::HasSubstr("put a copy of it back"));
}

}  // namespace
}  // namespace coterie::node::testing
