// How a node divides its memory between the data and its buffers.
#pragma once

#include <cstdint>

namespace coterie::node {

// What a node can hold, in the two parts in which its Hello says that.
struct NodeCeiling {
  uint64_t cautious = 0;  // 0: the node names none
  uint16_t percent = 0;   // of `cautious`; 0 stands for 100

  uint64_t bytes() const;
};

// Limits within the memory that a process may use, in bytes. The buffers have fixed limits besides,
// which are the lower ones on a large machine. A full node has no room for all buffers at their
// limits: its governor makes them give way (node/memory/governor.h).
struct MemoryPlan {
  NodeCeiling announced;
  uint64_t ceiling = 0;  // of the data
  uint64_t request = 0;  // the largest one
  uint64_t log = 0;      // the newest entries of all groups
  uint64_t clients = 0;  // replies and messages that clients have not read
  uint64_t input = 0;    // requests that are incomplete, and as much for those under way
};
MemoryPlan plan_memory(uint64_t limit_bytes);
// A plan leaves the program at most a third of the limit. This is the limit to plan with if the program is known
// to take `program_bytes` of `limit_bytes`.
uint64_t limit_beside_program(uint64_t limit_bytes, uint64_t program_bytes);

}  // namespace coterie::node
