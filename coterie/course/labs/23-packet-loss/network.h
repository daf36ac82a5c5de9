// The lab's settings, and a network that loses packets: each by itself, or in bursts. For bursts each
// direction of a line is either good or loses everything, for exponential times: a simple case of
// Gilbert, "Capacity of a Burst-Noise Channel", 1960.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "coterie/base/ids.h"
#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/link/options.h"

namespace coterie::labs::lossy {

struct Given {
  double loss = 0.01;   // share of the packets
  Duration burst = {};  // mean length; 0: each packet is lost by itself
  Duration delay = milliseconds(5);
  Duration retransmit = milliseconds(200);  // the link's least timeout
  size_t nodes = 3;
  uint64_t clients = 50;
  // The mistakes.
  bool sends_once = false;       // nothing is ever sent again
  bool ignores_numbers = false;  // a receiver takes packets as they come
  bool waits_for_all = false;    // a write is answered when every live follower has it

  Duration round_trip() const { return delay * 2; }
  Duration heartbeat() const { return std::max(milliseconds(40), delay * 4); }
  link::Options link_to(NodeId peer) const {
    return {.peer = peer, .timeout_min = retransmit, .timeout_max = seconds(2)};
  }
};

class Losses {
 public:
  // REQUIRES: given.loss < 1
  Losses(const Given& given, uint64_t seed)
      : loss_(given.loss), burst_(given.burst), random_(seed) {}

  // Whether this packet is lost. REQUIRES: time does not go back
  bool operator()(NodeId from, NodeId to, Instant now) {
    if (burst_.ns == 0) return random_.chance(loss_);
    const auto [found, is_first] = lines_.try_emplace({from, to});
    Line& line = found->second;
    // A chain of two states forgets its last one at the sum of its two rates.
    const double memory =
        is_first ? 0
                 : portable_exp(-(now - line.seen_at).seconds() / (burst_.seconds() * (1 - loss_)));
    line = {random_.chance(loss_ + ((line.bad ? 1 : 0) - loss_) * memory), now};
    return line.bad;
  }

 private:
  struct Line {
    bool bad = false;
    Instant seen_at;
  };

  double loss_;
  Duration burst_;
  Random random_;
  std::map<std::pair<NodeId, NodeId>, Line> lines_;
};

}  // namespace coterie::labs::lossy
