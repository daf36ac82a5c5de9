// A file with one JSON object on each line. The objects pass through as text. See row_reader.h.
#include <algorithm>
#include <unordered_map>

#include <fmt/format.h>

#include "coterie/base/text/utf8.h"
#include "coterie/base/text/written_text.h"
#include "coterie/data/pipe/files_in/row_reader.h"
#include "coterie/data/pipe/json_parts.h"

namespace coterie::pipe {

namespace {

// Longer names are data, and make no columns.
constexpr size_t json_column_name_bytes_max = 1'000;

ColumnKind kind_of_json(std::string_view value) {
  if (value[0] == 'n') return ColumnKind::empty;
  if (value[0] == '"') return ColumnKind::text;
  if (value[0] == '{' || value[0] == '[') return ColumnKind::json;
  if (value[0] == 't' || value[0] == 'f') return ColumnKind::boolean;
  return number_of<int64_t>(value) ? ColumnKind::integer : ColumnKind::number;
}

// The members of all objects, in the order in which they first appear.
class MemberSurvey {
 public:
  void add(const JsonMember& member) {
    if (!fits_table_) return;
    const auto [entry, is_new] = index_.try_emplace(member.name, members_.size());
    if (is_new) {
      members_.push_back({member.name, ColumnKind::empty});
      fits_table_ = members_.size() <= json_columns_max && !member.name.empty() &&
                    member.name.size() <= json_column_name_bytes_max &&
                    member.name.find('\0') == std::string::npos;
    }
    ColumnKind& kind = members_[entry->second].kind;
    kind = kind_for_both(kind, kind_of_json(member.value));
  }

  std::vector<Column> columns() const { return fits_table_ ? members_ : std::vector<Column>(); }

 private:
  std::vector<Column> members_;
  std::unordered_map<std::string, size_t> index_;
  bool fits_table_ = true;
};

std::string problem_of_json_line(std::string_view line) {
  if (!is_utf8(line) || line.contains('\0')) return "the line is not UTF-8 (see --encoding)";
  if (!line.starts_with('{')) return "the line is not a JSON object";
  if (line.ends_with(',')) return "the line ends with a comma";
  for (const std::string_view word : {": NaN", ":NaN", "Infinity,", "Infinity}"}) {
    if (line.find(word) != line.npos)
      return "the line is not valid JSON, which has no NaN or Infinity";
  }
  return fmt::format("the line is not valid JSON, or is nested more than {} levels deep",
                     json_nesting_max);
}

// As opposed to a line of a log, such as "[INFO] started".
bool opens_json_array(std::string_view line) {
  return line == "[" || (line.starts_with('[') && without_blanks(line.substr(1)).starts_with('{'));
}

class JsonLinesReader final : public RowReader {
 public:
  Result<void> survey(TextFile& file, std::vector<std::string>& /*notes*/) override {
    MemberSurvey members;
    FileRow row, first;
    bool has_object = false;
    while (true) {
      COTERIE_TRY(more, next(file, row));
      if (!more) break;
      if (first.line == 0) {
        first = row;
        if (opens_json_array(row.value) || row.value == "{") break;
      }
      has_object = has_object || row.problem.empty();
      for (const JsonMember& member : members_) members.add(member);
    }
    columns_ = members.columns();
    if (has_object) return {};
    if (first.line == 0) return fail(Fault::invalid, "the file is empty");
    const std::string cause =
        first.value.starts_with('[') ? "this is a JSON array: convert it with jq -c '.[]'"
        : first.value == "{" ? "an object spans several lines: convert the file with jq -c ."
                             : first.problem;
    return fail(Fault::invalid,
                fmt::format("each line must be one JSON object. Line {}: {}", first.line, cause));
  }

  std::vector<Column> columns() const override { return columns_; }

  Result<bool> next(TextFile& file, FileRow& row) override {
    members_.clear();
    row.problem.clear();
    std::string_view line;
    while (line.empty()) {
      COTERIE_TRY(bytes, length_of_line(file));
      if (file.window().empty()) return false;
      row.line = file.line();
      line = file.window().substr(0, bytes);
      if (bytes > record_bytes_max) {
        row.value = text_to_set_aside(line);
        row.problem = fmt::format("the line has more than {} MiB", record_bytes_max >> 20);
        COTERIE_CHECK(file.skip_line());
        return true;
      }
      file.consume(std::min(bytes + 1, file.window().size()));
      if (line.starts_with("\xef\xbb\xbf")) line.remove_prefix(3);  // of files that were joined
      line = without_blanks(line);
    }
    if (auto members = members_of(line)) {
      members_ = *std::move(members);
      row.value = line;
    } else {
      row.value = text_to_set_aside(line);
      row.problem = problem_of_json_line(line);
    }
    return true;
  }

 private:
  // Widens the window until it holds the line, or more than record_bytes_max of it.
  static Result<size_t> length_of_line(TextFile& file) {
    for (size_t searched = 0;;) {
      const size_t end = file.window().find('\n', searched);
      if (end != std::string_view::npos) return end;
      searched = file.window().size();
      if (file.window_reaches_end() || searched > record_bytes_max) return searched;
      COTERIE_CHECK(file.fill(searched + 1));
    }
  }

  std::vector<Column> columns_;
  std::vector<JsonMember> members_;  // of the latest row
};

}  // namespace

std::unique_ptr<RowReader> make_json_lines_reader() { return std::make_unique<JsonLinesReader>(); }

}  // namespace coterie::pipe
