// The rows of a CSV file as JSON objects. See row_reader.h.
#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/utf8.h"
#include "coterie/base/text/written_text.h"
#include "coterie/data/pipe/csv_out.h"
#include "coterie/data/pipe/files_in/cell_notation.h"
#include "coterie/data/pipe/files_in/csv_header.h"
#include "coterie/data/pipe/files_in/csv_row.h"
#include "coterie/data/pipe/files_in/row_reader.h"
#include "coterie/data/pipe/json_parts.h"

namespace coterie::pipe {

namespace {

// The header must lie in this much text.
constexpr size_t csv_sample_bytes = size_t{1} << 20;

bool is_word_for_totals(std::string_view cell) {
  constexpr std::string_view words[] = {"total", "totals", "grand total", "sum",
                                        "summe", "gesamt", "totale",      "totaal"};
  if (cell.ends_with(':')) cell.remove_suffix(1);
  return std::ranges::count(words, in_lower_case(cell.substr(0, 12))) > 0;
}

// Whether `text` has several lines with the separators of a whole row.
bool has_whole_rows(std::string_view text, char separator, size_t columns) {
  size_t lines = 0;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    if (static_cast<size_t>(std::ranges::count(line, separator)) + 1 == columns) ++lines;
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
  return lines > 1;
}

class CsvReader final : public RowReader {
 public:
  CsvReader(CsvOptions options, CsvColumns& all, std::string file_name, uint64_t bytes)
      : options_(std::move(options)),
        all_(all),
        file_name_(std::move(file_name)),
        surveyed_bytes_max_(bytes) {}

  Result<void> survey(TextFile& file, std::vector<std::string>& notes) override {
    COTERIE_CHECK(file.fill(csv_sample_bytes));
    COTERIE_TRY(header, find_csv_header(file.window(), file.window_reaches_end(), options_));
    header_ = std::move(header);
    for (std::string& name : header_.names) name = std::string(as_meant(name));
    notes.insert(notes.end(), header_.notes.begin(), header_.notes.end());
    for (size_t i = 0; i < header_.names.size(); ++i) {
      if (!header_.names[i].empty()) named_width_ = i + 1;
    }
    name_columns();
    COTERIE_TRY(surveys, survey_rows(file, notes));
    for (size_t i = 0; i < columns_.size(); ++i) {
      columns_[i]->survey.merge(surveys[i], file_name_);
      const std::string &name = columns_[i]->name, &written = header_.names[i];
      if (written.empty() && surveys[i].filled == 0) continue;
      if (name != written) {
        notes.push_back(fmt::format("column {} {}, and is called '{}'", i + 1,
                                    written.empty() ? "has no name" : "repeats a name",
                                    readable(name)));
      }
      std::string prefix = members_.empty() ? "{" : ",";
      append_json_bytes(prefix, name);
      members_.push_back({i, prefix + ':'});
    }
    for (const auto& [what, line] : remarks_)
      notes.push_back(fmt::format("line {}: {}", line, what));
    return {};
  }

  std::vector<Column> columns() const override {
    std::vector<Column> columns;
    columns.reserve(members_.size());
    for (const Member& member : members_)
      columns.push_back({columns_[member.cell]->name, columns_[member.cell]->kind()});
    return columns;
  }

  Result<bool> next(TextFile& file, FileRow& row) override {
    COTERIE_TRY(found, take_row(file));
    if (!found) return false;
    row.line = line_;
    row.problem = problem_of_row(file);
    if (row.problem.empty()) append_object(row.value);
    if (row.value.size() > record_bytes_max)
      row.problem = fmt::format("as JSON, the row has more than {} MiB", record_bytes_max >> 20);
    if (!row.problem.empty()) row.value = text_to_set_aside(text_);
    return true;
  }

 private:
  // Of the JSON objects. A column with neither a name nor a value is left out.
  struct Member {
    size_t cell;
    std::string prefix;  // the JSON before its value
  };

  void remark(std::string_view what) { remarks_.try_emplace(what, line_); }

  // Splits the row at the front of the window, which is widened until it holds all of it.
  Result<void> split_row(TextFile& file) {
    using State = CsvRow::State;
    const auto wrong = [&](std::string_view why) {
      return fail(Fault::invalid, fmt::format("line {}: {}", file.line(), why));
    };
    while (true) {
      split_csv_row(file.window(), file.window_reaches_end(), header_.dialect, row_);
      if (row_.state == State::complete || row_.state == State::stray_quote) return {};
      if (row_.state == State::unknown_end || file.window_reaches_end())
        return wrong(
            "a quote is never closed. Close it, and double each quote inside a quoted cell, "
            "or see --quote none and --escape");
      if (file.window().size() > record_bytes_max) {
        return wrong(fmt::format(
            "{} within {} MiB, which is the limit for a row",
            row_.state == State::open_quote ? "a quote is not closed" : "the line does not end",
            record_bytes_max >> 20));
      }
      COTERIE_CHECK(file.fill(std::min(2 * file.window().size(), record_bytes_max) + 1));
    }
  }

  // Consumes the next row that is not empty, and sets row_, text_ and line_.
  Result<bool> take_row(TextFile& file) {
    while (true) {
      if (file.window().empty()) COTERIE_CHECK(file.fill(1));
      if (file.window().empty()) return false;
      if (file.line() < header_.data_line) {
        COTERIE_CHECK(file.skip_line());
        continue;
      }
      COTERIE_CHECK(split_row(file));
      line_ = file.line();
      text_ = file.window().substr(0, row_.bytes);
      file.consume(row_.bytes);
      if (row_.width > 0 || row_.state != CsvRow::State::complete) return true;
      if (row_.cells.size() < named_width_) continue;
      if (!options_.nulls.empty()) return true;
      remark("rows whose cells are all empty are left out (see --null)");
    }
  }

  std::string problem_of_row(const TextFile& file) const {
    if (row_.state == CsvRow::State::stray_quote)
      return "text follows a closing quote; a quote inside a quoted cell must be doubled "
             "(see --quote none and --escape)";
    if (file.is_unchecked() && !is_utf8(text_)) return "the row is not UTF-8";
    if (row_.width > header_.names.size())
      return fmt::format("the row has {} cells, but the header has {}", row_.width, named_width_);
    if (row_.cells.size() < named_width_ && !options_.pads_short_rows) {
      return fmt::format("the row has only {} of {} cells (see --short-rows)", row_.cells.size(),
                         named_width_);
    }
    const auto is_name = [](const CsvCell& cell, const std::string& name) {
      return cell.trimmed() == name;
    };
    if (!options_.is_part && named_width_ > 1 &&
        std::ranges::equal(row_.cells, header_.names, is_name))
      return "the row repeats the header";
    return "";
  }

  // A file with backslash escapes comes from a database, where blanks are part of the value.
  std::string_view text_in(const CsvCell& cell, const CsvColumn& column) const {
    const bool keeps_blanks =
        column.is_verbatim || options_.is_part || header_.dialect.escapes == CsvEscapes::backslash;
    return keeps_blanks ? cell.written : cell.trimmed();
  }

  std::string_view as_meant(std::string_view text) const {
    return options_.is_part && !options_.keeps_formulas ? unguarded(text) : text;
  }

  bool spells_null(std::string_view text) const {
    return std::ranges::count(options_.nulls, text) > 0 ||
           (header_.dialect.escapes == CsvEscapes::backslash && text == "\\N");
  }

  void survey_cells(std::vector<ColumnSurvey>& surveys) {
    for (size_t i = 0; i < std::min(row_.cells.size(), surveys.size()); ++i) {
      const CsvCell& cell = row_.cells[i];
      const std::string_view text = text_in(cell, *columns_[i]);
      if (text.size() < cell.written.size()) remark("blanks around cells are removed (see --text)");
      if (text.empty() && cell.quoted && options_.nulls.empty())
        remark("empty text in quotes is read as null (see --null)");
      // Empty text keeps its column text, like any cell that is no number.
      if (text.empty() && cell.quoted && options_.is_part) surveys[i].add("text", line_);
      if (!text.empty() && !spells_null(text))
        surveys[i].add(cell.unquoted(text, header_.dialect, scratch_), line_);
    }
  }

  void survey_line_breaks(const TextFile& file) {
    if (text_.find('\n') >= text_.size() - 1) return;
    if (file.has_seen_return()) remark("line breaks inside cells are stored as LF");
    if (!options_.quote && has_whole_rows(text_, header_.dialect.separator, header_.names.size())) {
      remark(
          "a quoted cell spans lines that look like whole rows, and they are read as one row. "
          "If quotes are ordinary characters in this file, load it with --quote none");
    }
  }

  Result<std::vector<ColumnSurvey>> survey_rows(TextFile& file, std::vector<std::string>& notes) {
    std::vector<ColumnSurvey> surveys(header_.names.size());
    uint64_t rows = 0, totals_line = 0, wordy_first_line = 0;
    bool first_has_gaps = false;
    std::string first_problem;
    while (file.offset() < surveyed_bytes_max_) {
      COTERIE_TRY(found, take_row(file));
      if (!found) break;
      survey_line_breaks(file);
      if (const std::string problem = problem_of_row(file); !problem.empty()) {
        if (first_problem.empty()) first_problem = fmt::format("line {}: {}", line_, problem);
        continue;
      }
      survey_cells(surveys);
      const auto is_data = [](const CsvCell& cell) { return looks_like_data(cell.trimmed()); };
      if (++rows == 1 && std::ranges::none_of(row_.cells, is_data)) wordy_first_line = line_;
      if (rows == 1) first_has_gaps = row_.width < named_width_ || row_.cells[0].trimmed().empty();
      if (file.window_reaches_end())
        totals_line = is_word_for_totals(row_.cells[0].trimmed()) ? line_ : 0;
    }
    const auto has_only_one_word = [&](const ColumnSurvey& survey) {
      return survey.other.count == 1 && survey.other.first_line == wordy_first_line &&
             survey.filled > 2;
    };
    // One word may be a remark such as n/a, unless the rest of the row is not filled in either.
    const auto words = std::ranges::count_if(surveys, has_only_one_word);
    const bool may_be_units = std::ranges::any_of(surveys, [&](const ColumnSurvey& survey) {
      return has_only_one_word(survey) && !looks_like_null(survey.other.first);
    });
    if (options_.data_line == 0 && may_be_units && words > (first_has_gaps ? 0 : 1)) {
      return fail(Fault::invalid,
                  fmt::format("line {0} has words where all later rows have numbers. If it is the "
                              "header, add --header-line {0}. If it holds units, add --data-line "
                              "{1}. If it is data, add --data-line {0}",
                              wordy_first_line, wordy_first_line + 1));
    }
    if (rows == 0 && !first_problem.empty())
      return fail(Fault::invalid,
                  "no row can be read; the first is " + first_problem +
                      ". If the header is wrong, replace it with --header and --data-line");
    if (rows == 0) notes.emplace_back("the file has a header, but no data");
    if (totals_line != 0) {
      notes.push_back(fmt::format("line {} looks like a row of totals, but is read like any other",
                                  totals_line));
    }
    return surveys;
  }

  void name_columns() {
    std::set<std::string> taken(header_.names.begin(), header_.names.end()), seen;
    for (std::string name : header_.names) {
      if (name.empty() || !seen.insert(name).second) {
        name = fmt::format("{}_{}", name.empty() ? "column" : name, columns_.size() + 1);
        while (!taken.insert(name).second) name += '_';
      }
      CsvColumn& column = *columns_.emplace_back(&all_.named(name));
      column.is_verbatim = std::ranges::count(options_.text_columns, name) > 0 ||
                           std::ranges::count(options_.text_columns, "*") > 0;
      column.is_between_semicolons |= header_.dialect.separator == ';';
      column.is_in_part |= options_.is_part;
    }
  }

  void append_cell(std::string& json, const CsvCell& cell, const CsvColumn& column) {
    const std::string_view text = text_in(cell, column);
    const bool is_spelled = spells_null(text);
    if (!text.empty() && !is_spelled) {
      const std::string_view meant = as_meant(cell.unquoted(text, header_.dialect, scratch_));
      const auto bytes =
          options_.is_part && meant.starts_with(R"({"base64":)") ? bytes_of(meant) : std::nullopt;
      return bytes && !is_utf8(*bytes) ? append_json_bytes(json, *bytes)
                                       : column.append_value(json, meant);
    }
    // Once the user has said how null is written, a column of text keeps everything else.
    const bool takes_text = column.rule == CellRule::text || column.rule == CellRule::empty;
    if (takes_text && !options_.nulls.empty() && (cell.quoted || !is_spelled))
      return append_json_bytes(json, text);
    json += "null";
  }

  void append_object(std::string& json) {
    json.reserve(text_.size() + 16 * members_.size());
    for (const Member& member : members_) {
      json += member.prefix;
      if (member.cell < row_.cells.size()) {
        append_cell(json, row_.cells[member.cell], *columns_[member.cell]);
      } else {
        json += "null";
      }
    }
    json += json.empty() ? "{}" : "}";
  }

  CsvOptions options_;
  CsvColumns& all_;
  std::string file_name_;
  uint64_t surveyed_bytes_max_;
  CsvHeader header_;
  size_t named_width_ = 0;           // up to the last column that has a name in the header
  std::vector<CsvColumn*> columns_;  // for each cell of the header
  std::vector<Member> members_;
  std::map<std::string_view, uint64_t> remarks_;  // each with the first line that it concerns

  CsvRow row_;
  std::string_view text_;
  uint64_t line_ = 0;
  std::string scratch_;
};

}  // namespace

std::unique_ptr<RowReader> make_csv_reader(const CsvOptions& options, CsvColumns& columns,
                                           std::string file_name, uint64_t bytes) {
  return std::make_unique<CsvReader>(options, columns, std::move(file_name), bytes);
}

}  // namespace coterie::pipe
