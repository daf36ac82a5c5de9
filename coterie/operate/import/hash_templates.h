// From RDB version 15 on, hashes with the same fields can share one list of their names, a template
// (docs/formats/rdb.md). They are turned into plain hashes, which every cluster can restore. Faults
// are latched in the reader.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "coterie/server/state/rdb/rdb.h"

namespace coterie::importer {

class HashTemplates {
 public:
  static constexpr uint8_t opcode = 242;
  static constexpr uint8_t plain_encoding = 4;
  static bool are_used_by(uint8_t encoding, uint16_t version);

  // Reads what follows the opcode.
  void add(state::rdb::Reader& in);
  // Reads a value, and returns it in the plain encoding. REQUIRES: are_used_by()
  std::string expand(state::rdb::Reader& in, uint8_t encoding) const;

 private:
  std::map<uint64_t, std::vector<std::string>> fields_;  // by id
};

}  // namespace coterie::importer
