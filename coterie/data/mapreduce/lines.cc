// See lines.h.
#include "coterie/data/mapreduce/lines.h"

#include <fmt/format.h>

#include "coterie/base/digest.h"

namespace coterie::map_reduce {

uint32_t partition_of(std::string_view key, uint32_t partitions) {
  return partitions == 1 ? 0 : static_cast<uint32_t>(hash_of(key) % partitions);
}

std::unexpected<Error> line_too_long(std::string_view who, uint64_t line_bytes_max) {
  return fail(Fault::invalid,
              fmt::format("{} has a line that is longer than {} bytes: check its line ends, or "
                          "raise --max-line",
                          who, line_bytes_max));
}

}  // namespace coterie::map_reduce
