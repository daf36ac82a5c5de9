// See ambushes.h.
#include "coterie/tools/trial/ambushes.h"

#include <utility>

namespace coterie::trial {

void Ambushes::look(GroupId group, const raft::Raft& machine) {
  const NodeId node = machine.node();
  const Progress now{machine.incarnation(), machine.log_truncations(), machine.snapshot().index,
                     machine.last_index(),  machine.durable_index(),   machine.membership_index()};
  const Progress before = std::exchange(progress_[{group, node}], now);
  if (before.incarnation != now.incarnation) return;
  if (const auto first = cut_once_.find({group, node}); first != cut_once_.end()) {
    if (first->second == now.incarnation || now.durable <= before.durable) return;
    cut_once_.erase(first);
    return cut_within(node, milliseconds(2));
  }
  if (left_ == 0 || !random_.chance(chance_of_cut(before, now))) return;
  --left_;
  cut_once_[{group, node}] = now.incarnation;
  cut_within(node, microseconds(600));  // a few writes
}

double Ambushes::chance_of_cut(const Progress& before, const Progress& now) {
  if (now.snapshot > before.last || now.truncations != before.truncations) return 0.7;
  if (now.membership != before.membership) return 0.1;
  return now.snapshot != before.snapshot ? 0.005 : 0;  // some runs make hundreds
}

void Ambushes::cut_within(NodeId node, Duration most) {
  const Duration delay = nanoseconds(random_.chance(0.5) ? 0 : random_.between(0, most.ns));
  const Duration down = milliseconds(random_.between(1, 10));
  const uint64_t seed = random_.below(1'000'000);
  simulation_.after(delay, [this, node, down, seed] { faults_.cut_power(node, down, seed); });
}

}  // namespace coterie::trial
