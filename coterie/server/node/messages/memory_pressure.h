// How short of memory a node is, as its governor sees it (node/memory/governor.h). The pressure
// differs from node to node, so it must never decide what an entry does or what a command answers.
#pragma once

#include <cstdint>

namespace coterie::node {

enum class MemoryPressure : uint8_t {
  none,
  high,      // caches shrink, and writes slow down while a copy of the data keeps old values alive
  critical,  // whatever can be taken up again later is dropped
};

// What is left of a buffer's usual bound.
constexpr uint64_t under_pressure(uint64_t bytes, MemoryPressure pressure) {
  if (pressure == MemoryPressure::none) return bytes;
  return bytes / (pressure == MemoryPressure::high ? 4 : 16);
}

}  // namespace coterie::node
