// The allocator of a simulated node. All nodes of a run share one real heap, so this one makes up
// its figures: spells of calm, of high and of critical pressure follow each other at random. The
// pieces of the state really move, and their old places are overwritten.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/base/random.h"
#include "coterie/server/node/messages/allocator.h"
#include "coterie/server/world/world.h"

namespace coterie::trial {

class SimulatedAllocator final : public node::Allocator {
 public:
  // Draws a limit, so that each node has another, and another after each start.
  explicit SimulatedAllocator(world::World& world);

  uint64_t limit_bytes() const override { return limit_; }
  node::HeapUse measure() override;
  uint64_t turnover_bytes() const override { return 0; }
  void return_unused() override;
  void allow_huge_pages(bool /*allowed*/) override {}

  void* better_place(const void* piece, size_t bytes) override;
  void vacate(void* piece) override;

 private:
  world::World& world_;
  Random random_;
  const uint64_t limit_;
  node::HeapUse use_;
  Instant spell_ends_{INT64_MIN};
  size_t moving_bytes_ = 0;
};

}  // namespace coterie::trial
