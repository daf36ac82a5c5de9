// See latencies.h.
#include "coterie/server/monitor/latencies.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <numeric>
#include <utility>

namespace coterie::monitor {

namespace {

void append_bucket(Latencies& to, size_t bucket, uint64_t count) {
  to.buckets.push_back(static_cast<uint16_t>(bucket));
  to.counts.push_back(static_cast<uint32_t>(std::min<uint64_t>(count, UINT32_MAX)));
}

}  // namespace

Latencies Latencies::of(const server::LatencyHistogram& histogram) {
  Latencies used;
  if (histogram.count() == 0) return used;
  for (size_t bucket = 0; bucket < server::LatencyHistogram::buckets; ++bucket) {
    if (histogram.count_in(bucket) > 0) append_bucket(used, bucket, histogram.count_in(bucket));
  }
  return used;
}

bool Latencies::is_valid() const {
  return buckets.size() == counts.size() &&
         std::adjacent_find(buckets.begin(), buckets.end(), std::greater_equal()) ==
             buckets.end() &&
         (buckets.empty() || buckets.back() < server::LatencyHistogram::buckets);
}

uint64_t Latencies::count() const {
  return std::accumulate(counts.begin(), counts.end(), uint64_t{0});
}

std::optional<Duration> Latencies::percentile(double percent) const {
  const uint64_t all = count();
  if (all == 0) return {};
  const auto rank = std::clamp<uint64_t>(
      static_cast<uint64_t>(std::ceil(percent * static_cast<double>(all) / 100)), 1, all);
  size_t at = 0;
  for (uint64_t seen = counts[0]; seen < rank;) seen += counts[++at];
  return server::LatencyHistogram::highest_of(buckets[at]);
}

void Latencies::add(const Latencies& other) {
  Latencies sum;
  size_t own = 0, its = 0;
  const auto bucket_at = [](const Latencies& one, size_t at) {
    return at < one.buckets.size() ? size_t{one.buckets[at]} : SIZE_MAX;
  };
  while (own < buckets.size() || its < other.buckets.size()) {
    const size_t bucket = std::min(bucket_at(*this, own), bucket_at(other, its));
    uint64_t count = 0;
    if (bucket_at(*this, own) == bucket) count += counts[own++];
    if (bucket_at(other, its) == bucket) count += other.counts[its++];
    append_bucket(sum, bucket, count);
  }
  *this = std::move(sum);
}

}  // namespace coterie::monitor
