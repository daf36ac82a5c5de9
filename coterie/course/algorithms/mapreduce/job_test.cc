// What needs no messages: jobs, blocks and datasets.
#include "coterie/course/algorithms/mapreduce/job.h"

#include <gtest/gtest.h>

#include "coterie/course/algorithms/mapreduce/blocks.h"
#include "coterie/course/algorithms/mapreduce/datasets.h"

namespace coterie::mapreduce {
namespace {

std::string result(const Job& job, std::string_view text, uint32_t partitions = 1) {
  std::string all;
  for (const Records& partition : run_map(job, text, partitions)) {
    for (const Record& record : run_reduce(job.reduce, partition))
      all += record.key + "=" + record.value + ";";
  }
  return all;
}

TEST(Job, TheExamplesOfThePaper) {
  EXPECT_EQ(result(word_count(), "To be, or not\r\nto be. Café"), "be=2;café=1;not=1;or=1;to=2;");
  EXPECT_EQ(result(word_count(), ""), "");
  EXPECT_EQ(result(grep("b"), "ab\nc\nab\nb"), "ab=2;b=1;");
  EXPECT_EQ(result(inverted_index(), "y: a b a\nx: b\nno name"), "a=y;b=x y;");
  EXPECT_EQ(result(sort_lines({"c", "m"}), "z\nc\na\nd\nz\nb", 3), "a=;b=;c=;d=;z=;z=;");
}

TEST(Job, ACombinerSendsLessForTheSameResult) {
  Job plain = word_count();
  plain.combine = {};
  EXPECT_EQ(run_map(plain, "a b a a", 1)[0].size(), 4u);
  EXPECT_EQ(run_map(word_count(), "a b a a", 1)[0].size(), 2u);
  EXPECT_EQ(result(plain, "a b a a"), result(word_count(), "a b a a"));
}

TEST(Blocks, OneCopyAnywhereAndTwoInAnotherRack) {
  const Racks racks{3, 2};
  Random random(1);
  for (int i = 0; i < 100; ++i) {
    const std::vector<NodeId> holders = place_block(racks, random);
    ASSERT_EQ(racks.distance(holders[0], holders[1]), Distance::other_rack);
    ASSERT_EQ(racks.distance(holders[1], holders[2]), Distance::same_rack);
  }
  EXPECT_EQ(next_holder(racks, {NodeId(1)}, {NodeId(1), NodeId(2)}, random), NodeId(2));
  EXPECT_FALSE(next_holder(racks, {NodeId(1)}, {NodeId(1)}, random));
}

Records numbers() {
  Records records(20);
  for (size_t i = 0; i < records.size(); ++i) records[i] = {std::to_string(i % 10), "1"};
  return records;
}

Records unchanged(const std::vector<const Records*>& inputs) { return *inputs[0]; }

TEST(Datasets, ALostPartitionNeedsOneOfANarrowParentAndAllOfAWideOne) {
  for (const bool wide : {false, true}) {
    Datasets sets(4, 100);
    const Datasets::Id file = sets.stored(numbers());
    const Datasets::Id made = wide ? sets.reduced(file, sum) : sets.transformed({file}, unchanged);
    sets.persist(made);
    EXPECT_EQ(sets.work().read, 0u);
    const Records before = sets.collect(made);
    EXPECT_EQ(before.size(), wide ? 10u : 20u);
    sets.lose(2);
    EXPECT_EQ(sets.collect(made), before);
    EXPECT_EQ(sets.work().computed, 5u);
    EXPECT_EQ(sets.work().read, wide ? 8u : 5u);
  }
}

TEST(Datasets, ACheckpointCutsTheLineage) {
  Datasets sets(4, 0);
  Datasets::Id last = sets.stored(numbers());
  for (int i = 0; i < 50; ++i) last = sets.reduced(last, sum);
  sets.checkpoint(last);
  EXPECT_EQ(sets.collect(last).size(), 10u);
  EXPECT_EQ(sets.work().computed, 200u);
  EXPECT_EQ(sets.work().written, 4u);
}

TEST(Datasets, FullMemoryDropsWhatWasNotUsedForLongest) {
  Datasets sets(1, 40);
  for (int i = 0; i < 3; ++i) sets.persist(sets.stored(numbers()));
  for (const Datasets::Id id : {0u, 1u, 0u, 2u, 0u}) sets.collect(id);
  EXPECT_EQ(sets.work().read, 3u);
  EXPECT_EQ(sets.collect(1), numbers());
  EXPECT_EQ(sets.work().read, 4u);
}

}  // namespace
}  // namespace coterie::mapreduce
