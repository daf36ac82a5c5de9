// The allocator of a real node, for its governor: jemalloc's figures, the kernel's, and the choice of
// the pieces that are worth moving. Without jemalloc it reports no use and moves nothing.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "coterie/server/node/messages/allocator.h"
#include "coterie/server/serve/system_memory.h"

namespace coterie::server {

// To be made and used on the thread that applies.
class ProcessAllocator final : public node::Allocator {
 public:
  explicit ProcessAllocator(MemoryLimit limit);

  uint64_t limit_bytes() const override { return limit_.bytes; }
  node::HeapUse measure() override;
  uint64_t turnover_bytes() const override { return turnover_ == nullptr ? 0 : *turnover_; }
  void return_unused() override;
  void allow_huge_pages(bool allowed) override;

  void* better_place(const void* piece, size_t bytes) override;
  void vacate(void* piece) override;

 private:
  const MemoryLimit limit_;
  const uint64_t* turnover_;
  std::array<size_t, 3> slab_query_{};  // the numeric form of its name
  bool knows_slabs_ = false;
  const bool started_with_huge_pages_;
  bool huge_pages_ = started_with_huge_pages_;
};

}  // namespace coterie::server
