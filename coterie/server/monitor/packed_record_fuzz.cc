// Any bytes as the record of a recipe: reading ends, and gives only bounded numbers and texts from within.
#include <cstddef>
#include <cstdint>

#include "coterie/base/assert.h"
#include "coterie/server/monitor/packed_record.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  coterie::monitor::PackedRecord record({reinterpret_cast<const char*>(data), size});
  for (size_t reads = 0; record.ok(); ++reads) {
    COTERIE_ASSERT(reads <= size);
    const int64_t number = record.number();
    COTERIE_ASSERT(number >= 0 && number <= int64_t{1} << 53 && record.text().size() <= size);
    record.skip(record.map() % 4);
  }
  return 0;
}
