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

constexpr const char* last_segment = "0000000001.log";

// A replica with the entries a and b.
void begin(OpenedLog& opened) {
  opened.write(HardState{Term(1), {}, false}, {});
  opened.run_until_idle();
  for (const char* body : {"a", "b"}) opened.fill(1, body, 1);
}

// Its write of c is read back, but is not on the disk.
void fail_the_write_of_c(OpenedLog& opened, const std::string& body = "c") {
  begin(opened);
  opened.disk.on_submission([&](const sim::Submission& submission) {
    const bool of_c = submission.operation == sim::DiskOperation::write &&
                      submission.name.ends_with(".log") && submission.size_bytes > body.size() &&
                      submission.size_bytes != segment_header_bytes;
    if (of_c) opened.disk.fail_next(sim::DiskOperation::sync);
  });
  const uint64_t number = opened.append(1, body);
  opened.run_until_idle();
  opened.disk.on_submission(nullptr);
  ASSERT_TRUE(opened.failure);
  ASSERT_LT(opened.durable.back(), number);
}

// The process that follows that one.
struct AfterTheFailure : NewLog {
  explicit AfterTheFailure(uint64_t seed = 1) : NewLog(small, seed) {
    fail_the_write_of_c(*this);
    restart(killed);
  }
};

bool becomes_durable(OpenedLog& opened) {
  opened.disk.run_completions();
  return opened.log().recovered_is_durable();
}

void expect_after_power_loss(OpenedLog& opened, const std::vector<std::string>& wanted) {
  opened.restart(power_loss);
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
  AfterTheFailure opened;
  ASSERT_THAT(bodies(opened.recovery->entries), ElementsAre("a", "b", "c"));
  ASSERT_TRUE(becomes_durable(opened));
  expect_after_power_loss(opened, {"a", "b", "c"});
}

TEST(FailedSync, WhatTheNextIncarnationWroteBehindItIsNoDamage) {
  AfterTheFailure opened;
  const uint64_t number = opened.append(1, "d");
  opened.run_until_idle();
  ASSERT_EQ(opened.durable.back(), number);
  expect_after_power_loss(opened, {"a", "b", "c", "d"});
}

// The first write to a segment, and the state that names the next one, alike.
TEST(FailedSync, AtEveryWriteOfAnIncarnation) {
  size_t failed = 0;
  for (unsigned good = 0; good < 40; ++good) {
    SCOPED_TRACE(::testing::Message() << good << " syncs go well");
    NewLog opened(small, good);
    begin(opened);
    unsigned left = good;
    opened.disk.on_submission([&](const sim::Submission& submission) {
      const bool syncs = submission.operation == sim::DiskOperation::sync ||
                         (submission.operation == sim::DiskOperation::write && submission.durable);
      if (syncs && left-- == 0) opened.disk.fail_next(sim::DiskOperation::sync);
    });
    for (int i = 0; i < 12 && !opened.failure; ++i) {
      opened.fill(1, std::string(900, static_cast<char>('c' + i)), 1);
    }
    opened.disk.on_submission(nullptr);
    failed += opened.failure ? 1 : 0;
    const uint64_t durable = opened.durable.back() - 1;  // the first number was a term's
    opened.restart(killed);
    const std::vector<std::string> found = bodies(opened.recovery->entries);
    ASSERT_GE(found.size(), durable);
    ASSERT_TRUE(becomes_durable(opened));
    expect_after_power_loss(opened, found);
  }
  EXPECT_GT(failed, 15u);
}

// Wherever the power goes meanwhile, what was acknowledged before is there.
TEST(FailedSync, NoMomentOfMakingDurableIsDangerous) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    Random random(seed);
    AfterTheFailure opened(seed);
    for (uint64_t n = random.below(16); n > 0; --n) opened.disk.complete_any(random);
    const bool recovered_is_durable = opened.log().recovered_is_durable();
    opened.restart({.garbage_probability = 0.5});
    ASSERT_TRUE(opened.recovery && opened.recovery->identity);
    ASSERT_FALSE(opened.recovery->hard_state.damaged)
        << ::testing::PrintToString(opened.recovery->notes);
    ASSERT_EQ(opened.recovery->hard_state.term, Term(1));
    ASSERT_GE(opened.recovery->entries.size(), recovered_is_durable ? 3u : 2u);
    opened.disk.run_completions();
    for (const std::string& name : opened.disk.names())
      EXPECT_FALSE(name.ends_with(".tmp")) << name;
  }
}

// A slot whose sync has failed does not stand for itself while the other one is being written.
TEST(FailedSync, TermAndVoteAreNeverLost) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    Random random(seed);
    NewLog opened(small, seed);
    begin(opened);
    opened.write(HardState{Term(2), replica_of(3), false}, {});
    if (seed % 2 == 0) {
      // The second slot.
      opened.flush();
      opened.disk.complete_one();
    }
    opened.disk.fail_next(sim::DiskOperation::sync);
    opened.run_until_idle();
    ASSERT_TRUE(opened.failure);
    opened.restart(killed);
    ASSERT_EQ(opened.recovery->hard_state.term, Term(2));
    for (uint64_t n = random.below(16); n > 0; --n) opened.disk.complete_any(random);
    opened.restart({.garbage_probability = 0.5});
    ASSERT_TRUE(opened.recovery->identity) << ::testing::PrintToString(opened.recovery->notes);
    ASSERT_GE(opened.recovery->hard_state.term, Term(1));
  }
}

TEST(FailedSync, AnyFailureWhileMakingDurableStopsTheNode) {
  using Operation = sim::DiskOperation;
  for (const Operation operation :
       {Operation::create, Operation::read, Operation::write, Operation::sync, Operation::rename}) {
    SCOPED_TRACE(disk_operation_name(operation));
    AfterTheFailure opened;
    opened.disk.fail_next(operation);
    opened.disk.run_completions();
    EXPECT_TRUE(opened.failure);
    EXPECT_FALSE(opened.log().recovered_is_durable());
    opened.restart(killed);
    ASSERT_TRUE(becomes_durable(opened));
    expect_after_power_loss(opened, {"a", "b", "c"});
  }
}

// The kernel may drop a page that it takes for clean, and read what is on the disk in its stead.
TEST(FailedSync, WhatHasChangedSinceItWasReadIsNotWrittenAgain) {
  AfterTheFailure opened;
  const std::string content = opened.disk.content(last_segment);
  opened.disk.flip_bit(last_segment, content.find_last_not_of('\0'), 0);
  opened.disk.run_completions();
  ASSERT_TRUE(opened.failure);
  EXPECT_THAT(opened.failure->message, ::testing::HasSubstr("start the node again"));
  EXPECT_FALSE(opened.log().recovered_is_durable());
  opened.restart(killed);
  EXPECT_TRUE(becomes_durable(opened));
  EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("a", "b"));
}

TEST(FailedSync, WithoutRoomItWaitsAndHeals) {
  AfterTheFailure opened;
  opened.disk.set_capacity(opened.disk.used_bytes() + 100);
  opened.wait(100, 20);
  EXPECT_FALSE(opened.log().recovered_is_durable());
  EXPECT_TRUE(opened.log().full());
  EXPECT_FALSE(opened.failure);
  // Asked now and then only.
  const auto before = opened.disk.counters();
  for (int i = 0; i < 100; ++i) {
    opened.flush();
    opened.disk.run_completions();
  }
  EXPECT_LE(opened.disk.counters().submitted - before.submitted, 4u);
  opened.disk.set_capacity(1 << 20);
  opened.wait(200, 5);
  EXPECT_TRUE(opened.log().recovered_is_durable());
  EXPECT_FALSE(opened.log().full());
  expect_after_power_loss(opened, {"a", "b", "c"});
}

TEST(FailedSync, RefusedAmidTheCopyItGivesTheRoomBack) {
  AfterTheFailure opened;
  const uint64_t used_bytes = opened.disk.used_bytes();
  opened.disk.fail_next(sim::DiskOperation::write, Fault::no_space);
  opened.run_until_idle();
  EXPECT_TRUE(opened.log().full());
  EXPECT_EQ(opened.disk.used_bytes(), used_bytes);
  opened.wait(200);
  EXPECT_TRUE(opened.log().recovered_is_durable());
}

TEST(FailedSync, ClosedWhileItWaitsForRoomNothingHasChanged) {
  for (const bool closed_first : {false, true}) {
    AfterTheFailure opened;
    opened.disk.set_capacity(opened.disk.used_bytes());
    if (!closed_first) opened.run_until_idle();
    EXPECT_TRUE(opened.close());
    opened.crash(killed);
    opened.disk.set_capacity(1 << 20);
    opened.reopen();
    ASSERT_TRUE(becomes_durable(opened));
    expect_after_power_loss(opened, {"a", "b", "c"});
  }
}

// Without room for a new state file, the old one serves.
TEST(FailedSync, TheStateNeedsNoRoom) {
  NewLog opened(small);
  begin(opened);
  ASSERT_TRUE(opened.close());
  opened.restart();
  opened.disk.set_capacity(opened.disk.used_bytes());
  EXPECT_TRUE(becomes_durable(opened));
  const uint64_t number = opened.write(HardState{Term(4), replica_of(4), false}, {});
  opened.run_until_idle();
  EXPECT_THAT(opened.durable, ElementsAre(number));
  opened.restart(power_loss);
  EXPECT_EQ(opened.recovery->hard_state, (HardState{Term(4), replica_of(4), false}));
}

TEST(FailedSync, OneWriteIsEnoughForAUsualSegment) {
  NewLog opened(small);
  fail_the_write_of_c(opened, std::string(3000, 'c'));
  Asked asked(opened.disk);
  opened.restart(killed);
  ASSERT_TRUE(becomes_durable(opened));
  ASSERT_EQ(asked.sizes.size(), 1u);
  EXPECT_GT(asked.sizes.front(), 3000u + segment_header_bytes);
  EXPECT_EQ(opened.disk.content(last_segment).size(), 8192u);
}

TEST(FailedSync, ALargeSegmentIsCopiedInPieces) {
  const std::string body(40u << 20, 'c');
  NewLog opened(small);
  fail_the_write_of_c(opened, body);
  Asked asked(opened.disk);
  opened.restart(killed);
  ASSERT_TRUE(becomes_durable(opened));
  ASSERT_EQ(asked.sizes.size(), 41u);
  EXPECT_EQ(std::ranges::max(asked.sizes), 1u << 20);
  opened.restart(power_loss);
  ASSERT_EQ(opened.recovery->entries.size(), 3u);
  EXPECT_EQ(opened.recovery->entries.back().body().text(), body);
}

// Nothing is copied when it is known that all of it was synced.
TEST(FailedSync, NothingIsMadeAnewWithoutNeed) {
  NewLog opened(small);
  begin(opened);
  ASSERT_TRUE(opened.close());
  Asked asked(opened.disk);
  for (int i = 0; i < 2; ++i) {  // after a clean end; after a process that wrote nothing
    opened.restart(killed);
    ASSERT_TRUE(becomes_durable(opened));
  }
  EXPECT_TRUE(asked.sizes.empty());
  EXPECT_THAT(asked.names, Contains("rename state.tmp"));
}

TEST(FailedSync, WhatWasLeftHalfMadeIsRemoved) {
  NewLog opened(small);
  begin(opened);
  ASSERT_TRUE(opened.close());
  for (const char* name : {"0000000001.log.tmp", "0000000007.log.tmp", "state.tmp"}) {
    opened.disk.create(name, 4096, [](Result<void>) {});
  }
  opened.disk.run_completions();
  opened.restart(killed);
  ASSERT_TRUE(becomes_durable(opened));
  for (const std::string& name : opened.disk.names()) EXPECT_FALSE(name.ends_with(".tmp")) << name;
}

// The header of a prepared segment that was not named by the state yet.
TEST(FailedSync, TheHeaderOfAPreparedSegment) {
  NewLog opened(small);
  opened.append(0, "a");
  opened.flush();
  // Until the next segment is there, without its header.
  while (!opened.disk.exists("0000000002.log") || opened.durable.empty()) {
    ASSERT_TRUE(opened.disk.complete_one());
  }
  ASSERT_FALSE(decode_segment_header(opened.disk.content("0000000002.log")));
  opened.disk.fail_next(sim::DiskOperation::sync);
  opened.disk.run_completions();
  ASSERT_TRUE(opened.failure);
  opened.restart(killed);
  ASSERT_TRUE(becomes_durable(opened));
  opened.crash(power_loss);
  EXPECT_TRUE(decode_segment_header(opened.disk.content("0000000002.log")));
}

// A snapshot gets its name when its sync has succeeded, and not otherwise: the next process never
// takes one for durable that is not.
TEST(FailedSync, ASnapshotGetsNoName) {
  NewLog opened(small);
  begin(opened);
  {
    SnapshotWriter writer(opened.disk, {Index(2), Term(1), "membership", 0});
    writer.append(Payload::copy_of(std::string(100'000, 's')));
    opened.disk.run_completions();
    opened.disk.fail_next(sim::DiskOperation::sync);
    bool refused = false;
    writer.finish([&](const Result<SnapshotFile>& file) { refused = !file; });
    opened.disk.run_completions();
    EXPECT_TRUE(refused);
  }
  for (const std::string& name : opened.disk.names()) {
    EXPECT_FALSE(snapshot_index(name) || is_unfinished_snapshot(name)) << name;
  }
}

// Nor does an identity.
TEST(FailedSync, AnIdentityGetsNoName) {
  NewLog opened(small);
  begin(opened);
  ReplicaIdentity changed = identity_of(1);
  changed.bootstrap = "another";
  opened.disk.fail_next(sim::DiskOperation::sync);
  bool refused = false;
  opened.log().write_identity(changed, [&](const Result<void>& result) { refused = !result; });
  opened.disk.run_completions();
  EXPECT_TRUE(refused);
  opened.restart(killed);
  EXPECT_EQ(opened.recovery->identity->bootstrap, identity_of(1).bootstrap);
}

}  // namespace
}  // namespace coterie::store::testing
