// For how long the other nodes have been busy, according to their Busy messages (node/replica/long_work.h). The time
// limits of the router and of the resolver leave that time out.
#pragma once

#include <map>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::shard {

class BusyTimes {
 public:
  // A Busy message counts the time since the previous one as busy, unless that exceeds `gap_max`.
  void on_sign(NodeId peer, Instant now, Duration gap_max) {
    for (const NodeId node : {peer, NodeId()}) count_for(node, now, gap_max);
  }
  // The busy time of a node delays the abort of its transactions. That of node 0 extends all requests.
  void count_for(NodeId node, Instant now, Duration gap_max) {
    Tally& tally = tallies_.try_emplace(node, Tally{now}).first->second;
    if (now - tally.last_sign <= gap_max) tally.total = tally.total + (now - tally.last_sign);
    tally.last_sign = now;
  }
  // For peer 0, returns the time in which any peer was busy.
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
