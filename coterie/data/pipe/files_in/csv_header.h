// Finds the dialect and the header of a CSV file in its first rows. Titles and export details above
// the table are narrower than the table, or read like prose. Where two readings are equally good,
// the user has to choose.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/data/pipe/files_in/file_source.h"

namespace coterie::pipe {

struct CsvHeader {
  CsvDialect dialect = {};
  std::vector<std::string> names = {};  // as written, so they may be empty or repeated
  uint64_t data_line = 1;               // the first that may hold data
  std::vector<std::string> notes = {};  // what was guessed
};

// `text` is the beginning of the file, or with `is_all` the whole file. Fault::invalid: the message
// names the flag that decides.
Result<CsvHeader> find_csv_header(std::string_view text, bool is_all, const CsvOptions& options);

}  // namespace coterie::pipe
