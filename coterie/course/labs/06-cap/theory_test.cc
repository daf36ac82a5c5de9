// The formulas against all that can happen, one by one, where that is little.
#include "coterie/course/labs/06-cap/theory.h"

#include <cmath>
#include <set>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::split {

namespace {

struct Counted {
  lab::Sample changed, on_both;
};

// Every way in which each side's writes may fall on the keys.
Counted all_ways(uint64_t keys, uint64_t writes) {
  Counted counted;
  uint64_t ways = 1;
  for (uint64_t i = 0; i < 2 * writes; ++i) ways *= keys;
  for (uint64_t way = 0; way < ways; ++way) {
    std::set<uint64_t> sides[2];
    uint64_t rest = way;
    for (uint64_t i = 0; i < 2 * writes; ++i, rest /= keys) sides[i % 2].insert(rest % keys);
    uint64_t shared = 0;
    for (const uint64_t key : sides[0]) shared += sides[1].count(key);
    counted.on_both.add(static_cast<double>(shared));
    counted.changed.add(static_cast<double>(sides[0].size() + sides[1].size() - shared));
  }
  return counted;
}

// The mean of squares less the square of the mean, over all ways and not a sample of them.
double variance(const lab::Sample& all) {
  return all.variance() * static_cast<double>(all.count() - 1) / static_cast<double>(all.count());
}

TEST(CapTheory, IsWhatCountingAllWaysGives) {
  for (const auto& [keys, writes] : {std::pair<uint64_t, uint64_t>{2, 3}, {3, 2}, {4, 3}, {5, 2}}) {
    const Counted counted = all_ways(keys, writes);
    const lab::Moments any = changed(keys, 2 * writes), both = changed_on_both(keys, writes);
    EXPECT_NEAR(any.mean, counted.changed.mean(), 1e-9);
    EXPECT_NEAR(any.variance, variance(counted.changed), 1e-9);
    EXPECT_NEAR(both.mean, counted.on_both.mean(), 1e-9);
    EXPECT_NEAR(both.variance, variance(counted.on_both), 1e-9);
  }
}

TEST(CapTheory, FiveHundredWritesASideMeetOn155OfAThousandKeys) {
  EXPECT_NEAR(changed_on_both(1'000, 500).mean, 155, 0.5);
  EXPECT_NEAR(changed_on_both(1'000, 500).mean, 1'000 * std::pow(1 - std::exp(-0.5), 2), 0.3);
}

}  // namespace

}  // namespace coterie::labs::split
