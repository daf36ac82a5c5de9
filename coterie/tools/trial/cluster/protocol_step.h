// The steps of the nodes' protocols, as a trial sees them from outside: a message leaves, an operation of the
// disk takes effect, or an operation of a sharded cluster is committed. Most bugs need a fault between two
// steps, and a fault at a random time almost always meets only the frequent ones.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include "coterie/base/ids.h"
#include "coterie/base/random.h"
#include "coterie/base/time.h"

namespace coterie::trial {

struct ProtocolStep {
  enum class Source : uint8_t { raft, node, group, disk, operation };

  Source source = Source::raft;
  uint64_t kind = 0;  // within its source
  NodeId actor;
  NodeId other = {};  // the receiver or the coordinator, if that is known
};

// Picks steps of each kind about once in `period`, however frequent that kind is.
class StepPicker {
 public:
  // It ignores all kinds but a `share` of them, which the seed chooses.
  StepPicker(uint64_t seed, Duration period, double share, Instant now)
      : seed_(seed), period_(period), share_(share), began_(now) {}

  bool picks(const ProtocolStep& step, Instant now) {
    const uint64_t kind = mix_seed(mix_seed(seed_, static_cast<uint64_t>(step.source)), step.kind);
    if (!Random(kind).chance(share_)) return false;
    // A kind earns chances while it is absent, and spreads them over a burst of its steps.
    Credit& credit = credits_.try_emplace(kind, Credit{began_}).first->second;
    credit.chances += (now - std::exchange(credit.since, now)).seconds() / period_.seconds();
    credit.chances /= 2;
    return random_.chance(std::min(credit.chances, 1.0));
  }

 private:
  struct Credit {
    Instant since;
    double chances = 0;
  };

  uint64_t seed_;
  Duration period_;
  double share_;
  Instant began_;
  Random random_{seed_};
  std::map<uint64_t, Credit> credits_;
};

}  // namespace coterie::trial
