// See experiments.h.
#include "coterie/course/labs/18-caches/experiments.h"

#include <algorithm>
#include <cmath>

#include "coterie/course/algorithms/cache/lru.h"

namespace coterie::labs::caching {

namespace {

Duration exponential(Random& random, double mean_s) {
  return nanoseconds(std::llround(1e9 * random.exponential(mean_s)));
}

// Only the reads around the expiry are simulated: all others are hits.
void expire_once(const Policy& policy, const Crowd& crowd, Random& random, Stampede& into) {
  Service service(policy, crowd.query, random.next());
  service.read("x");
  const Instant expiry{policy.origin.time_to_live.ns};
  // So many queries before the expiry, less than one early refresh in a thousand has begun.
  const int64_t lead =
      policy.cache.early_refresh > 0 ? std::llround(portable_log(crowd.reads_per_query()) + 8) : 0;
  std::vector<Instant> began;  // the queries
  double waiting = 0;
  for (Instant at = expiry - crowd.query * lead;;) {
    at = at + exponential(random, 1 / crowd.rate);
    if (crowd.one_at_a_time && !began.empty()) at = std::max(at, began.back() + crowd.query);
    service.run_to(at);
    const uint64_t queries = service.queries();
    const size_t unanswered = service.unanswered();
    service.get("x");
    if (service.unanswered() > unanswered) waiting += 1;
    if (service.queries() > queries) began.push_back(at);
    if (!began.empty() && at > began.front() + crowd.query * 5 / 4) break;
  }
  into.queries.add(static_cast<double>(began.size()));
  into.waiting_reads.add(waiting);
  int sample = Stampede::first_sample;
  for (lab::Sample& running : into.running) {
    const Instant at = expiry + crowd.query * sample++ / Stampede::samples_per_query;
    running.add(
        static_cast<double>(std::upper_bound(began.begin(), began.end(), at) -
                            std::upper_bound(began.begin(), began.end(), at - crowd.query)));
  }
}

// Reads and writes of one key, whose values count the writes.
class FarCopy {
 public:
  FarCopy(const Policy& policy, const Distance& distance, uint64_t seed)
      : service_(policy, distance.round_trip, seed), distance_(distance), random_(seed) {
    service_.set_drift(readers_cache, distance.cache_drift_ppm);
  }

  Staleness run(uint64_t periods) {
    for (uint64_t period = 0; period < periods; ++period) {
      use_for(distance_.time_to_live * 3);
      service_.partition({readers_cache});
      use_for(distance_.time_to_live * 2);
      service_.heal();
      use_for(distance_.time_to_live * 3);
    }
    service_.wait();
    return found_;
  }

 private:
  void use_for(Duration how_long) {
    const double reads = 10 / distance_.time_to_live.seconds(),
                 writes = 1 / distance_.change.seconds();
    const Instant end = service_.now() + how_long;
    for (;;) {
      service_.run_to(std::min(end, service_.now() + exponential(random_, 1 / (reads + writes))));
      if (service_.now() == end) return;
      if (random_.chance(reads / (reads + writes))) {
        read();
      } else {
        write();
      }
    }
  }

  void read() {
    service_.get("x", [this, began = service_.now()](const cache::Answer& answer) {
      found_.hits.add(service_.now() == began);
      found_.slowest_read = std::max(found_.slowest_read, service_.now() - began);
      const size_t value = answer.value.empty() ? 0 : std::stoul(answer.value);
      const bool stale = value < confirmed_.size() && confirmed_[value] < began;
      found_.stale.add(stale);
      if (stale) found_.stalest = std::max(found_.stalest, began - confirmed_[value]);
    });
  }

  void write() {
    const size_t replaced = confirmed_.size();
    confirmed_.push_back(Instant::never());
    service_.put("x", std::to_string(replaced + 1),
                 [this, replaced, began = service_.now()](const cache::Answer&) {
                   confirmed_[replaced] = service_.now();
                   found_.slowest_write = std::max(found_.slowest_write, service_.now() - began);
                 });
  }

  Service service_;
  Distance distance_;
  Random random_;
  std::vector<Instant> confirmed_;  // by value: when the write that replaced it was confirmed
  Staleness found_;
};

}  // namespace

Stampede stampede(Policy policy, const Crowd& crowd, uint64_t expiries, uint64_t seed) {
  policy.origin.time_to_live = crowd.query * 300;
  Random random(seed);
  Stampede found;
  found.running.resize(Stampede::last_sample - Stampede::first_sample + 1);
  for (uint64_t i = 0; i < expiries; ++i) expire_once(policy, crowd, random, found);
  return found;
}

lab::Share race(bool fill_leases, Duration gap, Duration jitter, uint64_t trials, uint64_t seed) {
  Service service(
      {"", {.capacity = 1, .fill_leases = fill_leases}, {cache::Coherence::invalidation}},
      milliseconds(2), seed);
  service.set_path(database, readers_cache, {sim::Delay::exponential({}, jitter)});
  lab::Share stale;
  for (uint64_t trial = 0; trial < trials; ++trial) {
    const std::string key = std::to_string(trial);
    service.get(key);
    service.run_for(gap);
    service.put(key, "new");
    service.run_for(seconds(5));
    stale.add(service.read(key) != "new");
  }
  return stale;
}

lab::Share stale_hits(Duration time_to_live, Duration change, uint64_t trials, uint64_t seed) {
  Service service({"", {.capacity = 1}, {.time_to_live = time_to_live}}, {}, seed);
  Random random(seed);
  lab::Share stale;
  for (uint64_t trial = 0; trial < trials; ++trial) {
    const std::string key = std::to_string(trial);
    const Instant read_at = service.now() + nanoseconds(random.between(0, time_to_live.ns - 1));
    const Instant write_at = service.now() + exponential(random, change.seconds());
    std::string newest = service.read(key);
    if (write_at < read_at) {
      service.run_to(write_at);
      newest = "new";
      service.put(key, newest);
    }
    service.run_to(read_at);
    stale.add(service.read(key) != newest);
  }
  return stale;
}

Staleness far_copy(Policy policy, const Distance& distance, uint64_t periods, uint64_t seed) {
  policy.cache.retry_every = policy.origin.retry_every =
      distance.time_to_live / 5 + distance.round_trip;
  policy.cache.timeout = distance.time_to_live * 10;  // nobody gives up
  return FarCopy(policy, distance, seed).run(periods);
}

Written write_and_crash(cache::Writes writes) {
  Service service({"", {.writes = writes}}, {}, 1);
  Written written;
  for (int count = 1; count <= 25; ++count) {
    const Instant began = service.now();
    service.put("x", std::to_string(count));
    service.wait();
    written.confirmed += 1;
    written.write_ms.add((service.now() - began).seconds() * 1e3);
    service.get("x", {}, writers_cache);
    service.run_to(began + milliseconds(100));
  }
  service.crash(writers_cache);
  service.run_for(seconds(10));
  written.queries = service.queries();
  written.at_database = service.stored().version;
  written.lost = written.confirmed - std::stoul(service.read("x"));
  return written;
}

lab::Share hits(size_t keys, size_t capacity, double skew, bool by_use, uint64_t reads,
                uint64_t seed) {
  std::vector<double> cumulative(keys);
  double total = 0;
  for (size_t i = 0; i < keys; ++i)
    cumulative[i] = total += 1 / portable_pow(static_cast<double>(i + 1), skew);
  Random random(seed);
  cache::Lru<std::ptrdiff_t, bool> table(capacity);
  lab::Share found;
  while (found.count < reads) {
    const std::ptrdiff_t key =
        std::lower_bound(cumulative.begin(), cumulative.end(), total * random.unit()) -
        cumulative.begin();
    const bool hit = (by_use ? table.use(key) : table.peek(key)) != nullptr;
    if (table.size() == capacity) found.add(hit);
    if (!hit) table.put(key, true);
  }
  return found;
}

}  // namespace coterie::labs::caching
