// The allocator of a real node, for its governor: jemalloc's figures, the kernel's, and the choice of
// the pieces that are worth moving. Without jemalloc it reports no use and moves nothing.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "coterie/server/node/messages/allocator.h"
#include "coterie/server/serve/memory/system_memory.h"

namespace coterie::server {

// To be made and used on the thread that applies.
class ProcessAllocator final : public node::Allocator {
 public:
  // `given_bytes`: the limit that the operator has set; 0: that of the system.
  explicit ProcessAllocator(uint64_t given_bytes);

  // The system's limits can change while the process runs. Reads several small files.
  void read_limits();
  const MemoryLimit& limit() const { return limit_; }
  // As of the last measure(). None: the buffers of sockets do not count against a limit.
  std::optional<uint64_t> socket_bytes() const { return socket_bytes_; }

  uint64_t limit_bytes() const override { return limit_.bytes; }
  node::HeapUse measure() override;
  uint64_t turnover_bytes() const override { return turnover_ == nullptr ? 0 : *turnover_; }
  void return_unused() override;
  void allow_huge_pages(bool allowed) override;

  void* better_place(const void* piece, size_t bytes) override;
  void vacate(void* piece) override;

 private:
  const uint64_t given_bytes_;
  const ProcessSize size_at_start_ = process_size();
  MemoryLimit of_system_, limit_;
  uint64_t shared_bytes_ = 0;     // as in shared_memory_bytes()
  std::optional<Cgroup> cgroup_;  // none: it cannot be what limits the process
  std::optional<uint64_t> socket_bytes_;
  const uint64_t* turnover_;
  std::array<size_t, 3> slab_query_{};  // the numeric form of its name
  bool knows_slabs_ = false;
  const bool started_with_huge_pages_;
  bool huge_pages_ = started_with_huge_pages_;
};

}  // namespace coterie::server
