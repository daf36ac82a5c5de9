// See row_encoder.h.
#include "coterie/data/pipe/postgres/row_encoder.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/date_time.h"
#include "coterie/base/text/escaping.h"
#include "coterie/base/text/readable.h"
#include "coterie/data/pipe/json_parts.h"
#include "coterie/data/pipe/postgres/cell_fit.h"
#include "coterie/data/pipe/postgres/sql_text.h"

namespace coterie::pipe {

namespace {

using ColumnFamily = TableColumn::Family;
using ColumnRole = TableLayout::Role;

constexpr std::string_view copy_null = "\\N", decimal_digits = "0123456789";

std::unexpected<Error> refuse_cell(const TableColumn& column, std::string_view why) {
  return fail(Fault::invalid, fmt::format("the value for column '{}' {}", column.name, why));
}

std::string timestamp_of_unix_ms(int64_t ms) {
  constexpr int64_t year_10000_ms = 253'402'300'800'000;
  if (ms >= year_10000_ms) return "infinity";
  return utc_text({std::max<int64_t>(ms, 0)}, "{}-{:02}-{:02} {:02}:{:02}:{:02}.{:03}+00");
}

// PostgreSQL would read 01/02/2024 by its setting DateStyle, which knows nothing about the data.
bool begins_with_day_or_month(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  const size_t digits = text.find_first_not_of(decimal_digits);
  return (digits == 1 || digits == 2) && digits + 1 < text.size() &&
         std::string_view("./- ").find(text[digits]) != text.npos &&
         decimal_digits.find(text[digits + 1]) != text.npos;
}

// Programs that store all numbers as floats write 12.0, which an integer column would refuse.
std::string_view without_zero_fraction(std::string_view text) {
  const size_t point = text.find('.');
  const bool is_whole = point != text.npos && text.find_first_not_of('0', point + 1) == text.npos;
  return is_whole ? text.substr(0, point) : text;
}

std::string sql_array_of(std::span<const std::string_view> elements) {
  std::string array = "{";
  for (const std::string_view element : elements) {
    if (array.size() > 1) array += ',';
    if (element == "null") {
      array += "NULL";
      continue;
    }
    array += '"';
    for (const char byte : text_of(element)) {
      if (byte == '"' || byte == '\\') array += '\\';
      array += byte;
    }
    array += '"';
  }
  return array + '}';
}

bool may_have_nul(std::string_view json) { return json.find("\\u0000") != json.npos; }

void append_bytes_for_jsonb(std::string& json, std::string_view bytes) {
  if (bytes.find('\0') == bytes.npos) return append_json_bytes(json, bytes);
  append_as_base64(json, bytes);
}

// jsonb cannot hold NUL, so such strings and names are written like those that are not UTF-8 (record.h).
// The deepest of them are the pairs in the entries of a stream.
std::string without_nul(std::string_view json, int levels = 5) {
  if (levels == 0 || !may_have_nul(json)) return std::string(json);
  std::string text;
  if (const auto elements = elements_of(json)) {
    for (const std::string_view element : *elements)
      text += (text.empty() ? "" : ",") + without_nul(element, levels - 1);
    return '[' + text + ']';
  }
  const auto members = members_of(json);
  if (!members) {
    const auto bytes = bytes_of(json);
    if (bytes) append_bytes_for_jsonb(text, *bytes);
    return bytes ? text : std::string(json);
  }
  const bool as_pairs = std::ranges::any_of(
      *members, [](const JsonMember& member) { return !is_sql_text(member.name); });
  for (const JsonMember& member : *members) {
    if (!text.empty()) text += as_pairs ? "],[" : ",";
    append_bytes_for_jsonb(text, member.name);
    text += (as_pairs ? ',' : ':') + without_nul(member.value, levels - 1);
  }
  return as_pairs ? "[[" + text + "]]" : '{' + text + '}';
}

// In a document, {"base64": ...} could be the user's own object, so PostgreSQL is left to refuse NUL.
void append_whole_json(std::string& line, const TableColumn& column, std::string_view json,
                       const Record& record, const RowShape& shape) {
  const bool has_bytes = shape.is_stream_entry || (!record.type.empty() && record.type != "json");
  if (has_bytes && may_have_nul(json) && column.base_type == "jsonb")
    return append_copy_text(line, without_nul(json));
  append_copy_text(line, json);
}

// Those without a default, unless the source has announced them.
std::vector<std::string> columns_to_be_filled(const TableLayout& layout, const RowShape& shape) {
  std::vector<std::string> names(layout.columns().size());
  for (size_t i = 0; i < names.size(); ++i) {
    if (layout.role(i) == ColumnRole::field && layout.columns()[i].default_value.empty())
      names[i] = layout.columns()[i].name;
  }
  for (const Column& column : shape.columns) {
    if (const auto index = layout.column_named(column.name)) names[*index].clear();
  }
  return names;
}

}  // namespace

RowEncoder::RowEncoder(const TableLayout& layout, const PostgresOptions& options)
    : layout_(layout),
      options_(options),
      has_fields_(layout.has(ColumnRole::field)),
      keeps_whole_values_(layout.has(ColumnRole::value)),
      unfilled_(columns_to_be_filled(layout, *options.shape)) {}

Result<void> RowEncoder::append_row(std::string& line, const Record& record) {
  COTERIE_CHECK(find_fields(record));
  for (size_t i = 0; i < fields_.size(); ++i) unfilled_.note(i, !fields_[i].empty());
  const size_t before = line.size();
  const std::vector<TableColumn>& columns = layout_.columns();
  for (size_t i = 0; i < columns.size(); ++i) {
    if (i > 0) line += '\t';
    if (Result<void> appended = append_cell(line, i, record); !appended) {
      line.resize(before);
      return appended;
    }
  }
  for (size_t i = 0; i < columns.size(); ++i) {
    if (columns[i].default_value.empty()) continue;
    line += layout_.role(i) == ColumnRole::field && fields_[i].empty() ? "\tt" : "\tf";
  }
  return {};
}

Result<void> RowEncoder::append_key(std::string& line, std::string_view key) {
  std::string cell;
  COTERIE_CHECK(append_key_cell(cell, key));
  const std::vector<TableColumn>& columns = layout_.columns();
  for (size_t i = 0; i < columns.size(); ++i)
    line.append(i > 0 ? "\t" : "").append(i == layout_.key() ? cell : copy_null);
  for (const TableColumn& column : columns) line += column.default_value.empty() ? "" : "\tf";
  return {};
}

Result<void> RowEncoder::find_fields(const Record& record) {
  fields_.assign(layout_.columns().size(), {});
  if (!has_fields_) return {};
  // A string that is not UTF-8 looks like an object.
  const auto members = record.type == "string" ? std::nullopt : members_of(record.value);
  if (!members) {
    const std::optional<size_t> value = layout_.column_named("value");
    if (value) fields_[*value] = record.value;
    if (value || keeps_whole_values_) return {};
    return fail(Fault::invalid,
                "the value has no named fields, and the table has no column 'value'");
  }
  match_fields(*members);
  if (!options_.shape->is_stream_entry) return {};
  if (const auto fields = members_of(member_named(*members, "fields"))) match_fields(*fields);
  return {};
}

void RowEncoder::match_fields(std::span<const JsonMember> members) {
  const std::vector<TableColumn>& columns = layout_.columns();
  for (size_t i = 0; i < members.size(); ++i) {
    const JsonMember& member = members[i];
    if (i < columns.size() && member.name == columns[i].name) {  // as in a table that the pipe made
      fields_[i] = member.value;
    } else if (const std::optional<size_t> column = layout_.column_named(member.name)) {
      if (fields_[*column].empty() || member.name == columns[*column].name)
        fields_[*column] = member.value;
    }
  }
}

Result<void> RowEncoder::append_cell(std::string& line, size_t column, const Record& record) {
  const TableColumn& target = layout_.columns()[column];
  switch (layout_.role(column)) {
    case ColumnRole::key:
      return append_key_cell(line, record.key);
    case ColumnRole::field:
      if (fields_[column].empty() || fields_[column] == "null") break;
      // An empty cell is text only where the table takes text.
      if (options_.shape->is_csv && fields_[column] == R"("")" &&
          target.family != ColumnFamily::text)
        break;
      return append_json_cell(line, target, fields_[column], record);
    case ColumnRole::value:
      if (target.family != ColumnFamily::json)
        return append_json_cell(line, target, record.value, record);
      append_whole_json(line, target, record.value, record, *options_.shape);
      return {};
    case ColumnRole::type:
      if (record.type.empty()) break;
      return append_text_cell(line, target, record.type);
    case ColumnRole::revision:
      if (!record.revision) break;
      line += fmt::format_int(*record.revision).c_str();
      return {};
    case ColumnRole::expires:
      if (!record.expires) break;
      line += target.family == ColumnFamily::integer ? std::to_string(*record.expires)
                                                     : timestamp_of_unix_ms(*record.expires);
      return {};
  }
  line += copy_null;
  return {};
}

Result<void> RowEncoder::append_key_cell(std::string& line, std::string_view key) {
  if (key.size() > postgres_key_bytes_max) {
    return fail(Fault::invalid,
                fmt::format("the key has {} bytes, and PostgreSQL's index has room for {}",
                            key.size(), postgres_key_bytes_max));
  }
  return append_text_cell(line, layout_.columns()[layout_.key().value_or(0)], key);
}

Result<void> RowEncoder::append_json_cell(std::string& line, const TableColumn& column,
                                          std::string_view json, const Record& record) {
  const bool is_string = json.starts_with('"');
  const bool holds_text =
      record.type == "hash" || record.type == "string" || options_.shape->is_stream_entry;
  if (column.family == ColumnFamily::json &&
      !(is_string && (holds_text || options_.shape->is_csv))) {
    append_whole_json(line, column, json, record, *options_.shape);
    return {};
  }
  if (is_string && json.find('\\') == json.npos)
    return append_text_cell(line, column, json.substr(1, json.size() - 2));
  // In a document, {"base64": ...} is the user's own object.
  if (is_string || holds_text || column.family == ColumnFamily::bytes) {
    if (const auto bytes = bytes_of(json)) return append_text_cell(line, column, *bytes);
    if (is_string) return refuse_cell(column, "has half of a UTF-16 surrogate pair");
  }
  if (column.family == ColumnFamily::array) {
    if (const auto elements = elements_of(json))
      return append_text_cell(line, column, sql_array_of(*elements));
  }
  return append_text_cell(line, column, json);
}

Result<void> RowEncoder::append_text_cell(std::string& line, const TableColumn& column,
                                          std::string_view text) {
  if (column.family == ColumnFamily::bytes) {
    line.append("\\\\x").append(in_hex(text));
    return {};
  }
  if (!is_sql_text(text))
    return refuse_cell(column, "has a NUL byte or is not UTF-8, so only bytea could hold it");
  if (column.family == ColumnFamily::date && options_.dates == DateOrder::unknown &&
      begins_with_day_or_month(text)) {
    return refuse_cell(column, fmt::format("is {}: say with --dates whether the day or the month "
                                           "comes first",
                                           readable(text, 40)));
  }
  COTERIE_CHECK(check_fit(column, text));
  append_copy_text(line,
                   column.family == ColumnFamily::integer ? without_zero_fraction(text) : text);
  return {};
}

Result<void> RowEncoder::check_fit(const TableColumn& column, std::string_view text) {
  const bool is_key = layout_.key() == static_cast<size_t>(&column - layout_.columns().data());
  const CellFit fit = fit_of_cell(column, is_key, text);
  const bool is_refused = fit.is_loss && options_.refuses_loss;
  if (fit.effect.empty() || (!is_refused && !told_effects_.emplace(&column, fit.effect).second))
    return {};
  const std::string what =
      fmt::format("column '{}' has the type {}, which {} '{}'", readable(column.name),
                  column.base_type, fit.effect, readable(text, 40));
  if (is_refused)
    return fail(Fault::invalid, what + ": change the type with ALTER TABLE, or see --cast");
  if (options_.note) options_.note(what);
  return {};
}

}  // namespace coterie::pipe
