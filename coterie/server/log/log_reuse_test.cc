// Old segment files that are used again. log_crash_test.cc cuts the power at random moments.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/log/log_test_util.h"
#include "coterie/server/log/segment_format.h"

namespace coterie::store::testing {
namespace {

class LogReuse : public ::testing::Test {
 protected:
  static constexpr uint64_t segment_bytes = 16u << 10;

  void SetUp() override { opened.write(HardState{Term(1), {}, false}, {}); }
  // Leaves some full segments that are not needed.
  void fill_and_compact() {
    opened.fill(40, std::string(1'400, 'o'), 1);
    const Index last = opened.next().previous();
    SnapshotWriter writer(disk, {last, Term(1), "members", 0});
    writer.finish([](const Result<SnapshotFile>& file) { EXPECT_TRUE(file); });
    opened.run_until_idle();
    opened.log().compact(last);
    opened.run_until_idle();
  }
  EntryRun last_run() {
    const Index last = opened.next().previous();
    return *opened.log().places().find(last, last, 0);
  }
  bool writes_to_reused_file() {
    return decode_segment_header(disk.content(segment_name(last_run().sequence)))->secret != 0;
  }
  void reach_reused_file() {
    opened.log().reuse_segments();
    fill_and_compact();
    for (int i = 0; i < 100 && !writes_to_reused_file(); ++i) opened.fill(1, "new", 1);
    ASSERT_TRUE(writes_to_reused_file());
  }
  const Recovery& restart() {
    Random random(1);
    disk.crash(random, {.kind = sim::CrashKind::power});
    opened.reopen();
    return *opened.recovery;
  }

  const LogOptions options{
      .segment_bytes = segment_bytes, .reserve_bytes = segment_bytes, .reuse_secret = 12'345};
  NewLog opened{options};
  sim::SimDisk& disk = opened.disk;
};

TEST_F(LogReuse, OldContentsAreNeitherEntriesNorDamage) {
  reach_reused_file();
  const Index next = opened.next();
  EXPECT_THAT(restart().notes, ::testing::IsEmpty());
  EXPECT_EQ(opened.next(), next);
  opened.fill(1, "after the start", 1);
  EXPECT_TRUE(writes_to_reused_file());
  EXPECT_EQ(bodies(restart().entries).back(), "after the start");
}

TEST_F(LogReuse, DamageIsStillNoticed) {
  reach_reused_file();
  const EntryRun run = last_run();
  opened.fill(3, "later", 1);
  disk.flip_bit(segment_name(run.sequence), run.end + 8, 0);
  EXPECT_TRUE(restart().hard_state.damaged);
}

// A client can learn the replica's identity, and guess where its value will lie.
TEST_F(LogReuse, AClientCannotLeaveARecordBehind) {
  reach_reused_file();
  const EntryRun run = last_run();
  BatchBuilder forged(run.sequence, replica_of(1), run.end);
  forged.add(RecordKind::entry, entry_of(opened.next().value, 1, "forged").bytes);
  disk.write(segment_name(run.sequence), run.end, forged.take(), world::Sync::yes,
             [](const Result<void>&) {});
  disk.run_completions();
  EXPECT_EQ(bodies(restart().entries).back(), "new");
}

TEST_F(LogReuse, NothingIsKeptUntilItIsAllowed) {
  fill_and_compact();
  EXPECT_EQ(opened.log().bytes_on_disk(), 2 * segment_bytes);
}

TEST_F(LogReuse, KeptFilesGoWhenWritesEndOrRoomIsShort) {
  opened.log().reuse_segments();
  for (const bool is_short : {false, true}) {
    fill_and_compact();
    const uint64_t used_bytes = disk.used_bytes();
    ASSERT_GE(opened.log().bytes_on_disk(), 5 * segment_bytes);
    if (is_short) disk.set_capacity(used_bytes + 10 * segment_bytes);
    opened.wait(is_short ? 600 : 6'000);
    EXPECT_EQ(opened.log().bytes_on_disk(), 2 * segment_bytes);
    EXPECT_LE(disk.used_bytes(), used_bytes - 3 * segment_bytes);
  }
}

}  // namespace
}  // namespace coterie::store::testing
