// What theory says of caches whose reads and writes come at random (Poisson) times.
#pragma once

#include <cstddef>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::caching {

// Queries that one expiry causes, when `reads` arrive on average while a query runs: the first
// miss, and all that come before its reply.
lab::Moments plain_stampede(double reads);
// The same with early refresh at beta = 1. For many reads it tends to e (Vattani, Chierichetti &
// Lowenstein 2015). REQUIRES: reads > 0
lab::Moments early_stampede(double reads);

// The probability that a reply is overtaken by an invalidation that leaves `gap` later, both with
// exponential delays of mean `jitter`.
double overtaken(double gap, double jitter);

// The share of its life for which a copy is stale, when its key is written `writes` times in that
// life on average. REQUIRES: writes > 0
double stale_share(double writes);

// Of an LRU cache, when the i-th key is read with a probability in proportion to i^-skew: the
// approximation of Che, Tung & Wang 2002. REQUIRES: capacity < keys
double hit_ratio(size_t keys, size_t capacity, double skew);

}  // namespace coterie::labs::caching
