// Entries that are read back from a running log, and a start that loads only the newest.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/log/log_test_util.h"

namespace coterie::store::testing {
namespace {

class ReadBack : public ::testing::Test {
 protected:
  void SetUp() override { opened.write(HardState{Term(9), {}, false}, {}); }
  void append(int count, size_t bytes) {
    for (int i = 0; i < count; ++i) opened.append(1, std::string(bytes, 'x'));
    opened.run_until_idle();
  }
  void restart() {
    opened.restart();
    opened.run_until_idle();
  }
  void begin_read(uint64_t first, uint64_t last, uint64_t bytes) {
    result = fail(Fault::timed_out, "not completed");
    opened.log().read(Index(first), Index(last), bytes,
                      [this](Result<std::vector<Entry>> read) { result = std::move(read); });
  }
  bool read(uint64_t first, uint64_t last, uint64_t bytes = 1u << 20) {
    begin_read(first, last, bytes);
    disk.run_completions();
    return result.has_value();
  }

  const LogOptions options{.segment_bytes = 64u << 10};
  NewLog opened{options};
  sim::SimDisk& disk = opened.disk;
  Result<std::vector<Entry>> result;
};

// All entries have one term, as after `coterie recover --skip-entry`.
TEST_F(ReadBack, GivesWhatWasWrittenLast) {
  Random random(7);
  std::vector<Entry> model;
  for (int round = 0; round < 400; ++round) {
    if (random.chance(0.2))
      model.resize(model.size() - std::min<size_t>(model.size(), random.below(12)));
    std::vector<Entry> batch;
    for (uint64_t left = 1 + random.below(6); left > 0; --left) {
      const std::string filler(random.below(random.chance(0.05) ? 9'000 : 200), 'x');
      batch.push_back(entry_of(model.size() + 1, 1, std::to_string(round) + filler));
      model.push_back(batch.back());
    }
    opened.write({}, batch);
    if (random.chance(0.3)) continue;
    opened.run_until_idle();
    if (random.chance(0.05)) restart();
    const uint64_t last = model.size() - random.below(std::min<size_t>(model.size(), 5));
    for (uint64_t next = last - random.below(std::min<uint64_t>(last, 60)); next <= last;) {
      ASSERT_TRUE(read(next, last, random.below(5'000))) << result.error().message;
      ASSERT_LE(result->back().index, Index(last));
      for (const Entry& entry : *result) ASSERT_EQ(entry, model[next++ - 1]);
    }
  }
}

TEST_F(ReadBack, IsBoundedAndEndsWithTheLog) {
  append(50, 1'000);
  ASSERT_TRUE(read(10, 50, 4'000));
  EXPECT_EQ(result->size(), 4u);
  ASSERT_FALSE(read(51, 60));
  EXPECT_EQ(result.error().fault, Fault::not_found);
  const EntryPlaces& places = opened.log().places();
  EXPECT_EQ(places.bytes_between(Index(41), Index(99)), 10 * (1'000 + entry_header_bytes));
  EXPECT_EQ(places.reach_back(Index(50), 3'000), Index(48));
}

TEST_F(ReadBack, WhatIsRemovedMeanwhileIsNotFound) {
  append(200, 1'000);
  begin_read(1, 200, 0);
  opened.log().compact(Index(150));
  opened.run_until_idle();
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().fault, Fault::not_found);

  begin_read(150, 200, 0);
  opened.append(1, "written after the reset was asked for");
  opened.log().reset(Index(300));
  opened.run_until_idle();
  ASSERT_FALSE(result);
  EXPECT_EQ(result.error().fault, Fault::not_found);
  EXPECT_FALSE(read(201, 201));
}

TEST_F(ReadBack, ALostLastEntryIsNotTakenForATornWrite) {
  append(3, 100);
  opened.append(1, "the last one");
  opened.run_until_idle();
  disk.flip_bit(segment_name(1), disk.content(segment_name(1)).find("the last one"), 0);
  ASSERT_TRUE(read(1, 4));
  EXPECT_EQ(result->size(), 3u);
  ASSERT_FALSE(read(4, 4));
  EXPECT_EQ(result.error().fault, Fault::io);
  restart();
  EXPECT_TRUE(opened.recovery->hard_state.damaged);
}

TEST_F(ReadBack, AStartOutlinesWhatItDoesNotLoad) {
  const auto membership = [](uint64_t index) {
    Entry header = entry_of(index, 1, "");
    header.kind = EntryKind::membership;
    return make_entry(header, "members");
  };
  opened.write({}, {entry_of(1, 1, "a"), membership(2), entry_of(3, 1, "sought"),
                    entry_of(4, 1, "b"), membership(5), entry_of(6, 1, "sought")});
  opened.write({}, {entry_of(4, 2, "c"), entry_of(5, 2, "d"), entry_of(6, 3, "e")});
  opened.run_until_idle();
  opened.crash();
  Log log(disk, options, {}, {});
  const auto found =
      log.open(nullptr, {0, [](const Entry& entry) { return entry.body().view() == "sought"; }});
  ASSERT_TRUE(found);
  EXPECT_THAT(bodies(found->entries), ::testing::ElementsAre("e"));
  EXPECT_EQ(found->outline.terms,
            (std::map<Index, Term>{{Index(1), Term(1)}, {Index(4), Term(2)}}));
  EXPECT_EQ(found->outline.memberships, std::vector{membership(2)});
  EXPECT_EQ(found->outline.last_sought, Index(3));
  EXPECT_THAT(bodies(*log.load(Index(3))), ::testing::ElementsAre("sought", "c", "d", "e"));
}

}  // namespace
}  // namespace coterie::store::testing
