// See packed_record.h.
#include "coterie/server/monitor/packed_record.h"

#include <algorithm>
#include <bit>

namespace coterie::monitor {

int64_t bounded_number(double number) {
  return number > 0 ? static_cast<int64_t>(std::min(number, 0x1p53)) : 0;
}

std::string_view PackedRecord::take(uint64_t bytes) {
  ok_ = ok_ && bytes <= rest_.size();
  if (!ok_) return {};
  const std::string_view taken = rest_.substr(0, bytes);
  rest_.remove_prefix(bytes);
  return taken;
}

uint64_t PackedRecord::big_endian(size_t bytes) {
  uint64_t value = 0;
  for (const char byte : take(bytes)) value = value << 8 | static_cast<uint8_t>(byte);
  return value;
}

PackedRecord::Head PackedRecord::head() {
  const uint64_t tag = big_endian(1);
  // The tags of one family stand for sizes that double.
  const auto sized = [&](uint64_t first_tag, size_t first_bytes) {
    return big_endian(first_bytes << (tag - first_tag));
  };
  if (tag < 0x80) return {.number = static_cast<int64_t>(tag)};
  if (tag < 0x90) return {.children = 2 * (tag - 0x80), .is_map = true};
  if (tag < 0xa0) return {.children = tag - 0x90};
  if (tag < 0xc0) return {.text = take(tag - 0xa0)};
  if (tag == 0xc0 || tag == 0xc2 || tag == 0xc3 || tag >= 0xe0) return {.number = tag == 0xc3};
  if (tag == 0xca)
    return {.number = bounded_number(std::bit_cast<float>(static_cast<uint32_t>(big_endian(4))))};
  if (tag == 0xcb) return {.number = bounded_number(std::bit_cast<double>(big_endian(8)))};
  if (tag >= 0xcc && tag <= 0xcf)
    return {.number = bounded_number(static_cast<double>(sized(0xcc, 1)))};
  if (tag >= 0xd0 && tag <= 0xd3) {  // only negative ones are so packed
    sized(0xd0, 1);
    return Head{};
  }
  if (tag >= 0xd9 && tag <= 0xdb) return {.text = take(sized(0xd9, 1))};
  if (tag == 0xdc || tag == 0xdd) return {.children = sized(0xdc, 2)};
  if (tag == 0xde || tag == 0xdf) return {.children = 2 * sized(0xde, 2), .is_map = true};
  ok_ = false;
  return {};
}

PackedRecord::Head PackedRecord::whole() {
  const Head first = head();
  for (uint64_t left = first.children; left > 0 && ok_; --left) left += head().children;
  return first;
}

void PackedRecord::skip(size_t count) {
  for (; count > 0; --count) whole();
}

uint64_t PackedRecord::map() {
  const Head first = head();
  return first.is_map ? first.children / 2 : 0;
}

}  // namespace coterie::monitor
