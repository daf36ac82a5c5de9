// See strikes.h.
#include "coterie/tools/trial/cluster/strikes.h"

namespace coterie::trial {

Strikes::Strikes(const PlannedFault& planned, uint32_t nodes, Instant now)
    : nodes_(nodes),
      left_(planned.amount),
      next_at_(now),
      end_(now + planned.length),
      random_(mix_seed(planned.seed, 1)),
      picker_(planned.seed, seconds(2), 0.35, now) {}

std::vector<PlannedFault> Strikes::after(const ProtocolStep& step, Instant now) {
  std::vector<PlannedFault> faults;
  if (left_ <= 0 || now >= end_ || !picker_.picks(step, now) || now < next_at_) return faults;
  --left_;
  const Duration at = microseconds(random_.chance(0.6) ? 0 : random_.between(1, 3'000));
  hit(step.other && random_.chance(0.5) ? step.other : step.actor, at, faults);
  if (random_.chance(0.25)) {
    const NodeId second(1 + random_.below(nodes_));
    hit(second, at + milliseconds(random_.between(0, 10)), faults);
  }
  // Otherwise the steps of the election that follows would draw all further strikes.
  if (random_.chance(0.7)) next_at_ = now + milliseconds(random_.between(50, 400));
  return faults;
}

void Strikes::hit(NodeId node, Duration at, std::vector<PlannedFault>& faults) {
  using enum FaultKind;
  constexpr FaultKind kinds[] = {crash,   crash, kill, kill,  kill,  partition, partition,
                                 cut_off, deaf,  clog, pause, stall, full};
  const FaultKind kind = kinds[random_.below(std::size(kinds))];
  const Duration length = milliseconds(random_.chance(0.6) ? random_.between(1, 60)
                                                           : random_.between(300, length_max.ms()));
  if (kind == partition) {
    faults.push_back({at, kind, {}, {}, uint32_t{1} << (node.value - 1), length});
  } else if (kind != cut_off && kind != clog) {
    return faults.push_back({at, kind, node, {}, 0, length, 0, 0, random_.below(1'000'000)});
  }
  // A partition breaks the connections too, so that the others notice it at once.
  for (NodeId peer(1); peer.value <= nodes_; ++peer.value) {
    if (peer == node) continue;
    if (kind == clog) {
      faults.push_back({at, clog, node, peer, 0, length});
    } else {
      faults.push_back({at, cut_off, node, peer, 0, {}});
      faults.push_back({at, cut_off, peer, node, 0, {}});
    }
  }
}

}  // namespace coterie::trial
