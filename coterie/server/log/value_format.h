// The bytes of a value file (docs/formats/values.md): a header, records that each hold a name and a content,
// and an index of them once the file is complete. A record's CRC depends on its file and its offset.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/base/result.h"
#include "coterie/server/log/keyring.h"

namespace coterie::store {

inline constexpr uint32_t value_format_version = 1;
inline constexpr uint32_t value_header_bytes = 256;  // two copies
inline constexpr uint32_t value_trailer_bytes = 8;

std::string value_file_name(uint32_t number);  // "NNNNNNNNNN.values"; its data key is bound to it
std::optional<uint32_t> value_file_number(std::string_view name);

struct ValueRecord {
  std::array<uint64_t, 2> name = {};  // zeros: the index
  Payload content = {};
};

struct IndexEntry {
  std::array<uint64_t, 2> name = {};
  uint32_t offset = 0, bytes = 0;  // of the whole record
};

// The decoding functions take any bytes.
struct ValueFormat {
  uint32_t number = 0;
  DataKey key = {};
  uint32_t seed =
      0;  // of the CRCs. It is random, so that no client can forge a record inside a value

  std::string header() const;
  // The key stays wrapped. Fault::corrupt, or Fault::invalid for another version of the format.
  static Result<ValueFormat> decode_header(std::string_view bytes, uint32_t number);

  // Appends a record that will lie at `offset`.
  IndexEntry encode(PayloadBuilder& out, uint32_t offset, const std::array<uint64_t, 2>& name,
                    std::string_view content) const;
  std::optional<ValueRecord> decode(const Payload& record, uint32_t offset) const;
  // Of the record at the front, which is not checked yet. 0: none begins there.
  static uint32_t record_bytes(std::string_view bytes, uint32_t offset);

  Payload encode_index(std::span<const IndexEntry> entries,
                       uint32_t offset) const;             // and the trailer
  static uint32_t index_offset(std::string_view trailer);  // 0: it is none
  std::optional<std::vector<IndexEntry>> decode_index(const Payload& to_the_end,
                                                      uint32_t offset) const;
};

}  // namespace coterie::store
