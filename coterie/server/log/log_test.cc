// The log on a healthy disk: what is written is there, in order, after any kind of stop; and no
// more is asked of the disk than is needed.
#include "coterie/server/log/log.h"

#include <algorithm>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/log/log_test_util.h"
#include "coterie/server/log/segment_format.h"
#include "coterie/server/log/snapshot.h"

namespace coterie::store::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

HardState hard(uint64_t term, uint64_t vote, bool damaged = false) {
  return {Term(term), vote == 0 ? ReplicaId{} : replica_of(vote), damaged};
}

void snapshot_at(sim::SimDisk& disk, uint64_t index, uint64_t term) {
  put_snapshot(disk, {Index(index), Term(term), "membership", 0},
               "the state at " + std::to_string(index));
}

size_t segments_on(const sim::SimDisk& disk) {
  return static_cast<size_t>(std::ranges::count_if(
      disk.names(), [](const std::string& name) { return segment_sequence(name).has_value(); }));
}

TEST(Log, EmptyDirectoryHasNoPapers) {
  sim::SimDisk disk(1);
  OpenedLog opened(disk);
  ASSERT_TRUE(opened.recovery);
  EXPECT_FALSE(opened.recovery->identity);
  EXPECT_TRUE(opened.recovery->clean);
  EXPECT_THAT(opened.recovery->notes, IsEmpty());
  EXPECT_TRUE(opened.log().recovered_is_durable());
  EXPECT_EQ(disk.pending(), 0u);
}

TEST(Log, KeepsPapersEntriesAndHardState) {
  NewLog opened;
  opened.write(hard(3, 2), {entry_of(1, 3, "one"), entry_of(2, 3, "two")});
  opened.append(3, "three");
  opened.flush();
  EXPECT_THAT(opened.durable, IsEmpty());
  opened.disk.run_completions();
  EXPECT_THAT(opened.durable, ElementsAre(2));
  EXPECT_EQ(opened.log().durable_number(), 2u);
  opened.restart(power_loss);
  ASSERT_TRUE(opened.recovery);
  ASSERT_TRUE(opened.recovery->identity);
  EXPECT_EQ(opened.recovery->identity->replica, replica_of(1));
  EXPECT_EQ(opened.recovery->identity->cluster, identity_of(1).cluster);
  EXPECT_EQ(opened.recovery->identity->bootstrap, "bootstrap record");
  EXPECT_EQ(opened.recovery->hard_state, hard(3, 2));
  EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("one", "two", "three"));
  EXPECT_TRUE(opened.recovery->clean);
  EXPECT_THAT(opened.recovery->notes, IsEmpty());
}

TEST(Log, OneWriteForAllOfATurn) {
  NewLog opened;
  opened.append(1, "the first one opens the segment");
  opened.run_until_idle();
  const auto before = opened.disk.counters();
  for (int i = 0; i < 50; ++i) opened.append(1, "entry");
  opened.flush();
  EXPECT_EQ(opened.disk.counters().submitted - before.submitted, 1u);
  // The next batch forms while this one is under way.
  for (int i = 0; i < 20; ++i) opened.append(1, "entry");
  opened.flush();
  EXPECT_EQ(opened.disk.counters().submitted - before.submitted, 1u);
  opened.disk.run_completions();
  EXPECT_THAT(opened.durable, ElementsAre(1, 51));
  opened.flush();
  opened.disk.run_completions();
  EXPECT_EQ(opened.disk.counters().submitted - before.submitted, 2u);
  EXPECT_EQ(opened.disk.counters().syncs - before.syncs, 2u);
  EXPECT_THAT(opened.durable, ElementsAre(1, 51, 71));
}

TEST(Log, HardStateComesFirstAndTwice) {
  NewLog opened;
  opened.run_until_idle();
  opened.write(hard(5, 1), {entry_of(1, 5, "entry")});
  opened.flush();
  const std::string segment = opened.disk.content(segment_name(1));
  EXPECT_TRUE(opened.disk.complete_one());  // one slot
  EXPECT_TRUE(opened.disk.complete_one());  // the other
  EXPECT_EQ(opened.disk.content(segment_name(1)), segment);
  EXPECT_THAT(opened.durable, IsEmpty());
  opened.disk.run_completions();
  EXPECT_NE(opened.disk.content(segment_name(1)), segment);
  EXPECT_THAT(opened.durable, ElementsAre(1));
  // The same state again costs nothing.
  const auto before = opened.disk.counters();
  opened.write(hard(5, 1), {entry_of(2, 5, "entry")});
  opened.flush();
  opened.disk.run_completions();
  EXPECT_EQ(opened.disk.counters().syncs - before.syncs, 1u);
}

TEST(Log, NothingToWriteIsReportedTooFromACompletion) {
  NewLog opened;
  opened.write(std::nullopt, {});
  opened.flush();
  EXPECT_THAT(opened.durable, IsEmpty());
  opened.disk.run_completions();
  EXPECT_THAT(opened.durable, ElementsAre(1));
}

TEST(Log, SuffixIsReplacedByWhatComesLater) {
  NewLog opened;
  opened.write(hard(1, 0), {entry_of(1, 1, "a"), entry_of(2, 1, "b"), entry_of(3, 1, "c")});
  opened.run_until_idle();
  opened.write(hard(2, 0), {entry_of(2, 2, "B")});
  opened.write(std::nullopt, {entry_of(3, 2, "C"), entry_of(4, 2, "D")});
  opened.write(std::nullopt, {entry_of(4, 2, "d")});
  opened.run_until_idle();
  opened.restart();
  EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("a", "B", "C", "d"));
}

TEST(Log, GoesOnInTheSameSegmentAndAcrossSegments) {
  sim::SimDisk disk(1);
  std::vector<std::string> expected;
  for (int start = 0; start < 6; ++start) {
    OpenedLog opened(disk, small);
    if (start == 0) opened.found(identity_of(1));
    if (start > 0) {
      EXPECT_EQ(bodies(opened.recovery->entries), expected);
    }
    for (int i = 0; i < 5; ++i) {
      expected.push_back(std::to_string(start * 10 + i) + std::string(700, 'x'));
      opened.append(0, expected.back());
      opened.run_until_idle();
    }
    EXPECT_EQ(opened.durable.size(), 5u);
    if (start % 2 == 0) {
      EXPECT_TRUE(opened.close());
    }
    disk.crash(power_loss);
  }
  EXPECT_GE(segments_on(disk), 7u);
  EXPECT_LE(segments_on(disk), 12u);
}

TEST(Log, PreparesTheNextSegmentBeforeItIsNeeded) {
  NewLog opened(small);
  opened.append(0, "x");
  opened.flush();
  // The first write does not wait for the next segment, which is being made meanwhile.
  EXPECT_TRUE(opened.disk.complete_one());
  EXPECT_TRUE(opened.disk.complete_one());
  EXPECT_THAT(opened.durable, ElementsAre(1));
  opened.disk.run_completions();
  EXPECT_TRUE(opened.disk.exists(segment_name(2)));
  EXPECT_EQ(opened.log().bytes_on_disk(), 2u * 8192);
}

TEST(LogGrowth, SegmentsDoubleUpToTheUsualSize) {
  NewLog opened({.segment_bytes = 128u << 10, .first_segment_bytes_max = 16u << 10});
  opened.write(HardState{Term(1), {}, false}, {});
  opened.fill(60, std::string(3'000, 'x'), 1);
  std::vector<size_t> sizes_kib;
  for (const std::string& name : opened.disk.names()) {
    if (segment_sequence(name)) sizes_kib.push_back(opened.disk.content(name).size() >> 10);
  }
  EXPECT_EQ(sizes_kib, (std::vector<size_t>{16, 16, 32, 64, 128, 128}));
}

TEST(Log, WritesWaitWhenTheNextSegmentIsNotReady) {
  NewLog opened(small);
  // One turn brings more than both segments hold.
  for (int i = 0; i < 40; ++i) opened.append(0, std::to_string(i) + std::string(1000, 'x'));
  opened.flush();
  opened.disk.run_completions();
  EXPECT_THAT(opened.durable, ElementsAre(40));
  opened.restart(power_loss);
  ASSERT_EQ(opened.recovery->entries.size(), 40u);
  EXPECT_THAT(opened.recovery->entries[39].body().text(), HasSubstr("39"));
}

TEST(Log, LargeEntryGetsASegmentOfItsOwnSize) {
  const std::string large(100'000, 'L');
  NewLog opened(small);
  opened.append(0, "before");
  opened.run_until_idle();
  opened.append(0, large);
  opened.append(0, "after");
  opened.run_until_idle();
  EXPECT_THAT(opened.durable, ElementsAre(1, 3));
  EXPECT_GT(opened.log().bytes_on_disk(), 100'000u);
  opened.restart(power_loss);
  EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("before", large, "after"));
}

TEST(Log, LargestEntryThereCanBe) {
  NewLog opened;
  opened.append(0, std::string(entry_bytes_max - entry_header_bytes, 'M'));
  opened.run_until_idle();
  EXPECT_THAT(opened.durable, ElementsAre(1));
  opened.restart(power_loss);
  ASSERT_EQ(opened.recovery->entries.size(), 1u);
  EXPECT_EQ(opened.recovery->entries[0].bytes.size(), entry_bytes_max);
}

TEST(Log, CompactRemovesWholeSegmentsBelow) {
  NewLog opened(small);
  opened.fill(30, std::string(900, 'x'));
  const size_t before = segments_on(opened.disk);
  EXPECT_GE(before, 7u);
  snapshot_at(opened.disk, 20, 0);
  opened.log().compact(Index(15));
  opened.disk.run_completions();
  EXPECT_LT(segments_on(opened.disk), before);
  snapshot_at(opened.disk, 30, 0);
  opened.log().compact(Index(31));  // never the one in use, nor the one prepared
  opened.disk.run_completions();
  EXPECT_EQ(segments_on(opened.disk), 2u);
  EXPECT_EQ(opened.log().bytes_on_disk(), 2u * 8192);
  opened.restart(power_loss);
  ASSERT_TRUE(opened.recovery->snapshot);
  EXPECT_EQ(opened.recovery->snapshot->index, Index(30));
  EXPECT_FALSE(opened.recovery->hard_state.damaged);
  ASSERT_FALSE(opened.recovery->entries.empty());
  EXPECT_EQ(opened.recovery->entries.back().index, Index(30));
  EXPECT_GT(opened.recovery->entries.front().index, Index(20));
}

// Whoever waits for a write may close the log as soon as it is durable: it ends behind that write.
TEST(Log, ClosedFromWithinOnDurableItEndsBehindTheWrite) {
  NewLog opened(small);
  opened.fill(1, "first");
  opened.crash();
  int closed = 0;
  std::unique_ptr<Log> log;
  log = std::make_unique<Log>(
      opened.disk, small, [&](uint64_t) { log->close([&] { ++closed; }); },
      [](const Error& error) { FAIL() << error.message; });
  ASSERT_TRUE(log->open());
  log->write(1, std::nullopt, {entry_of(2, 0, "second")});
  for (int i = 0; i < 4; ++i) {
    log->flush(at_ms(i));
    opened.disk.run_completions();
  }
  EXPECT_EQ(closed, 1);
  log.reset();
  opened.restart(power_loss);
  EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("first", "second"));
  EXPECT_THAT(opened.recovery->notes, IsEmpty());
}

// A snapshot that is completed while the node stops writes the state once more, behind the mark.
TEST(Log, CompactDuringACleanEndLosesNothing) {
  NewLog opened(small);
  opened.fill(30, std::string(900, 'x'));
  ASSERT_TRUE(opened.close());
  opened.reopen();
  opened.run_until_idle();
  opened.append(0, "acknowledged");
  opened.run_until_idle();
  snapshot_at(opened.disk, 20, 0);
  opened.log().close([] {});
  opened.log().compact(Index(15));
  opened.disk.run_completions();
  opened.restart(power_loss);
  EXPECT_EQ(opened.next(), Index(32));
}

// A replica may know what it needs no more before what it found is settled.
TEST(Log, CompactBeforeItIsSettledIsDoneThen) {
  NewLog opened(small);
  opened.fill(30, std::string(900, 'x'));
  snapshot_at(opened.disk, 30, 0);
  opened.crash(power_loss);
  const size_t before = segments_on(opened.disk);
  opened.reopen();
  ASSERT_FALSE(opened.log().recovered_is_durable());
  opened.log().compact(Index(31));
  EXPECT_EQ(segments_on(opened.disk), before);
  opened.run_until_idle();
  EXPECT_EQ(segments_on(opened.disk), 2u);
  EXPECT_FALSE(opened.failure);
  opened.restart(power_loss);
  EXPECT_FALSE(opened.recovery->hard_state.damaged);
  EXPECT_EQ(opened.next(), Index(31));
}

// What was compacted away comes back when the power goes amid the removal: it is not missed, and
// not believed.
TEST(Log, CompactedSegmentsThatComeBackAreIgnored) {
  NewLog opened(small);
  for (int i = 0; i < 30; ++i) {
    opened.append(0, std::to_string(i + 1) + std::string(900, 'x'));
    opened.run_until_idle();
  }
  const std::string first = opened.disk.content(segment_name(1));
  snapshot_at(opened.disk, 25, 0);
  opened.log().compact(Index(26));
  opened.run_until_idle();
  ASSERT_FALSE(opened.disk.exists(segment_name(1)));
  opened.disk.create(segment_name(1), first.size(), [](Result<void>) {});
  opened.disk.write(segment_name(1), 0, {Payload::copy_of(first)}, world::Sync::yes,
                    [](Result<void>) {});
  opened.disk.run_completions();
  opened.restart();
  EXPECT_FALSE(opened.recovery->hard_state.damaged);
  EXPECT_GT(opened.recovery->entries.front().index, Index(10));
  EXPECT_EQ(opened.recovery->entries.back().index, Index(30));
  opened.run_until_idle();
  EXPECT_FALSE(opened.disk.exists(segment_name(1)));
}

TEST(Log, CompactKeepsWhatIsNeeded) {
  NewLog opened(small);
  for (int i = 0; i < 30; ++i) {
    opened.append(0, std::to_string(i + 1));
    if (i % 3 == 2) opened.run_until_idle();
  }
  snapshot_at(opened.disk, 20, 0);
  opened.log().compact(Index(15));
  opened.run_until_idle();
  opened.restart(power_loss);
  ASSERT_FALSE(opened.recovery->entries.empty());
  EXPECT_LE(opened.recovery->entries.front().index, Index(15));
  EXPECT_EQ(opened.recovery->entries.back().index, Index(30));
  for (const Entry& entry : opened.recovery->entries) {
    EXPECT_EQ(entry.body().text(), std::to_string(entry.index.value));
  }
}

TEST(Log, ResetBeginsAnewBehindASnapshot) {
  NewLog opened;
  opened.append(0, "old");
  opened.run_until_idle();
  snapshot_at(opened.disk, 100, 0);
  opened.log().reset(Index(101));
  opened.write(hard(1, 0), {entry_of(101, 1, "new")});
  opened.run_until_idle();
  opened.restart(power_loss);
  EXPECT_EQ(opened.recovery->snapshot->index, Index(100));
  EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("new"));
  EXPECT_EQ(opened.recovery->entries[0].index, Index(101));
  EXPECT_THAT(opened.recovery->notes, IsEmpty());
}

// A crash between a snapshot from elsewhere and the reset that belongs to it.
TEST(Log, SnapshotNewerThanTheLogDropsWhatDoesNotConnect) {
  for (const uint64_t snapshot_index : {uint64_t{2}, uint64_t{3}, uint64_t{50}}) {
    for (const uint64_t snapshot_term : {uint64_t{1}, uint64_t{2}}) {
      SCOPED_TRACE(::testing::Message() << snapshot_index << " term " << snapshot_term);
      NewLog opened;
      opened.write(hard(2, 0), {entry_of(1, 1, "a"), entry_of(2, 1, "b"), entry_of(3, 1, "c")});
      opened.run_until_idle();
      snapshot_at(opened.disk, snapshot_index, snapshot_term);
      opened.restart(power_loss);
      EXPECT_FALSE(opened.recovery->hard_state.damaged);
      if (snapshot_index < 50 && snapshot_term == 1) {
        EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("a", "b", "c"));
        continue;
      }
      EXPECT_THAT(opened.recovery->entries, IsEmpty());
      // What is written next is behind the snapshot, and stays.
      opened.write(std::nullopt, {entry_of(snapshot_index + 1, 2, "next")});
      opened.run_until_idle();
      opened.restart(power_loss);
      EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("next"));
      EXPECT_FALSE(opened.recovery->hard_state.damaged);
    }
  }
}

TEST(Log, CleanEndIsExact) {
  NewLog opened;
  opened.append(0, "a");
  opened.append(0, "b");
  EXPECT_TRUE(opened.close());  // writes what was gathered
  EXPECT_THAT(opened.durable, ElementsAre(2));
  opened.restart(power_loss);
  EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("a", "b"));
  opened.crash(power_loss);
  // The last batch of a closed log: rot, and no doubt about it.
  const std::string bytes = opened.disk.content(segment_name(1));
  opened.disk.flip_bit(segment_name(1), bytes.rfind('b'), 0);
  opened.reopen();
  EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("a"));
  EXPECT_TRUE(opened.recovery->hard_state.damaged);
}

TEST(Log, SettlesBeforeAnythingDependsOnWhatWasFound) {
  NewLog opened;
  opened.append(0, "a");
  opened.flush();
  // kill -9 between write and sync: the kernel has it, the disk has not.
  opened.restart({.kind = sim::CrashKind::process, .survival = sim::Survival::all});
  ASSERT_THAT(bodies(opened.recovery->entries), ElementsAre("a"));
  EXPECT_FALSE(opened.log().recovered_is_durable());
  opened.append(0, "b");
  opened.flush();
  while (!opened.log().recovered_is_durable()) ASSERT_TRUE(opened.disk.complete_one());
  EXPECT_THAT(opened.durable, IsEmpty());
  opened.restart(power_loss);
  EXPECT_THAT(bodies(opened.recovery->entries), ElementsAre("a"));
}

TEST(Log, SyncTimesAreMeasured) {
  NewLog opened;
  opened.append(0, "a");
  opened.flush();
  EXPECT_EQ(opened.log().recent_sync(), Duration{});
  opened.pass(300);
  opened.flush();  // under way for 301 ms
  EXPECT_GE(opened.log().recent_sync().ms(), 300);
  opened.disk.run_completions();
  opened.flush();
  const int64_t longest = opened.log().recent_sync().ms();
  EXPECT_GE(longest, 300);
  for (int i = 0; i < 3; ++i) {
    opened.append(0, "a");
    opened.flush();
    opened.disk.run_completions();
    opened.flush();
  }
  EXPECT_EQ(opened.log().recent_sync().ms(), longest);
  opened.pass(20'000);
  opened.flush();
  EXPECT_LT(opened.log().recent_sync().ms(), 10);
}

TEST(Log, AFailedSyncStopsTheNode) {
  for (const auto operation :
       {sim::DiskOperation::sync, sim::DiskOperation::write, sim::DiskOperation::create}) {
    NewLog opened(small);
    opened.run_until_idle();
    opened.disk.fail_next(operation, Fault::io);
    for (int i = 0; i < 20; ++i) opened.append(0, std::string(900, 'x'));
    opened.run_until_idle();
    ASSERT_TRUE(opened.failure) << sim::disk_operation_name(operation);
    EXPECT_EQ(opened.failure->fault, Fault::io);
    const size_t reported = opened.durable.size();
    opened.append(0, "more");
    opened.run_until_idle();
    EXPECT_EQ(opened.durable.size(), reported);
  }
}

}  // namespace
}  // namespace coterie::store::testing
