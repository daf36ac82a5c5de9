// What a replica is applying at this moment. The server keeps it where it outlives the process
// (server/serve/memory/crash_record.h), so that the next process can name an entry that kills every node.
#pragma once

#include <cstdint>

namespace coterie::node {

struct Applying {
  // Above these bits, `index` holds the id of a data group, or 0 for the control group.
  static constexpr unsigned index_bits = 48;

  volatile uint64_t index = 0;  // 0: nothing is being applied
  volatile uint16_t command =
      0;  // the number of the request's command; 0: before the first request
};

}  // namespace coterie::node
