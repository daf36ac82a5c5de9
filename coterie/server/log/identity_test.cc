// The identity of a data directory: it is written, written again when the cluster is bootstrapped,
// and that of another replica clears the directory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/log/identity_format.h"
#include "coterie/server/log/log_test_util.h"
#include "coterie/server/log/segment_format.h"

namespace coterie::store::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

Result<void> write_identity(OpenedLog& opened, const ReplicaIdentity& identity) {
  std::optional<Result<void>> result;
  opened.log().write_identity(identity, [&](Result<void> done) { result = std::move(done); });
  opened.disk.run_completions();
  return result ? *std::move(result) : Result<void>(fail(Fault::timed_out, "no answer"));
}

TEST(ReplicaIdentity, AreWrittenAgainWhenTheClusterIsFounded) {
  sim::SimDisk disk(1);
  ReplicaIdentity identity = identity_of(1);
  identity.cluster = {};
  identity.bootstrap.clear();
  OpenedLog opened(disk, small);
  opened.found(identity);
  opened.restart();
  ASSERT_TRUE(opened.recovery->identity);
  EXPECT_FALSE(opened.recovery->identity->cluster);
  // At once, before what was found is settled.
  EXPECT_TRUE(write_identity(opened, identity_of(1)));
  opened.append(0, "a");
  opened.run_until_idle();
  EXPECT_THAT(opened.durable, ElementsAre(1));
  opened.restart(power_loss);
  EXPECT_EQ(opened.recovery->identity->cluster, identity_of(1).cluster);
  EXPECT_EQ(opened.recovery->identity->bootstrap, "bootstrap record");
  EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("a"));
}

TEST(ReplicaIdentity, OfAnotherReplicaClearTheDirectory) {
  for (const bool at_once : {true, false}) {
    NewLog opened(small);
    opened.write(HardState{Term(7), replica_of(1), false}, {});
    for (int i = 0; i < 20; ++i) opened.append(7, std::string(900, 'x'));
    opened.run_until_idle();
    opened.disk.create("stranger", 5, [](Result<void>) {});
    opened.disk.run_completions();
    opened.restart();
    ASSERT_EQ(opened.recovery->entries.size(), 20u);
    if (!at_once) opened.run_until_idle();
    EXPECT_TRUE(write_identity(opened, identity_of(2)));
    opened.log().write(100, HardState{Term(1), {}, false}, {entry_of(1, 1, "new")});
    opened.run_until_idle();
    EXPECT_THAT(opened.durable, ElementsAre(100));
    opened.restart();
    EXPECT_EQ(opened.recovery->identity->replica, replica_of(2));
    EXPECT_EQ(opened.recovery->hard_state.term, Term(1));
    EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("new"));
    EXPECT_THAT(opened.recovery->notes, IsEmpty());
    EXPECT_TRUE(opened.disk.exists("stranger"));
    EXPECT_LT(opened.disk.used_bytes(), 40'000u);
  }
}

// Wherever the power goes meanwhile, the directory is the old one's, nobody's or the new one's.
TEST(ReplicaIdentity, AChangeOfReplicaIsAllOrNothing) {
  size_t old_ones = 0;
  size_t nobodys = 0;
  size_t new_ones = 0;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    Random random(seed);
    sim::SimDisk disk(seed);
    {
      OpenedLog opened(disk, small);
      opened.found(identity_of(1));
      for (int i = 0; i < 20; ++i) opened.append(0, std::string(900, 'x'));
      opened.run_until_idle();
    }
    disk.crash(random);
    bool done = false;
    {
      OpenedLog opened(disk, small);
      opened.log().write_identity(identity_of(2),
                                  [&](Result<void> result) { done = result.has_value(); });
      for (uint64_t n = random.below(30); n > 0; --n) disk.complete_any(random);
    }
    disk.crash(random);
    OpenedLog opened(disk, small);
    ASSERT_TRUE(opened.recovery);
    const Recovery& found = *opened.recovery;
    if (found.identity && found.identity->replica == replica_of(2)) {
      EXPECT_THAT(found.entries, IsEmpty());
      ++new_ones;
    } else {
      EXPECT_FALSE(done);
      if (found.identity) {
        EXPECT_TRUE(found.hard_state.damaged || found.entries.size() == 20);
        ++old_ones;
      } else {
        ++nobodys;
      }
    }
  }
  EXPECT_GT(old_ones, 0u);
  EXPECT_GT(nobodys, 0u);
  EXPECT_GT(new_ones, 0u);
}

TEST(ReplicaIdentity, OfTheReplicaThatLostItsVoteKeepTheData) {
  NewLog opened(small);
  opened.write(HardState{Term(7), replica_of(1), false}, {});
  for (int i = 0; i < 20; ++i) opened.append(6, std::string(900, 'x'));
  opened.run_until_idle();
  opened.disk.flip_bit("state", 20, 1);
  opened.disk.flip_bit("state", 4096 + 20, 1);
  opened.restart();
  EXPECT_FALSE(opened.recovery->identity);
  ASSERT_TRUE(opened.recovery->former);
  EXPECT_EQ(opened.recovery->former->replica, replica_of(1));
  EXPECT_EQ(opened.recovery->entries.size(), 20u);
  EXPECT_EQ(opened.recovery->hard_state.term, Term(6));
  opened.run_until_idle();  // touches nothing
  EXPECT_EQ(opened.disk.counters().submitted, opened.disk.counters().completed);
  ReplicaIdentity identity = *opened.recovery->former;
  identity.cluster.high = 99;
  EXPECT_TRUE(write_identity(opened, identity));
  opened.restart();
  ASSERT_TRUE(opened.recovery->identity);
  EXPECT_EQ(opened.recovery->identity->cluster.high, 99u);
  EXPECT_EQ(opened.recovery->entries.size(), 20u);
  EXPECT_EQ(opened.recovery->hard_state.term, Term(6));
  EXPECT_FALSE(opened.recovery->hard_state.vote);
  EXPECT_FALSE(opened.recovery->hard_state.damaged);
  opened.append(7, "goes on");
  opened.run_until_idle();
  EXPECT_EQ(opened.durable.size(), 1u);
}

TEST(ReplicaIdentity, FilesOfAnotherReplicaAreRefused) {
  sim::SimDisk disk(1);
  sim::SimDisk other(2);
  OpenedLog one(disk, small);
  one.found(identity_of(1));
  OpenedLog two(other, small);
  two.found(identity_of(2));
  const std::string foreign = other.content(segment_name(1));
  disk.write(segment_name(1), 0, {Payload::copy_of(foreign)}, world::Sync::yes,
             [](Result<void>) {});
  disk.run_completions();
  disk.crash();
  OpenedLog opened(disk, small);
  ASSERT_FALSE(opened.recovery);
  EXPECT_EQ(opened.recovery.error().fault, Fault::invalid);
  EXPECT_THAT(opened.recovery.error().message, ::testing::HasSubstr("another replica"));
}

TEST(ReplicaIdentity, TooLargeAFoundingRecordIsRefused) {
  sim::SimDisk disk(1);
  OpenedLog opened(disk, small);
  ReplicaIdentity identity = identity_of(1);
  identity.bootstrap = std::string(bootstrap_bytes_max + 1, 'f');
  const auto refused = write_identity(opened, identity);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().fault, Fault::invalid);
  identity.bootstrap.pop_back();
  EXPECT_TRUE(write_identity(opened, identity));
}

}  // namespace
}  // namespace coterie::store::testing
