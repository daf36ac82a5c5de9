// Measures the round trips to a node's peers, and decides whether the node is too slow to lead
// (docs/decisions/0111-slow-leaders.md). Each node judges only itself, and tells the others in its pings.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>

#include "coterie/base/duration_histogram.h"
#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/world/world.h"

namespace coterie::node {

// Its wire form is format (docs/formats/frame.md). The receiver sends it back unchanged.
struct Ping {
  Instant sent_at;
  Duration nearest = {};  // the round trip to the sender's nearest peer; 0: not known
  Duration sync = {};     // of its disk; likewise
  bool is_slow = false;
};

class Latencies {
 public:
  // `distant_from`: the round trip at which a peer counts as distant.
  Latencies(NodeId self, Duration distant_from) : self_(self), distant_from_(distant_from) {}

  // Once a second it returns a ping for all peers. `syncs`: all that this node has made.
  std::optional<Ping> tend(const DurationHistogram& syncs, Instant now);
  void on_ping(NodeId from, const Ping& ping, Instant now);
  void on_pong(NodeId from, const Ping& ping, Instant now);
  // The pings that are under way wait in a queue, which would only move with the leader.
  void on_saturated_link(NodeId peer, Instant now);

  world::Latency of(NodeId node) const;

 private:
  // The least of the last few samples, which ignores a busy moment. 0: there are none.
  class RecentLeast {
   public:
    void add(Duration sample);
    Duration value() const { return least_; }

   private:
    std::array<Duration, 5> samples_ = {};
    size_t count_ = 0;
    Duration least_;
  };
  struct Peer {
    RecentLeast round_trip;
    Ping told;
    Instant heard_at;
    Instant counts_after{INT64_MIN};  // the pongs of earlier pings are ignored
  };

  void sample_syncs(const DurationHistogram& syncs);
  bool is_far_above_peers(const Ping& own, Duration Ping::*time, Duration margin) const;
  void judge(const Ping& own, Instant now);

  const NodeId self_;
  const Duration distant_from_;
  std::map<NodeId, Peer> peers_;
  Instant ping_at_{INT64_MIN};
  RecentLeast sync_;
  uint64_t syncs_counted_ = 0;
  double sync_sum_ns_ = 0;
  unsigned slow_pings_ = 0;  // in a row
  unsigned relapses_ = 0;
  Instant slow_until_{INT64_MIN / 2};
  bool is_slow_ = false;
};

}  // namespace coterie::node
