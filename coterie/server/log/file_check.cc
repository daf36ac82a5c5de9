// See file_check.h.
#include "coterie/server/log/file_check.h"

#include <algorithm>
#include <utility>

#include "coterie/base/crc32c.h"

namespace coterie::store {

FileCheck check_by_crc(std::string file, uint64_t bytes, uint32_t crc) {
  const auto take = [bytes, crc, sum = uint32_t{0}](
                        uint64_t offset, const Payload& piece) mutable -> Result<FileRange> {
    sum = crc32c(piece.view(), sum);
    const uint64_t end = offset + piece.size();
    if (end == bytes && sum != crc) return fail(Fault::corrupt, "it is not as it was written");
    return FileRange{end, std::min(bytes - end, checked_piece_bytes)};
  };
  return {std::move(file), {0, std::min(bytes, checked_piece_bytes)}, take};
}

}  // namespace coterie::store
