// A full disk: what was refused is kept in memory in order and tried again; term and vote are never
// held up; all heals when there is room.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/log/log_test_util.h"
#include "coterie/server/log/segment_format.h"

namespace coterie::store::testing {
namespace {

using ::testing::ElementsAre;

const std::string kibibyte(1000, 'x');

TEST(LogFull, SaysSoBeforeWritesWait) {
  NewLog opened(small);
  opened.fill(1, kibibyte);
  EXPECT_FALSE(opened.log().full());
  opened.disk.set_capacity(opened.disk.used_bytes());
  size_t written = opened.durable.size();
  // The segment in use and the prepared one still take entries.
  while (!opened.log().full()) {
    opened.fill(1, kibibyte);
    ASSERT_EQ(opened.durable.size(), ++written);
  }
  EXPECT_GE(written, 4u);
  EXPECT_FALSE(opened.failure);
  // A leader's first entry still has room.
  opened.append(0, "small");
  opened.run_until_idle();
  EXPECT_EQ(opened.durable.size(), written + 1);
}

TEST(LogFull, KeepsWhatWasRefusedAndHeals) {
  NewLog opened(small);
  opened.fill(1, kibibyte);
  opened.disk.set_capacity(opened.disk.used_bytes());
  opened.fill(20, kibibyte);
  EXPECT_TRUE(opened.log().full());
  EXPECT_FALSE(opened.failure);
  EXPECT_LT(opened.durable.size(), 15u);
  const size_t before = opened.durable.size();
  opened.disk.set_capacity(1 << 20);
  opened.wait(200, 10);
  EXPECT_FALSE(opened.log().full());
  EXPECT_GT(opened.durable.size(), before);
  EXPECT_EQ(opened.durable.back(), 21u);
  EXPECT_TRUE(std::is_sorted(opened.durable.begin(), opened.durable.end()));
  opened.restart(power_loss);
  EXPECT_EQ(opened.recovery->entries.size(), 21u);
}

TEST(LogFull, IsNotAskedAllTheTime) {
  NewLog opened(small);
  opened.fill(1, kibibyte);
  opened.disk.set_capacity(opened.disk.used_bytes());
  opened.fill(20, kibibyte);
  ASSERT_TRUE(opened.log().full());
  const auto before = opened.disk.counters();
  for (int i = 0; i < 100; ++i) {  // a millisecond each
    opened.flush();
    opened.disk.run_completions();
  }
  EXPECT_LE(opened.disk.counters().submitted - before.submitted, 2u);
}

TEST(LogFull, NeverHoldsUpTermAndVote) {
  NewLog opened(small);
  opened.fill(1, kibibyte);
  opened.disk.set_capacity(opened.disk.used_bytes());
  while (!opened.log().full()) opened.fill(1, kibibyte);
  const uint64_t number = opened.write(HardState{Term(9), replica_of(4), false}, {});
  opened.run_until_idle();
  EXPECT_EQ(opened.durable.back(), number);
  opened.restart(power_loss);
  EXPECT_EQ(opened.recovery->hard_state, (HardState{Term(9), replica_of(4), false}));
}

TEST(LogFull, CompactionHeals) {
  NewLog opened(small);
  opened.fill(30, kibibyte);
  opened.disk.set_capacity(opened.disk.used_bytes());
  opened.fill(20, kibibyte);
  ASSERT_TRUE(opened.log().full());
  const uint64_t last = opened.durable.back();
  opened.log().compact(Index(20));  // a snapshot went to another disk, say
  opened.disk.run_completions();
  opened.wait(200, 5);
  EXPECT_GT(opened.durable.back(), last);
}

TEST(LogFull, LargeEntryWaitsForItsSegment) {
  NewLog opened(small);
  opened.fill(1, kibibyte);
  opened.disk.set_capacity(opened.disk.used_bytes() + 20'000);
  opened.append(0, std::string(100'000, 'L'));
  opened.append(0, "behind it");
  opened.run_until_idle();
  EXPECT_TRUE(opened.log().full());
  EXPECT_THAT(opened.durable, ElementsAre(1));
  opened.disk.set_capacity(1 << 20);
  opened.wait(300, 2);
  EXPECT_FALSE(opened.log().full());
  EXPECT_EQ(opened.durable.back(), 3u);
}

// A disk that says no to a write in a file of full size, as one that copies on write may.
TEST(LogFull, RefusedWritesAreTriedAgainInOrder) {
  NewLog opened(small);
  opened.fill(1, kibibyte);
  opened.disk.fail_next(sim::DiskOperation::write, Fault::no_space, 5);
  opened.write(HardState{Term(2), replica_of(1), false}, {entry_of(2, 2, "two")});
  opened.run_until_idle();
  EXPECT_TRUE(opened.log().full());
  EXPECT_THAT(opened.durable, ElementsAre(1));
  for (int i = 0; i < 20; ++i) {
    opened.append(2, "more");
    opened.wait(200);
  }
  EXPECT_FALSE(opened.log().full());
  EXPECT_FALSE(opened.failure);
  EXPECT_EQ(opened.durable.back(), 22u);
  opened.disk.fail_next(sim::DiskOperation::write, Fault::no_space, 2);
  opened.append(2, "refused in the log");
  opened.run_until_idle();
  EXPECT_TRUE(opened.log().full());
  EXPECT_EQ(opened.durable.back(), 22u);
  opened.wait(200, 4);
  EXPECT_FALSE(opened.log().full());
  EXPECT_EQ(opened.durable.back(), 23u);
  opened.restart(power_loss);
  EXPECT_EQ(opened.recovery->entries.size(), 23u);
  EXPECT_EQ(opened.recovery->hard_state.term, Term(2));
}

TEST(LogFull, FoundingOnAFullDiskSaysSo) {
  for (uint64_t capacity = 0; capacity < 18'000; capacity += 900) {
    sim::SimDisk disk(1);
    disk.set_capacity(capacity);
    {
      OpenedLog opened(disk, small);
      std::optional<Result<void>> result;
      opened.log().write_identity(identity_of(1),
                                  [&](Result<void> done) { result = std::move(done); });
      disk.run_completions();
      ASSERT_TRUE(result);
      if (*result) {
        EXPECT_GE(capacity, 2u * 8192);
        continue;
      }
      EXPECT_EQ(result->error().fault, Fault::no_space);
    }
    // With room the same directory is bootstrapped.
    disk.set_capacity(1 << 20);
    disk.crash();
    OpenedLog opened(disk, small);
    ASSERT_FALSE(opened.recovery->identity);
    opened.found(identity_of(2));
  }
}

// The disk fills up and empties at random while the power goes at random.
TEST(LogFull, CrashesOnAFullDiskLoseNothing) {
  for (uint64_t seed = 1; seed <= 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    Random random(seed);
    sim::SimDisk disk(seed);
    uint64_t durable = 0;
    OpenedLog(disk, small).found(identity_of(1));
    for (int start = 0; start < 6; ++start) {
      OpenedLog opened(disk, small);
      ASSERT_TRUE(opened.recovery->identity);
      ASSERT_FALSE(opened.recovery->hard_state.damaged)
          << ::testing::PrintToString(opened.recovery->notes);
      ASSERT_GE(opened.recovery->entries.size(), durable);
      const uint64_t found = opened.recovery->entries.size();
      durable = std::max(durable, opened.log().recovered_is_durable() ? found : durable);
      for (uint64_t step = random.below(60); step > 0; --step) {
        if (random.chance(0.1)) disk.set_capacity(disk.used_bytes() + random.below(30'000));
        if (random.chance(0.5)) opened.append(0, std::string(random.below(1500), 'x'));
        if (random.chance(0.1)) opened.pass(300);
        opened.flush();
        for (uint64_t n = random.below(4); n > 0; --n) disk.complete_any(random);
        ASSERT_FALSE(opened.failure);
        if (opened.log().durable_number() > 0) {
          durable = std::max(durable, found + opened.log().durable_number());
        }
      }
      disk.crash(random);
    }
  }
}

}  // namespace
}  // namespace coterie::store::testing
