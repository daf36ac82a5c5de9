// Splits CSV text into rows and cells, as RFC 4180 describes it, or in another dialect. Blanks around a
// quoted cell are ignored, and a quote inside a cell that does not begin with one is an ordinary
// character.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::pipe {

inline constexpr size_t csv_columns_max = 16'384;  // as many as a spreadsheet has

// A doubled quote inside a quoted cell is one quote with each of these.
enum class CsvEscapes : uint8_t {
  none,
  quotes,     // \" and \\ inside quoted cells
  backslash,  // in all cells, also \t, \n and the like, as databases write them
};

struct CsvDialect {
  char separator = ',';
  char quote = '"';  // 0: no cell is quoted
  CsvEscapes escapes = CsvEscapes::none;
};

struct CsvCell {
  std::string_view written;  // without the outer quotes; inner ones are still doubled or escaped
  bool quoted = false;

  // Without blanks around it, unless it is quoted.
  std::string_view trimmed() const;
  // `part` of this cell as it is meant. The result may refer to `scratch`.
  std::string_view unquoted(std::string_view part, CsvDialect dialect, std::string& scratch) const;
};

struct CsvRow {
  enum class State : uint8_t {
    complete,
    incomplete,   // more text is needed, and no quote is open
    open_quote,   // more text is needed; at the end of the file, the quote is never closed
    stray_quote,  // text follows a closing quote on the row's first line; `bytes` covers that line
    unknown_end,  // likewise on a later line, so nobody can tell where the row ends
  };
  State state = State::complete;
  size_t bytes = 0;            // with the line end
  std::vector<CsvCell> cells;  // the first csv_columns_max
  size_t width = 0;            // the number of cells up to the last one that is not empty
};

// The row at the front of `text`, whose lines end with '\n'. `is_all`: no more text follows.
void split_csv_row(std::string_view text, bool is_all, CsvDialect dialect, CsvRow& row);

}  // namespace coterie::pipe
