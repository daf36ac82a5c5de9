// See csv_out.h.
#include "coterie/data/pipe/csv_out.h"

#include <algorithm>
#include <array>
#include <unordered_set>

#include <boost/unordered/unordered_flat_map.hpp>
#include <fmt/format.h>

#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/readable.h"
#include "coterie/data/pipe/json_parts.h"

namespace coterie::pipe {

namespace {

constexpr std::array<std::string_view, 8> members_of_change = {
    "op", "key", "type", "revision", "expires", "time", "event", "value"};

void append_csv_cell(std::string& line, std::string_view text) {
  if (!text.empty() && text.find_first_of(",\"\r\n") == text.npos) {
    line += text;
    return;
  }
  line += '"';
  for (const char byte : text) line.append(byte == '"' ? 2 : 1, byte);
  line += '"';
}

bool needs_apostrophe(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of('\''), text.size()));
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  if (text.size() < 2 || text.find_first_of("=+-@") != 0) return false;
  return text[0] == '=' || text[0] == '@' || !number_of<double>(text.substr(1));
}

std::string guarded(std::string text, FormulaGuard& guard) {
  if (!guard.is_on || !needs_apostrophe(text)) return text;
  guard.was_needed = true;
  return '\'' + text;
}

// Finds the members of an object in constant time, and remembers which were asked for.
class MemberIndex {
 public:
  explicit MemberIndex(std::vector<JsonMember> members) : members_(std::move(members)) {
    entries_.reserve(members_.size());
    for (const JsonMember& member : members_) entries_[member.name] = {member.value, false};
  }

  // Empty: there is none.
  std::string_view take(std::string_view name) {
    const auto found = entries_.find(name);
    if (found == entries_.end()) return {};
    if (!std::exchange(found->second.is_taken, true)) ++taken_;
    return found->second.value;
  }

  const JsonMember* first_left() const {
    if (taken_ == entries_.size()) return nullptr;
    return &*std::ranges::find_if(
        members_, [&](const JsonMember& one) { return !entries_.at(one.name).is_taken; });
  }

 private:
  struct Entry {
    std::string_view value;
    bool is_taken;
  };

  std::vector<JsonMember> members_;
  boost::unordered_flat_map<std::string_view, Entry, std::hash<std::string_view>> entries_;
  size_t taken_ = 0;
};

std::vector<std::string> names_in_shape(const RowShape& shape) {
  std::vector<std::string> names(shape.columns.size());
  std::ranges::transform(shape.columns, names.begin(), &Column::name);
  return names;
}

// A backfill has no `time`. A field of that name must not fill the column there, and only there.
std::string_view inner_member(MemberIndex& inner, std::string_view column, const Record& record) {
  if (record.op != Op::row && std::ranges::count(members_of_change, column) > 0) return {};
  const std::string_view found = inner.take(column);
  if (!found.empty() || !(column.starts_with("value.") || column.starts_with("fields.")))
    return found;
  return inner.take(column.substr(column.find('.') + 1));
}

}  // namespace

std::string_view unguarded(std::string_view text) {
  return text.starts_with('\'') && needs_apostrophe(text) ? text.substr(1) : text;
}

std::vector<std::string> csv_columns_of(const Record& record, const RowShape& shape) {
  if (!shape.columns.empty()) return names_in_shape(shape);
  if (record.op != Op::row)
    return std::vector<std::string>(members_of_change.begin(), members_of_change.end());
  std::vector<std::string> columns;
  std::unordered_set<std::string> seen;
  for (JsonMember& member : members_of(record.value).value_or(std::vector<JsonMember>())) {
    if (seen.insert(member.name).second) columns.push_back(std::move(member.name));
  }
  return columns;
}

Result<void> check_chosen_columns(const std::vector<std::string>& chosen, const RowShape& shape) {
  const bool has_inner = std::ranges::any_of(shape.columns, [](const Column& column) {
    return column.kind == ColumnKind::json && (column.name == "value" || column.name == "fields");
  });
  if (shape.columns.empty() || has_inner) return {};
  const std::vector<std::string> names = names_in_shape(shape);
  const std::unordered_set<std::string> known(names.begin(), names.end());
  for (const std::string& name : chosen) {
    if (known.contains(name)) continue;
    return fail(Fault::invalid, fmt::format("--columns: no file has a column '{}'{}",
                                            readable(name), readable(did_you_mean(name, names))));
  }
  return {};
}

std::string csv_header(const std::vector<std::string>& columns, FormulaGuard& guard) {
  std::string line;
  for (const std::string& column : columns)
    append_csv_cell(line += line.empty() ? "" : ",", guarded(column, guard));
  return line + '\n';
}

Result<std::string> csv_line(const Record& record, const std::vector<std::string>& columns,
                             bool may_leave_out, FormulaGuard& guard, UnfilledColumns& unfilled) {
  std::string json, line;
  append_json(json, record);
  auto members = members_of(json);
  if (!members || columns.empty())
    return fail(Fault::invalid, "it has no members that can be columns");
  MemberIndex outer(*std::move(members));
  std::optional<MemberIndex> inner;
  for (const std::string_view name : {"value", "fields"}) {
    if (!may_leave_out || inner) break;
    if (auto found = members_of(outer.take(name))) inner.emplace(*std::move(found));
  }
  for (size_t i = 0; i < columns.size(); ++i) {
    const std::string& column = columns[i];
    if (i > 0) line += ',';
    std::string_view value = outer.take(column);
    if (value.empty() && inner) value = inner_member(*inner, column, record);
    if (record.op == Op::row) unfilled.note(i, !value.empty());
    if (record.op == Op::put)
      unfilled.note(i, !value.empty() || std::ranges::count(members_of_change, column) > 0);
    if (value.empty() || value == "null") continue;
    // Bytes that are not UTF-8 stay in base64, and a document stays JSON even if it is a string.
    const bool is_text = value.starts_with('"') && !(record.type == "json" && column == "value");
    append_csv_cell(line, is_text ? guarded(text_of(value), guard) : std::string(value));
  }
  if (record.op == Op::put) outer.take("field_expires");  // a column only if it is chosen
  if (const JsonMember* left = may_leave_out ? nullptr : outer.first_left()) {
    return fail(
        Fault::invalid,
        fmt::format("the CSV files have no column '{}'; --columns chooses those of a new folder",
                    left->name));
  }
  return line + (line.empty() ? "\"\"\n" : "\n");  // readers skip an empty line
}

}  // namespace coterie::pipe
