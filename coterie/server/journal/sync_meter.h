// Counts syncs, and measures each from its submission until its completion is delivered.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/base/duration_histogram.h"
#include "coterie/server/world/world.h"

namespace coterie::journal {

class SyncMeter {
 public:
  explicit SyncMeter(const world::World& world) : world_(world) {}

  // Wraps `done` in a callback that is small enough to need no allocation. REQUIRES: `done` is not empty
  world::Disk::Done measured(world::Disk::Done done) {
    auto free = std::ranges::find_if(slots_, [](const Slot& slot) { return !slot.done; });
    if (free == slots_.end()) free = slots_.emplace(free);
    *free = {std::move(done), world_.now().monotonic};
    return [this, at = static_cast<size_t>(free - slots_.begin())](Result<void> result) {
      times_.add(world_.now().monotonic - slots_[at].since);
      std::exchange(slots_[at].done, nullptr)(std::move(result));
    };
  }
  std::ptrdiff_t under_way() const {
    return std::ranges::count_if(slots_, [](const Slot& slot) { return slot.done != nullptr; });
  }
  const DurationHistogram& times() const { return times_; }

 private:
  struct Slot {
    world::Disk::Done done;
    Instant since;
  };

  const world::World& world_;
  std::vector<Slot> slots_;
  DurationHistogram times_;
};

}  // namespace coterie::journal
