// The memory that the process uses, for INFO and status. The figure that clients and operators go
// by is the allocator's own: an estimate from keys and values leaves out the log, the connections
// and what their pieces are rounded up to.
//
// The program is linked with jemalloc, which counts as it goes: asking takes some microseconds,
// whatever is allocated. The C library's mallinfo2() walks all free pieces instead, 90 ms for two
// million, in which the node would stand still.
#pragma once

#include "coterie/base/time.h"
#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/node/messages/gateway.h"

namespace coterie::server {

class ProcessMemory {
 public:
  // As of now. Where the program was linked without jemalloc (sanitizers), what is resident stands
  // for what is allocated.
  node::MemoryUse use();
  static uint64_t allocated_bytes();
  // For the peak: looks if the last look was long enough ago. Cheap, for every turn.
  void sample(Instant now);

  // Of jemalloc; without it they do nothing. The figures are as of the last use().
  static void add_allocator_facts(ProcessFacts& facts);
  static std::string allocator_report();
  static std::string failed_calls();  // as in ProcessFacts
  static void return_unused();
  // From now on a thread of the allocator returns pages within seconds of their last use. Without
  // it that is done in the course of allocations: within turns, and never in an idle process.
  static void return_unused_in_background();

 private:
  uint64_t peak_bytes_ = 0;
  Instant sampled_;
};

}  // namespace coterie::server
