// For how long the other nodes have been busy, by their signs (node/replica/long_work.h). The time
// limits of the router and of the resolver leave that time out.
#pragma once

#include <map>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::shard {

class BusyTimes {
 public:
  // A sign speaks for the time since the one before, unless that is longer than `gap_max`.
  void on_sign(NodeId peer, Instant now, Duration gap_max) {
    for (const NodeId node : {peer, NodeId()}) count_for(node, now, gap_max);
  }
  // For a node, its transactions are not given up. For 0, requests get more time.
  void count_for(NodeId node, Instant now, Duration gap_max) {
    Tally& tally = tallies_.try_emplace(node, Tally{now}).first->second;
    if (now - tally.last_sign <= gap_max) tally.total = tally.total + (now - tally.last_sign);
    tally.last_sign = now;
  }
  // 0: the time in which any peer was busy.
  Duration of(NodeId peer) const {
    const auto found = tallies_.find(peer);
    return found == tallies_.end() ? Duration() : found->second.total;
  }

 private:
  struct Tally {
    Instant last_sign;
    Duration total = {};
  };
  std::map<NodeId, Tally> tallies_;
};

}  // namespace coterie::shard
