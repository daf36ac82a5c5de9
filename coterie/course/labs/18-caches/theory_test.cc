// The formulas against published limits and cases that can be worked by hand.
#include "coterie/course/labs/18-caches/theory.h"

#include <cmath>

#include <gtest/gtest.h>

namespace coterie::labs::caching {
namespace {

// The number of queries is then geometric.
TEST(CacheTheory, EarlyRefreshCostsEQueriesHoweverManyRead) {
  const double e = std::exp(1);
  for (const double reads : {100.0, 1e6}) {
    EXPECT_NEAR(early_stampede(reads).mean, e, 0.001);
    EXPECT_NEAR(early_stampede(reads).variance, e * (e - 1), 0.01);
  }
  EXPECT_NEAR(early_stampede(0.01).mean, plain_stampede(0.01).mean, 0.0001);
}

TEST(CacheTheory, EquallyPopularKeysHitByTheShareThatFits) {
  EXPECT_NEAR(hit_ratio(1'000, 250, 0), 0.25, 1e-5);
}

// Jelenkovic 1999: at a skew of 2, LRU misses pi/2 times as often as keeping the most popular keys.
TEST(CacheTheory, LruMissesAsPublished) {
  const double pi = std::acos(-1), best = 1 / 100.5 / (pi * pi / 6);
  EXPECT_NEAR((1 - hit_ratio(100'000, 100, 2)) / best, pi / 2, 0.01);
}

TEST(CacheTheory, RareWritesSpoilHalfALifeEach) {
  EXPECT_NEAR(stale_share(0.001), 0.0005, 1e-6);
  EXPECT_NEAR(stale_share(1), 0.3679, 1e-4);
}

}  // namespace
}  // namespace coterie::labs::caching
