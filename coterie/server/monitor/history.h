// The last minutes of a node, as one sample a second. The console draws them, and they turn a lag in
// entries into one in seconds.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "coterie/server/connection/statistics/statistics.h"
#include "coterie/server/monitor/reading.h"

namespace coterie::monitor {

// Of the requests of one kind that were answered since the sample before.
struct RequestSample {
  double per_second = 0;
  std::optional<Duration> median = {}, p99 = {};  // none: there was no request
};

struct Sample {
  Instant at;
  Index committed;  // in the cluster, as far as this node knew
  RequestSample reads, writes;
  double errors_per_second = 0;
  std::optional<Duration> sync;  // the mean; none: there was no sync
  Duration lag;                  // the highest of all members
  uint64_t counted_bytes = 0, resident_bytes = 0;
};

struct Lag {
  uint64_t entries = 0;  // that are committed, and that the member lacks
  Duration time;         // the age of the oldest of them, to a second; at most the history's length
};

class History {
 public:
  static constexpr Duration interval = seconds(1);
  static constexpr size_t samples_max = 300;

  // `reads` and `writes`: the response times since the last call. The first call adds no sample.
  void add(const Reading& reading, const server::LatencyHistogram& reads,
           const server::LatencyHistogram& writes);
  const std::deque<Sample>& samples() const { return samples_; }  // the oldest first

  // The leader knows it exactly. Other nodes go by what the member says once a second, and so take
  // a lag of less than three seconds for none. None: this node cannot tell.
  std::optional<Lag> lag_of(const node::MemberStatus& member, const Reading& reading) const;

 private:
  struct Totals {
    Instant at;
    uint64_t errors = 0, syncs = 0;
    double sync_ns = 0;
  };

  std::optional<Totals> last_;
  std::deque<Sample> samples_;
};

}  // namespace coterie::monitor
