// After a failed sync the kernel takes pages for clean that never reached the disk: a later sync of
// them reports success and writes nothing, and they are read back until the power goes (Rebello et
// al., "Can Applications Recover from fsync Failures?", ATC 2020). So a process that follows one
// which a failed sync has ended must not rely on a sync of what it has only read back.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/log/log_test_util.h"
#include "coterie/server/log/segment_format.h"

namespace coterie::store::testing {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::Not;

const LogOptions small{.segment_bytes = 8192};
constexpr const char* last_segment = "0000000001.log";

void end_process(sim::SimDisk& disk) { disk.crash({.kind = sim::CrashKind::process}); }
void lose_power(sim::SimDisk& disk) { disk.crash({.survival = sim::Survival::none}); }

// A replica with the entries a and b.
void begin(OpenedLog& opened) {
  opened.found(identity_of(1));
  opened.write(HardState{Term(1), {}, false}, {});
  opened.run_until_idle();
  opened.append(1, "a");
  opened.run_until_idle();
  opened.append(1, "b");
  opened.run_until_idle();
}

// Its write of c is read back, but is not on the disk.
void fail_the_write_of_c(sim::SimDisk& disk, const std::string& body = "c") {
  {
    OpenedLog opened(disk, small);
    begin(opened);
    disk.on_submission([&](const sim::Submission& submission) {
      const bool of_c = submission.operation == sim::DiskOperation::write &&
                        submission.name.ends_with(".log") && submission.size_bytes > body.size() &&
                        submission.size_bytes != segment_header_bytes;
      if (of_c) disk.fail_next(sim::DiskOperation::sync);
    });
    const uint64_t number = opened.append(1, body);
    opened.run_until_idle();
    ASSERT_TRUE(opened.failure);
    ASSERT_LT(opened.durable.back(), number);
    disk.on_submission(nullptr);
  }
  end_process(disk);
}

void expect_there(sim::SimDisk& disk, const std::vector<std::string>& wanted) {
  OpenedLog opened(disk, small);
  ASSERT_TRUE(opened.recovery && opened.recovery->identity);
  EXPECT_EQ(bodies(opened.recovery->entries), wanted);
  EXPECT_FALSE(opened.recovery->hard_state.damaged)
      << ::testing::PrintToString(opened.recovery->notes);
}

// What a log asks of its disk.
struct Asked {
  explicit Asked(sim::SimDisk& disk) {
    disk.on_submission([this](const sim::Submission& submission) {
      const std::string name(submission.name);
      names.push_back(std::string(disk_operation_name(submission.operation)) + " " + name);
      if (name.ends_with(".log.tmp") && submission.operation == sim::DiskOperation::write) {
        sizes.push_back(submission.size_bytes);
      }
    });
  }
  std::vector<std::string> names;
  std::vector<uint64_t> sizes;  // of the writes to a new segment
};

TEST(FailedSync, WhatTheNextIncarnationMadeDurableIsThere) {
  sim::SimDisk disk(1);
  fail_the_write_of_c(disk);
  {
    OpenedLog opened(disk, small);
    ASSERT_THAT(bodies(opened.recovery->entries), ElementsAre("a", "b", "c"));
    disk.run_completions();
    ASSERT_TRUE(opened.log().recovered_is_durable());
  }
  lose_power(disk);
  expect_there(disk, {"a", "b", "c"});
}

TEST(FailedSync, WhatTheNextIncarnationWroteBehindItIsNoDamage) {
  sim::SimDisk disk(1);
  fail_the_write_of_c(disk);
  {
    OpenedLog opened(disk, small);
    const uint64_t number = opened.append(1, "d");
    opened.run_until_idle();
    ASSERT_EQ(opened.durable.back(), number);
  }
  lose_power(disk);
  expect_there(disk, {"a", "b", "c", "d"});
}

// The first write to a segment, and the state that names the next one, alike.
TEST(FailedSync, AtEveryWriteOfAnIncarnation) {
  size_t failed = 0;
  for (unsigned good = 0; good < 40; ++good) {
    SCOPED_TRACE(::testing::Message() << good << " syncs go well");
    sim::SimDisk disk(good);
    uint64_t durable = 0;
    {
      OpenedLog opened(disk, small);
      begin(opened);
      unsigned left = good;
      disk.on_submission([&](const sim::Submission& submission) {
        const bool syncs =
            submission.operation == sim::DiskOperation::sync ||
            (submission.operation == sim::DiskOperation::write && submission.durable);
        if (syncs && left-- == 0) disk.fail_next(sim::DiskOperation::sync);
      });
      for (int i = 0; i < 12 && !opened.failure; ++i) {
        opened.append(1, std::string(900, static_cast<char>('c' + i)));
        opened.run_until_idle();
      }
      disk.on_submission(nullptr);
      failed += opened.failure ? 1 : 0;
      durable = opened.durable.back() - 1;  // the first number was a term's
    }
    end_process(disk);
    std::vector<std::string> found;
    {
      OpenedLog opened(disk, small);
      found = bodies(opened.recovery->entries);
      ASSERT_GE(found.size(), durable);
      disk.run_completions();
      ASSERT_TRUE(opened.log().recovered_is_durable());
    }
    lose_power(disk);
    expect_there(disk, found);
  }
  EXPECT_GT(failed, 15u);
}

// Wherever the power goes meanwhile, what was acknowledged before is there.
TEST(FailedSync, NoMomentOfMakingDurableIsDangerous) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    sim::SimDisk disk(seed);
    Random random(seed);
    fail_the_write_of_c(disk);
    bool recovered_is_durable = false;
    {
      OpenedLog opened(disk, small);
      for (uint64_t n = random.below(16); n > 0; --n) disk.complete_any(random);
      recovered_is_durable = opened.log().recovered_is_durable();
    }
    disk.crash({.garbage_probability = 0.5});
    OpenedLog opened(disk, small);
    ASSERT_TRUE(opened.recovery && opened.recovery->identity);
    ASSERT_FALSE(opened.recovery->hard_state.damaged)
        << ::testing::PrintToString(opened.recovery->notes);
    ASSERT_EQ(opened.recovery->hard_state.term, Term(1));
    ASSERT_GE(opened.recovery->entries.size(), recovered_is_durable ? 3u : 2u);
    disk.run_completions();
    for (const std::string& name : disk.names()) EXPECT_FALSE(name.ends_with(".tmp")) << name;
  }
}

// A slot whose sync has failed does not stand for itself while the other one is being written.
TEST(FailedSync, TermAndVoteAreNeverLost) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    sim::SimDisk disk(seed);
    Random random(seed);
    {
      OpenedLog opened(disk, small);
      begin(opened);
      if (seed % 2 == 0) {
        // The second slot.
        opened.write(HardState{Term(2), replica_of(3), false}, {});
        opened.flush();
        disk.complete_one();
      } else {
        opened.write(HardState{Term(2), replica_of(3), false}, {});
      }
      disk.fail_next(sim::DiskOperation::sync);
      opened.run_until_idle();
      ASSERT_TRUE(opened.failure);
    }
    end_process(disk);
    {
      OpenedLog opened(disk, small);
      ASSERT_EQ(opened.recovery->hard_state.term, Term(2));
      for (uint64_t n = random.below(16); n > 0; --n) disk.complete_any(random);
    }
    disk.crash({.garbage_probability = 0.5});
    OpenedLog opened(disk, small);
    ASSERT_TRUE(opened.recovery->identity) << ::testing::PrintToString(opened.recovery->notes);
    ASSERT_GE(opened.recovery->hard_state.term, Term(1));
  }
}

TEST(FailedSync, AnyFailureWhileMakingDurableStopsTheNode) {
  using Operation = sim::DiskOperation;
  for (const Operation operation :
       {Operation::create, Operation::read, Operation::write, Operation::sync, Operation::rename}) {
    SCOPED_TRACE(disk_operation_name(operation));
    sim::SimDisk disk(1);
    fail_the_write_of_c(disk);
    {
      OpenedLog opened(disk, small);
      disk.fail_next(operation);
      disk.run_completions();
      EXPECT_TRUE(opened.failure);
      EXPECT_FALSE(opened.log().recovered_is_durable());
    }
    end_process(disk);
    {
      OpenedLog opened(disk, small);
      disk.run_completions();
      ASSERT_TRUE(opened.log().recovered_is_durable());
    }
    lose_power(disk);
    expect_there(disk, {"a", "b", "c"});
  }
}

// The kernel may drop a page that it takes for clean, and read what is on the disk in its stead.
TEST(FailedSync, WhatHasChangedSinceItWasReadIsNotWrittenAgain) {
  sim::SimDisk disk(1);
  fail_the_write_of_c(disk);
  {
    OpenedLog opened(disk, small);
    const std::string content = disk.content(last_segment);
    disk.flip_bit(last_segment, content.find_last_not_of('\0'), 0);
    disk.run_completions();
    ASSERT_TRUE(opened.failure);
    EXPECT_THAT(opened.failure->message, ::testing::HasSubstr("start the node again"));
    EXPECT_FALSE(opened.log().recovered_is_durable());
  }
  end_process(disk);
  OpenedLog opened(disk, small);
  disk.run_completions();
  EXPECT_TRUE(opened.log().recovered_is_durable());
  EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("a", "b"));
}

TEST(FailedSync, WithoutRoomItWaitsAndHeals) {
  sim::SimDisk disk(1);
  fail_the_write_of_c(disk);
  {
    OpenedLog opened(disk, small);
    disk.set_capacity(disk.used_bytes() + 100);
    for (int i = 0; i < 20; ++i) {
      opened.pass(100);
      opened.run_until_idle();
    }
    EXPECT_FALSE(opened.log().recovered_is_durable());
    EXPECT_TRUE(opened.log().full());
    EXPECT_FALSE(opened.failure);
    // Asked now and then only.
    const auto before = disk.counters();
    for (int i = 0; i < 100; ++i) {
      opened.flush();
      disk.run_completions();
    }
    EXPECT_LE(disk.counters().submitted - before.submitted, 4u);
    disk.set_capacity(1 << 20);
    for (int i = 0; i < 5; ++i) {
      opened.pass(200);
      opened.run_until_idle();
    }
    EXPECT_TRUE(opened.log().recovered_is_durable());
    EXPECT_FALSE(opened.log().full());
  }
  lose_power(disk);
  expect_there(disk, {"a", "b", "c"});
}

TEST(FailedSync, RefusedAmidTheCopyItGivesTheRoomBack) {
  sim::SimDisk disk(1);
  fail_the_write_of_c(disk);
  OpenedLog opened(disk, small);
  const uint64_t used_bytes = disk.used_bytes();
  disk.fail_next(sim::DiskOperation::write, Fault::no_space);
  opened.run_until_idle();
  EXPECT_TRUE(opened.log().full());
  EXPECT_EQ(disk.used_bytes(), used_bytes);
  opened.pass(200);
  opened.run_until_idle();
  EXPECT_TRUE(opened.log().recovered_is_durable());
}

TEST(FailedSync, ClosedWhileItWaitsForRoomNothingHasChanged) {
  for (const bool closed_first : {false, true}) {
    sim::SimDisk disk(1);
    fail_the_write_of_c(disk);
    {
      OpenedLog opened(disk, small);
      disk.set_capacity(disk.used_bytes());
      if (!closed_first) opened.run_until_idle();
      EXPECT_TRUE(opened.close());
    }
    end_process(disk);
    disk.set_capacity(1 << 20);
    {
      OpenedLog opened(disk, small);
      disk.run_completions();
      ASSERT_TRUE(opened.log().recovered_is_durable());
    }
    lose_power(disk);
    expect_there(disk, {"a", "b", "c"});
  }
}

// Without room for a new state file, the old one serves.
TEST(FailedSync, TheStateNeedsNoRoom) {
  sim::SimDisk disk(1);
  {
    OpenedLog opened(disk, small);
    begin(opened);
    ASSERT_TRUE(opened.close());
  }
  disk.crash();
  {
    OpenedLog opened(disk, small);
    disk.set_capacity(disk.used_bytes());
    disk.run_completions();
    EXPECT_TRUE(opened.log().recovered_is_durable());
    const uint64_t number = opened.write(HardState{Term(4), replica_of(4), false}, {});
    opened.run_until_idle();
    EXPECT_THAT(opened.durable, ElementsAre(number));
  }
  lose_power(disk);
  OpenedLog opened(disk, small);
  EXPECT_EQ(opened.recovery->hard_state, (HardState{Term(4), replica_of(4), false}));
}

TEST(FailedSync, OneWriteIsEnoughForAUsualSegment) {
  sim::SimDisk disk(1);
  fail_the_write_of_c(disk, std::string(3000, 'c'));
  Asked asked(disk);
  OpenedLog opened(disk, small);
  disk.run_completions();
  ASSERT_TRUE(opened.log().recovered_is_durable());
  ASSERT_EQ(asked.sizes.size(), 1u);
  EXPECT_GT(asked.sizes.front(), 3000u + segment_header_bytes);
  EXPECT_EQ(disk.content(last_segment).size(), 8192u);
}

TEST(FailedSync, ALargeSegmentIsCopiedInPieces) {
  const std::string body(40u << 20, 'c');
  sim::SimDisk disk(1);
  fail_the_write_of_c(disk, body);
  {
    Asked asked(disk);
    OpenedLog opened(disk, small);
    disk.run_completions();
    disk.on_submission(nullptr);
    ASSERT_TRUE(opened.log().recovered_is_durable());
    ASSERT_EQ(asked.sizes.size(), 41u);
    EXPECT_EQ(*std::max_element(asked.sizes.begin(), asked.sizes.end()), 1u << 20);
  }
  lose_power(disk);
  OpenedLog opened(disk, small);
  ASSERT_EQ(opened.recovery->entries.size(), 3u);
  EXPECT_EQ(opened.recovery->entries.back().body().text(), body);
}

// Nothing is copied when it is known that all of it was synced.
TEST(FailedSync, NothingIsMadeAnewWithoutNeed) {
  sim::SimDisk disk(1);
  {
    OpenedLog opened(disk, small);
    begin(opened);
    ASSERT_TRUE(opened.close());
  }
  end_process(disk);
  Asked asked(disk);
  for (int i = 0; i < 2; ++i) {  // after a clean end; after a process that wrote nothing
    {
      OpenedLog opened(disk, small);
      disk.run_completions();
      ASSERT_TRUE(opened.log().recovered_is_durable());
    }
    end_process(disk);
  }
  EXPECT_TRUE(asked.sizes.empty());
  EXPECT_THAT(asked.names, Contains("rename state.tmp"));
}

TEST(FailedSync, WhatWasLeftHalfMadeIsRemoved) {
  sim::SimDisk disk(1);
  {
    OpenedLog opened(disk, small);
    begin(opened);
    ASSERT_TRUE(opened.close());
  }
  for (const char* name : {"0000000001.log.tmp", "0000000007.log.tmp", "state.tmp"}) {
    disk.create(name, 4096, [](Result<void>) {});
  }
  disk.run_completions();
  disk.crash({.kind = sim::CrashKind::process});
  {
    OpenedLog opened(disk, small);
    disk.run_completions();
    ASSERT_TRUE(opened.log().recovered_is_durable());
  }
  for (const std::string& name : disk.names()) EXPECT_FALSE(name.ends_with(".tmp")) << name;
}

// The header of a prepared segment that was not named by the state yet.
TEST(FailedSync, TheHeaderOfAPreparedSegment) {
  sim::SimDisk disk(1);
  {
    OpenedLog opened(disk, small);
    opened.found(identity_of(1));
    opened.append(0, "a");
    opened.flush();
    // Until the next segment is there, without its header.
    while (!disk.exists("0000000002.log") || opened.durable.empty()) {
      ASSERT_TRUE(disk.complete_one());
    }
    ASSERT_FALSE(decode_segment_header(disk.content("0000000002.log")));
    disk.fail_next(sim::DiskOperation::sync);
    disk.run_completions();
    ASSERT_TRUE(opened.failure);
  }
  end_process(disk);
  {
    OpenedLog opened(disk, small);
    disk.run_completions();
    ASSERT_TRUE(opened.log().recovered_is_durable());
  }
  lose_power(disk);
  EXPECT_TRUE(decode_segment_header(disk.content("0000000002.log")));
}

// A snapshot gets its name when its sync has succeeded, and not otherwise: the next process never
// takes one for durable that is not.
TEST(FailedSync, ASnapshotGetsNoName) {
  sim::SimDisk disk(1);
  OpenedLog opened(disk, small);
  begin(opened);
  {
    SnapshotWriter writer(disk, {Index(2), Term(1), "membership", 0});
    writer.append(Payload::copy_of(std::string(100'000, 's')));
    disk.run_completions();
    disk.fail_next(sim::DiskOperation::sync);
    bool refused = false;
    writer.finish([&](const Result<SnapshotFile>& file) { refused = !file; });
    disk.run_completions();
    EXPECT_TRUE(refused);
  }
  for (const std::string& name : disk.names()) {
    EXPECT_FALSE(snapshot_index(name) || is_unfinished_snapshot(name)) << name;
  }
}

// Nor does an identity.
TEST(FailedSync, AnIdentityGetsNoName) {
  sim::SimDisk disk(1);
  OpenedLog opened(disk, small);
  begin(opened);
  ReplicaIdentity changed = identity_of(1);
  changed.bootstrap = "another";
  disk.fail_next(sim::DiskOperation::sync);
  bool refused = false;
  opened.log().write_identity(changed, [&](const Result<void>& result) { refused = !result; });
  disk.run_completions();
  EXPECT_TRUE(refused);
  end_process(disk);
  OpenedLog next(disk, small);
  EXPECT_EQ(next.recovery->identity->bootstrap, identity_of(1).bootstrap);
}

}  // namespace
}  // namespace coterie::store::testing
