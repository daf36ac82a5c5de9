// The experiments with caches: a popular copy expires, an invalidation races a reply, a copy is far
// from its database, a cache dies with writes in it, and keys compete for room.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "coterie/course/lab_runner/statistics.h"
#include "coterie/course/labs/18-caches/service.h"

namespace coterie::labs::caching {

struct Crowd {
  double rate = 0;             // reads of one key a second
  Duration query;              // until the database has answered one
  bool one_at_a_time = false;  // no read begins while a query runs

  double reads_per_query() const { return rate * query.seconds(); }
};

struct Stampede {
  static constexpr int samples_per_query = 4, first_sample = -24, last_sample = 12;

  lab::Sample queries, waiting_reads;  // of each expiry
  std::vector<lab::Sample> running;    // queries, at each sample; sample 0 is the expiry
};
Stampede stampede(Policy policy, const Crowd& crowd, uint64_t expiries, uint64_t seed);

// The database answers a query, and `gap` later a write changes the key. Reply and invalidation
// each take an exponential time of mean `jitter`. How often does the cache keep the old value?
lab::Share race(bool fill_leases, Duration gap, Duration jitter, uint64_t trials, uint64_t seed);

struct Distance {
  Duration round_trip, time_to_live;
  Duration change;              // mean time between writes
  int64_t cache_drift_ppm = 0;  // of the readers' cache
};

// With expiry alone: how often a read at a random moment of a copy's life is stale.
lab::Share stale_hits(Duration time_to_live, Duration change, uint64_t trials, uint64_t seed);

// A read is stale if a write that replaced its value was confirmed before the read began.
struct Staleness {
  lab::Share stale, hits;
  Duration stalest, slowest_read, slowest_write;
};
// Each period lasts for eight times to live; for two of them the readers' cache is cut off.
Staleness far_copy(Policy policy, const Distance& distance, uint64_t periods, uint64_t seed);

struct Written {
  uint64_t confirmed = 0, at_database = 0, lost = 0;  // writes
  uint64_t queries = 0;
  lab::Sample write_ms;
};
// A counter is written and read back every 100 ms; after 25 writes its cache dies.
Written write_and_crash(cache::Writes writes);

// Of reads of `keys` keys by Zipf's law, once the cache is warm. Without `by_use` the oldest entry
// is evicted, however much it is used.
lab::Share hits(size_t keys, size_t capacity, double skew, bool by_use, uint64_t reads,
                uint64_t seed);

}  // namespace coterie::labs::caching
