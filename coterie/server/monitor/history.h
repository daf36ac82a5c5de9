// The last minutes of a node, as one sample a second. The nodes exchange them for the console's charts
// (cluster_history.h), and they turn a lag in entries into one in seconds.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "coterie/server/monitor/latencies.h"
#include "coterie/server/monitor/reading.h"

namespace coterie::monitor {

// Its wire form is format (docs/formats/readings.md): fields are only appended.
struct Sample {
  Instant at = {};
  Duration period = {};  // since the sample before. The next six cover it
  Latencies reads = {}, writes = {};
  uint64_t errors = 0, syncs = 0;
  Duration sync_time = {}, processor_time = {};
  Duration lag = {};  // the highest of those that this node can tell
  uint64_t counted_bytes = 0, resident_bytes = 0;
  uint64_t members = 0;
  Index committed = {};  // in the control group, as far as this node knew
};

struct Lag {
  uint64_t entries = 0;  // that are committed, and that the member lacks
  Duration time = {};    // the age of the oldest of them, to a second; no older than the history

  // Of two groups.
  void add(const Lag& other) { entries += other.entries, time = std::max(time, other.time); }
};

class History {
 public:
  static constexpr Duration interval = seconds(1);
  static constexpr size_t samples_max = 300;

  // `reads` and `writes`: the response times since the last call. The first call adds no sample.
  void add(const Reading& reading, const server::LatencyHistogram& reads,
           const server::LatencyHistogram& writes);
  const std::deque<Sample>& samples() const { return samples_; }  // the oldest first

  // In the control group. The leader knows it exactly. Other nodes go by what the member says once a
  // second, and so take a lag of less than three seconds for none. None: this node cannot tell.
  std::optional<Lag> lag_of(const node::MemberStatus& member, const Reading& reading) const;
  // In all groups that this node leads. None: the member follows it in none.
  std::optional<Lag> lag_as_follower(const node::MemberStatus& member,
                                     const Reading& reading) const;

 private:
  struct Totals {
    Instant at;
    uint64_t errors = 0, syncs = 0;
    double sync_ns = 0;
    Duration processor_time;
  };

  void note_commits(const Reading& reading);

  std::optional<Totals> last_;
  std::deque<Sample> samples_;
  // Of the data groups that it leads: when it first saw each commit index that a follower still lacks.
  std::map<GroupId, std::map<Index, Instant>> commits_;
};

}  // namespace coterie::monitor
