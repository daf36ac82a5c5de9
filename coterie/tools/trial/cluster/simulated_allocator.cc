// See simulated_allocator.h.
#include "coterie/tools/trial/cluster/simulated_allocator.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "coterie/base/out_of_memory.h"

namespace coterie::trial {

SimulatedAllocator::SimulatedAllocator(world::World& world)
    : world_(world), random_(world.entropy()), limit_((256 + random_.below(4'096)) << 20) {}

node::HeapUse SimulatedAllocator::measure() {
  const Instant now = world_.now().monotonic;
  if (now < spell_ends_) return use_;
  spell_ends_ = now + milliseconds(static_cast<int64_t>(20 + random_.below(600)));
  const uint64_t percent = limit_ / 100;
  use_.taken = (70 + random_.below(33)) * percent;
  use_.unused = random_.below(4) * percent;
  use_.scattered = random_.below(20) * percent;
  use_.allocated = use_.taken - use_.unused - use_.scattered;
  return use_;
}

void SimulatedAllocator::return_unused() { use_.taken -= std::exchange(use_.unused, 0); }

void* SimulatedAllocator::better_place(const void* /*piece*/, size_t bytes) {
  moving_bytes_ = bytes;
  return allocate_or_stop(bytes);
}

void SimulatedAllocator::vacate(void* piece) {
  std::fill_n(static_cast<volatile char*>(piece), std::exchange(moving_bytes_, 0), 'Z');
  std::free(piece);
}

}  // namespace coterie::trial
