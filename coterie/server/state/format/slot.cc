// See slot.h.
#include "coterie/server/state/format/slot.h"

#include <array>

namespace coterie::state {

namespace {

// CRC16 with polynomial x^16 + x^12 + x^5 + 1, initial value 0, most significant bit first
// (XMODEM). Table n has the CRC of a byte with n zero bytes behind it, so that four bytes are looked
// up side by side ("slicing").
using Tables = std::array<std::array<uint16_t, 256>, 4>;
constexpr Tables make_tables() {
  Tables tables{};
  for (unsigned byte = 0; byte < 256; ++byte) {
    unsigned crc = byte << 8;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit)
        crc = (crc & 0x8000u) != 0 ? (crc << 1) ^ 0x1021u : crc << 1;
      table[byte] = static_cast<uint16_t>(crc);
    }
  }
  return tables;
}
constexpr Tables crc_tables = make_tables();

uint16_t crc16(std::string_view bytes) {
  const auto at = [&](size_t i) { return static_cast<uint8_t>(bytes[i]); };
  unsigned crc = 0;
  for (; bytes.size() >= 4; bytes.remove_prefix(4)) {
    crc = crc_tables[3][at(0) ^ (crc >> 8)] ^ crc_tables[2][at(1) ^ (crc & 0xffu)] ^
          crc_tables[1][at(2)] ^ crc_tables[0][at(3)];
  }
  for (size_t i = 0; i < bytes.size(); ++i)
    crc = ((crc << 8) ^ crc_tables[0][at(i) ^ (crc >> 8)]) & 0xffffu;
  return static_cast<uint16_t>(crc);
}

inline std::string_view hashed_part_of(std::string_view key) {
  const size_t open = key.find('{');
  if (open != std::string_view::npos) {
    const size_t close = key.find('}', open + 1);
    if (close != std::string_view::npos && close > open + 1)
      key = key.substr(open + 1, close - open - 1);
  }
  return key;
}

}  // namespace

uint16_t key_slot(std::string_view key) { return crc16(hashed_part_of(key)) % slots; }

bool has_hash_tag(std::string_view key) { return hashed_part_of(key).size() < key.size(); }

}  // namespace coterie::state
