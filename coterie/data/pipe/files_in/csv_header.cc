// See csv_header.h.
#include "coterie/data/pipe/files_in/csv_header.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/utf8.h"
#include "coterie/base/text/written_text.h"
#include "coterie/data/pipe/files_in/cell_notation.h"
#include "coterie/data/pipe/files_in/csv_row.h"
#include "coterie/data/pipe/json_parts.h"

namespace coterie::pipe {

namespace {

constexpr size_t sample_rows_max = 200;

struct SampleRow {
  uint64_t line = 0, next_line = 0;
  CsvRow row;

  size_t filled_cells() const {
    return static_cast<size_t>(std::ranges::count_if(
        row.cells, [](const CsvCell& cell) { return !cell.trimmed().empty(); }));
  }
  bool has(bool (*is_such)(std::string_view)) const {
    return std::ranges::any_of(row.cells,
                               [&](const CsvCell& cell) { return is_such(cell.trimmed()); });
  }
  bool is_comment() const {
    return !row.cells.empty() && !row.cells[0].quoted && row.cells[0].written.starts_with('#') &&
           row.cells[0].trimmed() != "#";
  }
  // A space follows each separator.
  bool is_prose() const {
    return row.width > 1 &&
           std::all_of(row.cells.begin() + 1, row.cells.end(), [](const CsvCell& cell) {
             return cell.written.empty() || (!cell.quoted && cell.written[0] == ' ');
           });
  }
};

// The first rows that are not empty, as one separator splits them.
struct Sample {
  CsvDialect dialect;
  std::vector<SampleRow> rows = {};
  size_t width = 1;     // of the table
  size_t agreeing = 0;  // how many rows have the most common number of cells, if that is 2 or more
  bool has_bad_quotes = false;
};

Sample sample_in_dialect(std::string_view text, bool is_all, uint64_t line, CsvDialect dialect) {
  Sample sample{dialect};
  std::map<size_t, size_t> rows_by_width, rows_by_cells;
  while (!text.empty() && sample.rows.size() < sample_rows_max) {
    SampleRow one{line, line, {}};
    split_csv_row(text, is_all, dialect, one.row);
    sample.has_bad_quotes |=
        one.row.state != CsvRow::State::complete && (is_all || one.row.bytes > 0);
    if (one.row.bytes == 0) break;
    line += static_cast<uint64_t>(std::ranges::count(text.substr(0, one.row.bytes - 1), '\n')) + 1;
    one.next_line = line;
    text.remove_prefix(one.row.bytes);
    const bool is_complete = one.row.state == CsvRow::State::complete;
    if (is_complete && one.row.width == 0) continue;
    if (is_complete && one.row.width > 1) ++rows_by_width[one.row.width];
    if (is_complete && one.row.cells.size() > 1)
      sample.agreeing = std::max(sample.agreeing, ++rows_by_cells[one.row.cells.size()]);
    sample.rows.push_back(std::move(one));
  }
  // The width that accounts for most cells. One row that is too wide does not outweigh the first.
  size_t most = 0;
  for (const auto& [width, rows] : rows_by_width) {
    const size_t cells = rows == 1 ? 1 : rows * width;
    if (cells > most) sample.width = width;
    most = std::max(most, cells);
  }
  return sample;
}

// Backslashes are taken for escapes only if the quotes make no sense otherwise.
Sample sample_of(std::string_view text, bool is_all, uint64_t line, char separator,
                 const CsvOptions& options) {
  CsvDialect dialect{separator, options.quote.value_or('"'),
                     options.escapes.value_or(CsvEscapes::none)};
  Sample sample = sample_in_dialect(text, is_all, line, dialect);
  if (!sample.has_bad_quotes || options.escapes) return sample;
  dialect.escapes = CsvEscapes::quotes;
  Sample escaped = sample_in_dialect(text, is_all, line, dialect);
  return escaped.has_bad_quotes ? std::move(sample) : std::move(escaped);
}

std::string separator_name(char separator) {
  return separator == '\t' ? "tab" : fmt::format("'{}'", separator);
}

Result<Sample> best_sample(std::string_view text, bool is_all, uint64_t line, char separator,
                           const CsvOptions& options) {
  if (separator != 0) return sample_of(text, is_all, line, separator, options);
  Sample best = sample_of(text, is_all, line, ',', options);
  char rival = 0;
  for (const char other : {';', '\t', '|'}) {
    Sample sample = sample_of(text, is_all, line, other, options);
    if (sample.agreeing == best.agreeing && sample.agreeing > 0) rival = other;
    if (sample.agreeing <= best.agreeing) continue;
    best = std::move(sample);
    rival = 0;
  }
  if (rival == 0) return best;
  return fail(Fault::invalid,
              fmt::format("the separator may be {} or {}: choose one with --separator",
                          separator_name(best.dialect.separator), separator_name(rival)));
}

// Removes comments and titles that have the separator in them, and so are as wide as a table.
void drop_wide_titles(Sample& sample) {
  std::vector<SampleRow>& rows = sample.rows;
  const auto next = std::ranges::find_if(rows, [](const SampleRow& one) {
    return !one.is_comment() && !one.is_prose() && one.row.width > 1;
  });
  if (next == rows.begin() || next == rows.end() || next->filled_cells() < sample.width ||
      next->has(looks_like_data) || next->has(looks_like_null))
    return;
  const SampleRow& above = *(next - 1);
  const bool is_comment = above.is_comment() && above.row.cells.size() != next->row.cells.size();
  const bool is_title =
      above.is_prose() && next + 1 != rows.end() && next[1].has(looks_like_data) &&
      std::none_of(next, rows.end(), [](const SampleRow& one) { return one.is_prose(); });
  if (is_comment || is_title) rows.erase(rows.begin(), next);
}

// R quotes all text, and writes the name of each row into a first column that the header lacks.
bool has_row_names(const Sample& sample) {
  const std::vector<CsvCell>& names = sample.rows[0].row.cells;
  return sample.rows.size() > 1 && sample.rows[1].has(looks_like_data) &&
         std::ranges::all_of(names, &CsvCell::quoted) &&
         std::all_of(sample.rows.begin() + 1, sample.rows.end(),
                     [&](const SampleRow& one) {
                       return one.row.cells.size() == names.size() + 1 && one.row.cells[0].quoted;
                     }) &&
         std::ranges::any_of(sample.rows,
                             [&](const SampleRow& one) { return one.row.width > names.size(); });
}

// Whether the header's only numbers are a series of years, above a row that has other values there.
bool names_years(const Sample& sample, const SampleRow& header) {
  const auto year_at = [](const SampleRow& one, size_t i) {
    const int year =
        i < one.row.cells.size() ? number_of<int>(one.row.cells[i].trimmed()).value_or(0) : 0;
    return year >= 1800 && year <= 2100 ? year : 0;
  };
  if (&header == &sample.rows.back()) return false;
  std::vector<int> years;
  for (size_t i = 0; i < header.row.cells.size(); ++i) {
    if (!looks_like_data(header.row.cells[i].trimmed())) continue;
    const int year = year_at(header, i);
    if (year == 0 || year_at(*(&header + 1), i) != 0) return false;
    if (!years.empty() && (year == years.back() || std::abs(year - years.back()) > 10))
      return false;
    years.push_back(year);
  }
  return years.size() > 1;
}

Result<const SampleRow*> detect_header_row(const Sample& sample) {
  const auto header = std::ranges::find_if(sample.rows, [&](const SampleRow& one) {
    return one.row.width >= sample.width && 2 * one.filled_cells() >= one.row.width;
  });
  if (header == sample.rows.begin() || header == sample.rows.end()) return &sample.rows.front();
  // A single column, in which some values have the separator.
  const auto narrow = std::count_if(header, sample.rows.end(),
                                    [](const SampleRow& one) { return one.row.cells.size() == 1; });
  if (2 * narrow >= sample.rows.end() - header) return &sample.rows.front();
  // Rows of data that have too many cells.
  const auto earlier = std::find_if(sample.rows.begin(), header,
                                    [](const SampleRow& one) { return one.filled_cells() > 1; });
  if (earlier != header && header->has(looks_like_data)) return &*earlier;
  const SampleRow& above = *(header - 1);
  const bool may_be_header =
      above.filled_cells() > 1 || sample.width == 2 || above.row.state != CsvRow::State::complete;
  if (above.next_line < header->line || !may_be_header) return &*header;
  return fail(Fault::invalid,
              fmt::format("the header may be line {}, or line {}, which has more cells: choose one "
                          "with --header-line",
                          above.line, header->line));
}

Result<std::vector<std::string>> names_in_header(const SampleRow& header, CsvDialect dialect,
                                                 bool was_chosen) {
  const auto wrong = [&](std::string_view why) {
    return fail(Fault::invalid, fmt::format("line {}: {}", header.line, why));
  };
  if (header.row.state != CsvRow::State::complete)
    return wrong("text follows a closing quote in the header: check --quote and --separator");
  if (header.row.width > csv_columns_max)
    return wrong(fmt::format("the header has more than {} columns", csv_columns_max));
  std::vector<std::string> names;
  names.reserve(header.row.cells.size());
  for (const CsvCell& cell : header.row.cells) {
    std::string scratch;
    const std::string_view name = without_blanks(cell.unquoted(cell.written, dialect, scratch));
    if (!is_utf8(name) || name.find('\0') != name.npos)
      return wrong("the header is not UTF-8 text: check --encoding");
    if (!was_chosen && looks_like_data(name)) {
      return wrong(fmt::format(
          "'{}' looks like a value, not like the name of a column. If the file has no header, name "
          "its columns with --header. Otherwise give the header's line with --header-line",
          readable(name)));
    }
    names.emplace_back(name);
  }
  return names;
}

// REQUIRES: the sample has rows
Result<void> read_header_row(Sample& sample, bool was_chosen, CsvHeader& header) {
  const uint64_t first_line = sample.rows[0].line;
  if (!was_chosen) drop_wide_titles(sample);
  const bool lacks_first_name = has_row_names(sample);
  const SampleRow* row = &sample.rows.front();
  if (!was_chosen && !lacks_first_name) {
    COTERIE_TRY(detected, detect_header_row(sample));
    row = detected;
  }
  const bool has_years = !was_chosen && names_years(sample, *row);
  COTERIE_TRY(names, names_in_header(*row, sample.dialect, was_chosen || has_years));
  header.names = std::move(names);
  header.data_line = row->next_line;
  const auto tell = [&](std::string_view more) {
    header.notes.push_back(fmt::format("line {} is the header, {}", row->line, more));
  };
  if (row->line > first_line) tell("and the lines above it are skipped (see --header-line)");
  if (has_years) tell("with years as names (see --header)");
  if (!was_chosen && row->is_prose() && !sample.rows.back().is_prose())
    tell("although it may be a title (see --header-line)");
  if (lacks_first_name) {
    header.names.insert(header.names.begin(), "row_name");
    tell("and lacks the first column, which is called 'row_name' (see --header)");
  }
  return {};
}

// Takes Excel's first line "sep=;", which may be quoted or padded. 0: there is none.
char take_separator_line(std::string_view& text) {
  const size_t end = std::min(text.find('\n'), text.size());
  const std::string_view line = text.substr(0, end).substr(text.starts_with('"') ? 1 : 0);
  if (line.size() < 5 || in_lower_case(line.substr(0, 4)) != "sep=" || line[4] == '"' ||
      static_cast<signed char>(line[4]) < 0 ||
      line.find_first_not_of(std::string("\" ") + line[4], 5) != line.npos)
    return 0;
  text.remove_prefix(std::min(end + 1, text.size()));
  return line[4];
}

}  // namespace

Result<CsvHeader> find_csv_header(std::string_view text, bool is_all, const CsvOptions& options) {
  const char announced = take_separator_line(text);
  uint64_t line = announced == 0 ? 1 : 2;
  const bool has_header = options.names.empty();
  for (; line < (has_header ? options.header_line : options.data_line) && !text.empty(); ++line)
    text.remove_prefix(std::min(text.find('\n'), text.size() - 1) + 1);
  COTERIE_TRY(sample, best_sample(text, is_all, line,
                                  options.separator != 0 ? options.separator : announced, options));
  CsvHeader header{.dialect = sample.dialect, .names = options.names, .data_line = line};
  if (!options.escapes && sample.dialect.escapes != CsvEscapes::none)
    header.notes.emplace_back("a backslash escapes the quotes inside quoted cells (see --escape)");
  if (has_header) {
    if (sample.rows.empty()) {
      return fail(Fault::invalid,
                  fmt::format("no header was found from line {} on: {}", line,
                              text.find('"') != text.npos ? "a quote is never closed (see --quote)"
                              : is_all                    ? "there is no text"
                                                          : "the line is too long"));
    }
    COTERIE_CHECK(read_header_row(sample, options.header_line != 0, header));
  }
  header.data_line = std::max(header.data_line, options.data_line);
  return header;
}

}  // namespace coterie::pipe
