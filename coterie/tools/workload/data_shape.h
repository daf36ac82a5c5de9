// What the data of a run look like. Clients left to themselves use one database and short names that differ at
// once, so they pass by the code for everything else. All clients of a run have the same shape.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "coterie/base/random.h"

namespace coterie::workload {

// The default changes nothing, and draws nothing from the clients' random numbers.
struct DataShape {
  // From this size on, an element has a frame of its own in snapshots and stored values.
  static constexpr size_t large_bytes = 64u << 10;

  uint8_t database = 0;         // of the clients that can work in any
  size_t prefix_bytes = 0;      // that the names of all elements have in common
  bool equal_scores = false;    // in all sorted sets
  bool at_thresholds = false;   // sizes and counts lie where an encoding changes
  bool large_elements = false;  // all of one length, so that one takes the place of another

  std::string name(const std::string& own) const { return std::string(prefix_bytes, 'p') + own; }
};

DataShape draw_data_shape(uint64_t seed);

// Each is a threshold, or next to one.
size_t bytes_at_threshold(Random& random);
size_t count_at_threshold(Random& random);
// They differ only in one byte, which may be anywhere.
std::string large_element(Random& random);

}  // namespace coterie::workload
