// What it takes to bring a copy of a file up to date after a few bytes were inserted: by the rsync
// algorithm (course/algorithms/delta), and in two simpler ways.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "coterie/base/random.h"

namespace coterie::labs::bulk {

struct Versions {
  std::string old_file, new_file;
};

// A random file, and the same with single bytes inserted at random places.
Versions edited_file(size_t bytes, size_t edits, Random& random);

enum class Method : uint8_t {
  rolling,       // looks for the old blocks at every offset
  fixed_blocks,  // looks for each only where it was
  everything,
};

struct Traffic {
  double literal_bytes = 0;  // of the file itself
  double bytes = 0;          // signature and delta, as they travel
  bool identical = false;    // the receiver has the new file
};

Traffic synchronize(const Versions& versions, uint32_t block_bytes, Method method);

}  // namespace coterie::labs::bulk
