// CSV and JSON-lines files as the source of a pipe (docs/data/pipe-files.md).
//
// Each file is read twice, in bounded memory. The first pass finds its encoding, its columns and their
// types, so that a file that cannot be understood is refused before anything is written, and a value
// late in the file counts as much as the first one. The second pass delivers the rows.
//
// A position is "file:INDEX:BYTES:CRC:RULES": the number of the file, the length of its decoded text so
// far, a CRC32C of all text before the position, and how the CSV columns were read. So lines and files
// may be added at the end between two runs, and any other change to what was read is noticed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/data/pipe/column.h"
#include "coterie/data/pipe/files_in/csv_row.h"
#include "coterie/data/pipe/source.h"

namespace coterie::pipe {

// `part`: CSV as a pipe writes it (csv_out.h). Nothing about it is guessed, and no cell is respelled.
enum class FileFormat : uint8_t { unknown, csv, part, json_lines };

// What is zero or empty is detected.
struct CsvOptions {
  char separator = 0;
  char decimal_mark = 0;
  DateOrder dates = DateOrder::unknown;
  uint64_t header_line = 0, data_line = 0;     // counted from 1
  std::vector<std::string> names = {};         // of the columns of a file without a header
  std::vector<std::string> text_columns = {};  // their cells stay as they are written; "*": all
  bool pads_short_rows = false;
  std::optional<char> quote = {};  // 0: no cell is quoted
  std::optional<CsvEscapes> escapes = {};
  std::vector<std::string> nulls = {};  // how null is written; none: as an empty cell
  std::string key_column = {};
  DeclaredKinds declared = {};  // by the sink
  bool is_part = false;         // set for each file
  bool keeps_formulas = false;  // the parts were written without apostrophes
};

struct FileOptions {
  // Read in this order. A name that no file has is a pattern of the shell, whose matches are sorted.
  // "-" is standard input.
  std::vector<std::string> paths;
  FileFormat format = FileFormat::unknown;
  std::string encoding = {};  // of files without a byte order mark; empty: UTF-8
  CsvOptions csv = {};
  std::stop_token stop = {};  // a request ends a long pass, with Fault::timed_out
  // Gets a note from seek() if earlier runs have read a column in another way.
  std::function<void(const std::string&)> say = {};
};

struct OpenedFiles {
  std::unique_ptr<Source> source;
  RowShape shape;
  std::vector<std::string> notes;  // what was detected or left out, for the user
};

// Makes the first pass. Errors name the file. Fault::not_found or Fault::io: it cannot be read;
// Fault::invalid: it cannot be understood, or (from the source) it has changed.
Result<OpenedFiles> open_file_source(const FileOptions& options);

}  // namespace coterie::pipe
