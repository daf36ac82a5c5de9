// The wire format of Protocol Buffers for whole numbers and strings (its manual, "Encoding"): each
// field is its number and type, then a number in groups of seven bits, or a length and bytes. It is
// here so that a lab can count real bytes in a browser too; a service should use the library.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"

namespace coterie::encoding {

// A message is its fields, one behind the other. REQUIRES: 0 < field < 2^29
std::string number_field(uint32_t field, uint64_t value);
std::string bytes_field(uint32_t field, std::string_view value);

struct Field {
  uint64_t field = 0;
  uint64_t number = 0;          // of bytes: their length
  std::string_view bytes = {};  // within the message
};
// Fault::corrupt: it is cut short, or has a field of another type.
Result<std::vector<Field>> read_fields(std::string_view message);

}  // namespace coterie::encoding
