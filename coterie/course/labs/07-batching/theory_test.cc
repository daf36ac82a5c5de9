// The formulas against numbers of the literature, against limits that can be seen without them, and
// against the simulation where it is odd.
#include "coterie/course/labs/07-batching/theory.h"

#include <cmath>

#include <gtest/gtest.h>

#include "coterie/base/random.h"

namespace coterie::labs::batch {

namespace {

const Cost disk{0.001, 0.00001};  // 1 ms, and 10 us for each request

TEST(Theory, NaturalBatchesOfBailey) {
  const Expected busy = natural(disk, 50'000);
  EXPECT_NEAR(busy.size, 100, 1e-6);
  EXPECT_NEAR(busy.latency_s, 0.00302, 0.000005);
  // Hardly anybody comes: batches of one, and no wait.
  const Expected quiet = natural(disk, 0.01);
  EXPECT_NEAR(quiet.size, 1, 1e-4);
  EXPECT_NEAR(quiet.latency_s, disk.of(1), 1e-7);
}

// Where a server is idle now and then, and where it nearly drowns.
TEST(Theory, NaturalBatchesAreExactAtAnyLoad) {
  for (const double load : {0.05, 0.6, 1.5, 4.0}) {  // requests that come in 1 ms
    for (const double item_s : {0.0, 0.00001, 0.0001, 0.0002}) {
      const Cost cost{0.001, item_s};
      const double rate = 1000 * load;
      const Expected expected = natural(cost, rate);
      const Served served = serve({}, cost, rate, 100'000, 7);
      EXPECT_NEAR(served.size.mean(), expected.size, 4.5 * served.size.standard_error());
      EXPECT_NEAR(served.latency_s.mean(), expected.latency_s,
                  4.5 * served.latency_s.standard_error());
    }
  }
}

TEST(Theory, FixedBatchesHaveAWallAndABest) {
  EXPECT_NEAR(size_at_the_wall(disk, 50'000), 100, 1e-9);
  EXPECT_NEAR(utilization(disk, 50'000, 100), 1, 1e-12);
  EXPECT_NEAR(company_s(50'000, 101), 0.001, 1e-15);
  // One by one it is the queue M/D/1: its mean wait is r s / 2(1-r).
  const double busy = 500 * disk.of(1);
  EXPECT_NEAR(fixed_latency_s(disk, 500, 1), disk.of(1) * (1 + busy / (2 * (1 - busy))), 1e-12);
  for (const double rate : {300.0, 5'000.0, 50'000.0}) {
    const auto best = static_cast<double>(best_size(disk, rate));
    for (double size = std::floor(size_at_the_wall(disk, rate)) + 1; size < 2'000; ++size)
      EXPECT_GE(fixed_latency_s(disk, rate, size), fixed_latency_s(disk, rate, best) - 1e-15);
  }
}

TEST(Theory, LingeringBatchesLieBetweenOneAndFull) {
  EXPECT_NEAR(lingering(disk, 1'000, 1'000'000, 0.25).size, 251, 1e-9);  // never full
  EXPECT_NEAR(lingering(disk, 1'000, 10, 60).size, 10, 1e-9);            // always
  EXPECT_NEAR(lingering(disk, 1'000, 10, 60).latency_s, company_s(1'000, 10) + disk.of(10), 1e-9);
  // Two at most: the second comes in time with 1 - e^-1.
  const double together = 1 - portable_exp(-1);
  EXPECT_NEAR(lingering(disk, 1'000, 2, 0.001).size, 1 + together, 1e-12);
  for (const double linger_s : {0.0005, 0.004, 0.02}) {  // nearly no, some, all batches are full
    const Expected expected = lingering({0.00001, 0}, 1'000, 8, linger_s);
    const Served served =
        serve({Plan::Policy::lingering, 8, linger_s}, {0.00001, 0}, 1'000, 200'000, 3);
    EXPECT_NEAR(served.size.mean(), expected.size, 4.5 * served.size.standard_error() + 1e-9);
    EXPECT_NEAR(served.latency_s.mean(), expected.latency_s,
                4.5 * served.latency_s.standard_error() + 1e-6);
  }
}

}  // namespace

}  // namespace coterie::labs::batch
