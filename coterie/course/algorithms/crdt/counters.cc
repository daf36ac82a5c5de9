// See counters.h.
#include "coterie/course/algorithms/crdt/counters.h"

#include "coterie/base/coverage_mark.h"

namespace coterie::crdt {

bool GCounter::add(NodeId replica, uint64_t amount) {
  const uint64_t own = counts_.counter(replica);
  if (amount > own_most - own) {
    COTERIE_COVERAGE_MARK("a counter is full");
    return false;
  }
  counts_.include({replica, own + amount});
  return true;
}

uint64_t GCounter::value() const {
  uint64_t sum = 0;
  for (const clock::Dot& count : counts_.entries()) sum += count.counter;
  return sum;
}

bool PnCounter::add(NodeId replica, int64_t amount) {
  if (amount >= 0) return added_.add(replica, static_cast<uint64_t>(amount));
  return taken_.add(replica, 0 - static_cast<uint64_t>(amount));
}

int64_t PnCounter::value() const {
  return static_cast<int64_t>(added_.value()) - static_cast<int64_t>(taken_.value());
}

void PnCounter::merge(const PnCounter& other) {
  added_.merge(other.added_);
  taken_.merge(other.taken_);
}

}  // namespace coterie::crdt
