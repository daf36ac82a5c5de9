// See protobuf.h.
#include "coterie/tools/encoding/protobuf.h"

namespace coterie::encoding {

namespace {

constexpr uint64_t number_type = 0, bytes_type = 2;

std::string varint(uint64_t value) {
  std::string bytes;
  for (; value >= 0x80; value >>= 7) bytes += static_cast<char>(value | 0x80);
  return bytes + static_cast<char>(value);
}

Result<uint64_t> take_varint(std::string_view& rest) {
  uint64_t value = 0;
  for (int shift = 0; shift < 64 && !rest.empty(); shift += 7) {
    const uint64_t byte = static_cast<unsigned char>(rest.front());
    rest.remove_prefix(1);
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) return value;
  }
  return fail(Fault::corrupt, "a number has no end");
}

}  // namespace

std::string number_field(uint32_t field, uint64_t value) {
  return varint(field << 3 | number_type) + varint(value);
}

std::string bytes_field(uint32_t field, std::string_view value) {
  return varint(field << 3 | bytes_type) + varint(value.size()).append(value);
}

Result<std::vector<Field>> read_fields(std::string_view message) {
  std::vector<Field> fields;
  while (!message.empty()) {
    COTERIE_TRY(tag, take_varint(message));
    COTERIE_TRY(number, take_varint(message));
    fields.push_back({tag >> 3, number});
    if (tag % 8 == number_type) continue;
    if (tag % 8 != bytes_type) return fail(Fault::corrupt, "a field is neither number nor bytes");
    if (number > message.size()) return fail(Fault::corrupt, "a field is cut short");
    fields.back().bytes = message.substr(0, static_cast<size_t>(number));
    message.remove_prefix(fields.back().bytes.size());
  }
  return fields;
}

}  // namespace coterie::encoding
