// Logs share their syncs, and keep what they have acknowledged whatever happens to the disk.
#include <fstream>
#include <sstream>

#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/base/test_paths.h"
#include "coterie/server/journal/journal_test_util.h"

namespace coterie::journal::testing {
namespace {

constexpr std::string_view first_segment = "g0-0000000001.log";
constexpr std::string_view all_damaged = "damaged damaged damaged ";

// The last entries of each log are only in the journal.
struct SharedJournal : ::testing::Test {
  void SetUp() override {
    node.append_to_all(6);
    ASSERT_TRUE(has_last_entry(journal_file));
    ASSERT_FALSE(has_last_entry(first_segment));
  }
  bool has_last_entry(std::string_view file) const {
    return node.device.exists(file) &&
           node.device.content(file).find(node.written[0].back()) != std::string::npos;
  }

  ThreeLogs node;
};

TEST_F(SharedJournal, OneSyncServesAllLogs) {
  const uint64_t before = node.device.counters().syncs;
  node.append_to_all();
  EXPECT_EQ(node.device.counters().syncs - before, 1u);
  EXPECT_EQ(node.acknowledged, (std::array<uint64_t, 3>{7, 7, 7}));
  EXPECT_EQ(node.restart(), "");
  node.settle();
  EXPECT_FALSE(node.has_journal());
  EXPECT_EQ(node.restart(), "");
}

TEST_F(SharedJournal, ALargeEntryBypassesIt) {
  node.append(0, 70'000);
  node.append(1);
  node.settle();
  EXPECT_TRUE(has_last_entry(first_segment));
  EXPECT_EQ(node.restart(), "");
}

TEST_F(SharedJournal, AnIdleLogDoesNotPinIt) {
  const uint64_t before = node.device.counters().syncs;
  for (int i = 0; i < 40; ++i) {
    node.append(1);
    node.append(2);
    node.settle();
  }
  EXPECT_LE(node.device.counters().syncs - before, 55u) << "80 without a journal";
  EXPECT_TRUE(has_last_entry(first_segment));
  EXPECT_EQ(node.restart(), "");
}

TEST_F(SharedJournal, AFullRingIsBypassedUntilItHasRoom) {
  node.device.stall(first_segment);
  for (int i = 0; i < 30; ++i) {
    node.append(1);
    node.append(2);
    node.settle();
  }
  EXPECT_EQ(node.acknowledged[1], 36u);
  EXPECT_TRUE(has_last_entry(journal_file));
  node.device.resume();
  node.append_to_all(3);
  EXPECT_TRUE(has_last_entry(journal_file));
  EXPECT_EQ(node.restart(), "");
}

TEST_F(SharedJournal, ReadsSeeWhatIsHeld) {
  std::vector<Entry> read;
  node.logs[0].read(Index(6), Index(6), 1, [&](const auto& got) { read = got.value_or(read); });
  node.settle();
  EXPECT_EQ(store::testing::bodies(read), std::vector{node.written[0].back()});
  node.shared->read_back(first_segment, 0, sector_bytes, [](const auto&) {});
  node.settle();
  EXPECT_TRUE(has_last_entry(first_segment)) << "a check must see the device";
}

TEST_F(SharedJournal, RecordsOfAFormerReplicaStayDead) {
  node.found(0, 77);
  node.append(0, 30'000);
  node.settle();
  EXPECT_EQ(node.restart(), "");
}

TEST_F(SharedJournal, ASegmentWithABadHeaderGetsItsRecords) {
  node.device.flip_bit(first_segment, 20, 0);
  EXPECT_EQ(node.restart(), "");
}

TEST_F(SharedJournal, ABadBatchMarksAllReplicasAsDamaged) {
  node.append(1);
  node.append(2);
  node.settle();
  node.device.flip_bit(journal_file, node.device.content(journal_file).find(node.written[0][5]), 0);
  EXPECT_EQ(node.restart(), all_damaged);
  node.settle();
  EXPECT_FALSE(node.has_journal());
  EXPECT_EQ(node.restart(), all_damaged);
}

TEST_F(SharedJournal, SoDoesAnUnreadableSector) {
  node.device.mark_unreadable(journal_file, node.device.content(journal_file).rfind("xxxx"), 1);
  EXPECT_EQ(node.restart(), all_damaged);
  EXPECT_EQ(node.written[0].size(), 5u) << "the rest is saved";
}

TEST_F(SharedJournal, SoDoesItsLoss) {
  node.device.remove(journal_file, {});
  EXPECT_EQ(node.restart({.survival = sim::Survival::all}), all_damaged);
}

TEST_F(SharedJournal, OneCopyOfItsHeaderIsEnough) {
  node.device.flip_bit(journal_file, 20, 0);
  EXPECT_EQ(node.restart(), "");
  node.device.flip_bit(journal_file, sector_bytes + 20, 0);
  EXPECT_EQ(node.restart(), all_damaged);
}

TEST_F(SharedJournal, AQuietNodeNeedsNoneOfItsBatches) {
  node.settle(seconds(5));
  node.device.flip_bit(journal_file, ring_offset + sector_bytes + 40, 0);
  EXPECT_TRUE(has_last_entry(first_segment));
  EXPECT_EQ(node.restart(), "");
}

TEST_F(SharedJournal, ItGoesWithTheOldKey) {
  node.shared->journal().set_key(7);
  EXPECT_TRUE(node.shared->journal().has_old_bytes());
  node.append_to_all(5);
  EXPECT_FALSE(node.shared->journal().has_old_bytes());
  ASSERT_TRUE(node.has_journal());
  EXPECT_EQ(node.device.content(journal_file).find("xxxx"), std::string::npos);
  EXPECT_EQ(node.restart(), "");
}

TEST_F(SharedJournal, ACleanStopLeavesNone) {
  node.shared->journal().close();
  EXPECT_FALSE(node.shared->journal().is_closed());
  node.append_to_all(2);
  EXPECT_TRUE(node.shared->journal().is_closed());
  EXPECT_FALSE(read_journal(node.device).value());
  EXPECT_EQ(node.restart(), "");
}

TEST(NoJournal, ForOneLogOrOnATightDisk) {
  ThreeLogs node;
  for (int i = 0; i < 5; ++i) {
    node.append(0);
    node.settle();
  }
  EXPECT_FALSE(node.has_journal());
  node.device.set_capacity(node.device.used_bytes() + (1u << 20));
  node.append_to_all(5);
  EXPECT_FALSE(node.has_journal());
  EXPECT_EQ(node.acknowledged[0], 10u);
}

// Makes a journal, wraps it, fills segments, and removes it.
constexpr int steps_of_run = 170;
void run_for(ThreeLogs& node, int steps) {
  for (int step = 0; step < steps && !node.stopped; ++step) {
    for (size_t log = 0; log < node.count; ++log) {
      if (node.random.chance(0.5)) node.append(log, node.random.chance(0.05) ? 9'000 : 50);
    }
    if (step == steps_of_run - 30) node.shared->journal().close();
    node.step();
  }
}

TEST(JournalCrashes, APowerCutAtAnyStepLosesNothing) {
  for (int steps = 0; steps < steps_of_run; ++steps) {
    ThreeLogs node(1 + steps % 2, 64u << 10);
    run_for(node, steps);
    ASSERT_EQ(node.restart({.garbage_probability = 0.5}), "") << steps;
  }
}

TEST(JournalCrashes, NorDoesOneAtAnyStepAfterAKillOrAFailedSync) {
  for (int run = 0; run < 160; ++run) {
    ThreeLogs node(static_cast<uint64_t>(run), 64u << 10);
    run_for(node, 50 + run % 37);
    if (run % 2 == 1) {
      node.device.fail_next(sim::DiskOperation::sync);
      run_for(node, 30);
      ASSERT_TRUE(node.stopped);
    }
    ASSERT_EQ(node.restart({.kind = sim::CrashKind::process}), "") << run;
    run_for(node, run / 2);
    ASSERT_EQ(node.restart({}), "") << run;
  }
}

TEST(JournalCrashes, WritesThatFindNoSpaceAreRepeated) {
  for (int steps = 10; steps < 110; ++steps) {
    ThreeLogs node(1, 64u << 10);
    run_for(node, steps);
    if (steps % 4 == 0) {
      ASSERT_EQ(node.restart(), "");
    }
    node.device.fail_next(sim::DiskOperation::write, Fault::no_space, 1 + steps % 3);
    node.append_to_all(2);
    for (int i = 0; i < 6; ++i) node.settle(seconds(1));
    for (size_t log = 0; log < node.count; ++log)
      ASSERT_EQ(node.acknowledged[log], node.written[log].size()) << steps;
    ASSERT_EQ(node.restart(), "") << steps;
  }
}

Payload example_batch(uint64_t secret) {
  const Payload write = Payload::copy_of("hello" + std::string(507, '\0'));
  BatchEncoder batch;
  batch.add("g2-0000000001.log", 9, 8192, {&write, 1});
  return batch.take({secret, 5, 3});
}

TEST(JournalFormat, IsAsOnItsPage) {
  std::ostringstream page;
  page << std::ifstream(source_path("docs/formats/journal.md")).rdbuf();
  for (const Payload& bytes :
       {encode_journal_header(7, 65536).slice(0, 32), example_batch(7).slice(0, 70)}) {
    std::string hex;
    for (size_t i = 0; i < bytes.size(); ++i)
      hex += fmt::format("{}{:02x}", i % 16 == 0 ? "\n    " : " ", bytes.data()[i] & 0xff);
    EXPECT_NE(page.str().find(hex), std::string::npos) << hex;
  }
}

TEST(JournalFormat, ABatchNeedsTheSecretAndAFileAKnownVersion) {
  std::string header = encode_journal_header(7, ring_offset + sector_bytes).text();
  EXPECT_EQ(scan_journal(Payload::copy_of(header + example_batch(7).text()))->records.size(), 1u);
  EXPECT_EQ(scan_journal(Payload::copy_of(header + example_batch(8).text()))->records.size(), 0u);
  EXPECT_EQ(scan_journal(Payload::copy_of(header))->damage, "its size has changed");
  header[8] = 2;
  store_le(&header[12], crc32c(header.substr(0, 12) + header.substr(16, 16)));
  EXPECT_FALSE(scan_journal(Payload::copy_of(header)));
}

}  // namespace
}  // namespace coterie::journal::testing
