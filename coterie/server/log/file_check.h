// How one file of a running node is read back, and what is done if it is damaged. The owner of a file
// describes that, and the scrubber (node/replica/scrubber.h) does the reading.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>

#include "coterie/base/payload.h"
#include "coterie/base/result.h"

namespace coterie::store {

inline constexpr uint64_t checked_piece_bytes = 256u << 10;  // a large record is read as a whole

struct FileRange {
  uint64_t offset = 0;
  uint64_t bytes = 0;
};

// Its functions must not be called once the owner of the file is gone.
struct FileCheck {
  // Judges the bytes at an offset. Returns what to read next: nothing, if the file is good.
  using Take = std::function<Result<FileRange>(uint64_t offset, const Payload& piece)>;

  std::string file;
  FileRange next;  // at first it begins at 0
  Take take;
  // False: the file has been replaced, or a start can do without it.
  std::function<bool()> is_needed = {};
  // Sees to that. It is called now and then until it has succeeded.
  std::function<void()> replace = {};
};
using FileChecks = std::deque<FileCheck>;

// For a file whose first `bytes` must have this CRC32C. REQUIRES: bytes > 0
FileCheck check_by_crc(std::string file, uint64_t bytes, uint32_t crc);

}  // namespace coterie::store
