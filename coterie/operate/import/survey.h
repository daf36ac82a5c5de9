// The first pass over an RDB file. It checks every byte, and finds what cannot be imported.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/operate/import/import.h"
#include "coterie/operate/import/rdb_reader.h"

namespace coterie::importer {

struct Survey {
  uint64_t keys = 0, libraries = 0;  // that will be imported
  uint64_t expired = 0;
  uint64_t bytes = 0, storable_bytes = 0;  // as in Examination
  Findings obstacles;
  Finding divided;  // keys above whole_key_bytes_max, if they stand in the way of --merge
  std::set<std::string> modules;  // that have data of their own beside the keys
  uint64_t checksum = 0;
  uint64_t stream_db = 0;
  std::vector<uint64_t> skipped;  // the offsets of the items that are not imported, in order

  bool takes(const RdbItem& item) const;
};

// Keys that expire up to `expired_ms` are skipped. `is_trusted`: a value that cannot be decoded is an
// obstacle, not damage, even if the file has no checksum. Errors as RdbReader.
Result<Survey> survey_rdb(std::string_view file, int64_t expired_ms, bool is_trusted,
                          const Options& options);

std::string mebibytes(uint64_t bytes);  // "12.5 MiB"

}  // namespace coterie::importer
