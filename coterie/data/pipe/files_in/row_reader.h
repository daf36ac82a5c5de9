// What differs between the formats of files: how the next row is taken from the text.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/data/pipe/files_in/csv_column.h"
#include "coterie/data/pipe/files_in/file_source.h"
#include "coterie/data/pipe/files_in/text_file.h"

namespace coterie::pipe {

struct FileRow {
  uint64_t line = 0;
  std::string value;    // a JSON object; or, with a problem, the beginning of the row's text
  std::string problem;  // why the row is set aside; empty: it is not
};

// Objects with more different names than this are kept whole, instead of being split into columns.
inline constexpr size_t json_columns_max = 400;

class RowReader {
 public:
  virtual ~RowReader() = default;

  // The first pass, from the file's beginning.
  virtual Result<void> survey(TextFile& file, std::vector<std::string>& notes) = 0;
  // Empty: the rows do not fit into a table. REQUIRES: survey(), and for CSV CsvColumns::decide()
  virtual std::vector<Column> columns() const = 0;
  // Consumes the next row, and the lines before it that hold no data. False: the file has ended.
  // REQUIRES: the same, and the window is at the beginning or after a row
  virtual Result<bool> next(TextFile& file, FileRow& row) = 0;
};

// Its survey adds the rows in the first `bytes` of text to `columns`, which outlive the reader.
std::unique_ptr<RowReader> make_csv_reader(const CsvOptions& options, CsvColumns& columns,
                                           std::string file_name, uint64_t bytes = UINT64_MAX);
std::unique_ptr<RowReader> make_json_lines_reader();

// For FileRow::value: enough of `text` for make_rejected() to see whether it has to be cut.
inline std::string text_to_set_aside(std::string_view text) {
  if (text.ends_with('\n')) text.remove_suffix(1);
  return std::string(text.substr(0, rejected_bytes_max + 1));
}

}  // namespace coterie::pipe
