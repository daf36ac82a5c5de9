// The types of CSV columns, and the notation of their numbers and dates. Both are decided once for all
// files of a load: one 007 keeps all cells of its column text, and one 12,5 tells what 1.234 means.
#pragma once

#include <deque>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/data/pipe/column.h"
#include "coterie/data/pipe/files_in/column_survey.h"
#include "coterie/data/pipe/files_in/file_source.h"

namespace coterie::pipe {

// How the cells of a column become JSON. Positions store the letters (docs/formats/pipe.md).
enum class CellRule : char {
  empty = 'e',
  text = 't',
  boolean = 'b',
  plain_number = 'n',  // no cell has a point or a comma
  decimal_point = 'p',
  decimal_comma = 'c',
  either_mark = 'x',  // the files differ, and no cell can be read in two ways
  year_first = 'y',
  day_first = 'd',
  month_first = 'm',
};

struct CsvColumn {
  std::string name;
  ColumnSurvey survey = {};
  bool is_verbatim = false;
  bool is_between_semicolons = false;  // in some file
  bool is_in_part = false;             // likewise: see FileFormat::part
  CellRule rule = CellRule::text;

  ColumnKind kind() const;
  // A cell that does not fit the rule stays text. REQUIRES: `cell` is UTF-8 and not empty
  void append_value(std::string& json, std::string_view cell) const;
};

// The columns of all CSV files of a load, in the order in which they first appear.
class CsvColumns {
 public:
  // Adds the column if it is new. The reference stays valid.
  CsvColumn& named(const std::string& name);
  const std::deque<CsvColumn>& all() const { return columns_; }

  // Sets the rules, with a note for each column that does not arrive as it is written.
  // Fault::invalid: the numbers of a column can be read in two ways.
  Result<void> decide(const CsvOptions& options, std::vector<std::string>& notes);

 private:
  std::deque<CsvColumn> columns_;
  std::unordered_map<std::string, size_t> indexes_;
};

}  // namespace coterie::pipe
