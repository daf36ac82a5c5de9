// See vector.h.
#include "coterie/course/algorithms/clock/vector.h"

#include <algorithm>

#include "coterie/base/assert.h"

namespace coterie::clock {

VectorClock::VectorClock(NodeId self, size_t entries_max) : self_(self), entries_max_(entries_max) {
  COTERIE_ASSERT(entries_max > 0);
}

const VersionVector& VectorClock::tick() {
  seen_.include({self_, seen_.counter(self_) + 1});
  return seen_;
}

const VersionVector& VectorClock::receive(const Stamp& sent) {
  const uint64_t event = seen_.counter(self_) + 1;
  for (const Dot& dot : sent.entries())
    if (dot.node != self_ && !seen_.includes(dot)) changed_[dot.node] = event;
  seen_.merge(sent);
  tick();
  prune();
  return seen_;
}

// Never the own entry: as long as a stamp has that, nothing but what saw the event can include the
// stamp, and so no order is invented.
void VectorClock::prune() {
  while (seen_.size() > entries_max_) {
    const auto oldest =
        std::min_element(changed_.begin(), changed_.end(),
                         [](const auto& a, const auto& b) { return a.second < b.second; });
    seen_.forget(oldest->first);
    changed_.erase(oldest);
  }
}

}  // namespace coterie::clock
