// The memory of a node's process, as its governor measures and controls it. The server has jemalloc
// behind this interface, and the simulator an allocator that makes up its figures.
#pragma once

#include <cstdint>

#include "coterie/base/heap.h"

namespace coterie::node {

// In bytes.
struct HeapUse {
  uint64_t taken = 0;      // all that counts against the limit of the process
  uint64_t allocated = 0;  // in use
  uint64_t scattered = 0;  // free, but in pages that are partly in use
  uint64_t unused = 0;     // in free pages that the system has not got back yet
};

class Allocator : public Heap {
 public:
  virtual uint64_t limit_bytes() const = 0;
  virtual HeapUse measure() = 0;  // takes some tens of microseconds
  // All that this thread has ever allocated, whether it has freed it or not. Cheap.
  virtual uint64_t turnover_bytes() const = 0;
  virtual void return_unused() = 0;
  virtual void allow_huge_pages(bool allowed) = 0;

 protected:
  ~Allocator() = default;
};

}  // namespace coterie::node
