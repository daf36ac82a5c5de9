// See csv_row.h.
#include "coterie/data/pipe/files_in/csv_row.h"

#include <algorithm>
#include <optional>

#include "coterie/base/text/written_text.h"

namespace coterie::pipe {

namespace {

size_t after_csv_blanks(std::string_view text, size_t at, char separator) {
  while (at < text.size() && text[at] != separator && (text[at] == ' ' || text[at] == '\t')) ++at;
  return at;
}

// The first `one` or `other` from `at` on that no backslash escapes, or the size of the text.
size_t find_unescaped(std::string_view text, size_t at, char one, char other) {
  while (at < text.size() && text[at] != one && text[at] != other) at += text[at] == '\\' ? 2u : 1u;
  return std::min(at, text.size());
}

size_t closing_csv_quote(std::string_view text, size_t opening, CsvDialect dialect) {
  const char quote = dialect.quote;
  for (size_t at = opening + 1;; at += 2) {
    at = dialect.escapes == CsvEscapes::none ? text.find(quote, at)
                                             : find_unescaped(text, at, quote, quote);
    if (at >= text.size()) return text.npos;
    if (at + 1 == text.size() || text[at + 1] != quote) return at;
  }
}

// What `byte` means after a backslash. None: the two are no escape, and stay as they are.
std::optional<char> escaped_csv_byte(char byte, CsvDialect dialect) {
  if (byte == '\\' || byte == dialect.quote) return byte;
  if (dialect.escapes != CsvEscapes::backslash) return {};
  if (byte == dialect.separator || byte == '\n' || byte == '"' || byte == '\'') return byte;
  const size_t at = std::string_view("bfnrtv0").find(byte);
  if (at == std::string_view::npos) return {};
  return "\b\f\n\r\t\v\0"[at];
}

}  // namespace

std::string_view CsvCell::trimmed() const {
  const auto is_plain = [](char byte) { return static_cast<signed char>(byte) > ' '; };
  if (quoted || written.empty() || (is_plain(written.front()) && is_plain(written.back())))
    return written;
  return without_blanks(written);
}

std::string_view CsvCell::unquoted(std::string_view part, CsvDialect dialect,
                                   std::string& scratch) const {
  const bool has_escapes =
      dialect.escapes >= (quoted ? CsvEscapes::quotes : CsvEscapes::backslash) &&
      part.find('\\') != part.npos;
  if (!has_escapes && (!quoted || part.find(dialect.quote) == part.npos)) return part;
  scratch.clear();
  for (size_t at = 0; at < part.size(); ++at) {
    const bool may_escape = has_escapes && part[at] == '\\' && at + 1 < part.size();
    const auto escaped = may_escape ? escaped_csv_byte(part[at + 1], dialect) : std::nullopt;
    scratch += escaped.value_or(part[at]);
    if (escaped || (quoted && part[at] == dialect.quote)) ++at;
  }
  return scratch;
}

void split_csv_row(std::string_view text, bool is_all, CsvDialect dialect, CsvRow& row) {
  const char separator = dialect.separator;
  using State = CsvRow::State;
  row.cells.clear();
  row.bytes = row.width = 0;
  const size_t first_line_end = std::min(text.find('\n'), text.size());
  row.state = State::incomplete;
  if (first_line_end == text.size() && !is_all) return;
  size_t line_end = first_line_end;
  for (size_t at = 0, count = 1;; ++at, ++count) {
    CsvCell cell;
    if (const size_t first = after_csv_blanks(text, at, separator);
        first < text.size() && dialect.quote != 0 && text[first] == dialect.quote) {
      const size_t last = closing_csv_quote(text, first, dialect);
      row.state = State::open_quote;
      if (last == text.npos) return;
      cell = {text.substr(first + 1, last - first - 1), true};
      at = after_csv_blanks(text, last + 1, separator);
      if (at > line_end) line_end = std::min(text.find('\n', at), text.size());
      row.state = State::incomplete;
      if (line_end == text.size() && !is_all) return;
      if (at < line_end && text[at] != separator) {
        row.state = line_end == first_line_end ? State::stray_quote : State::unknown_end;
        break;
      }
    } else if (dialect.escapes == CsvEscapes::backslash) {
      const size_t end = find_unescaped(text, at, separator, '\n');
      cell.written = text.substr(at, end - at);
      at = end;
      if (at > line_end) line_end = std::min(text.find('\n', at), text.size());
      row.state = State::incomplete;
      if (line_end == text.size() && !is_all) return;
    } else {
      const size_t end = std::min(text.substr(0, line_end).find(separator, at), line_end);
      cell.written = text.substr(at, end - at);
      at = end;
    }
    if (count <= csv_columns_max) row.cells.push_back(cell);
    if (!cell.trimmed().empty()) row.width = count;
    row.state = State::complete;
    if (at == line_end) break;
  }
  row.bytes = std::min(line_end + 1, text.size());
}

}  // namespace coterie::pipe
