// The buckets of a LatencyHistogram that are not empty. In this form a second of requests is small
// enough to be kept and sent. Those of several nodes are added up bucket by bucket, because a
// percentile of all requests cannot be computed from the percentiles of the nodes.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "coterie/server/connection/statistics/statistics.h"

namespace coterie::monitor {

struct Latencies {
  static Latencies of(const server::LatencyHistogram& histogram);

  bool is_valid() const;  // the other functions require it
  uint64_t count() const;
  std::optional<Duration> percentile(double percent) const;  // none: there was no request
  void add(const Latencies& other);

  std::vector<uint16_t> buckets = {};  // in ascending order
  std::vector<uint32_t> counts = {};   // one for each of them
};

}  // namespace coterie::monitor
