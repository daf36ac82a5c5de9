// See pipe_table_flags.h.
#include "cli/transfer/pipe_table_flags.h"

#include <algorithm>
#include <cctype>

#include <fmt/format.h>

#include "cli/transfer/pipe_flags.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/utf8.h"
#include "coterie/data/pipe/files_in/csv_row.h"
#include "coterie/data/pipe/files_in/file_source.h"
#include "coterie/data/pipe/postgres/postgres_sink.h"

namespace coterie::cli {

namespace {

// 0: none is given, or none that can be.
char separator_of_flag(const std::string& text) {
  if (text == "tab" || text == "\\t") return '\t';
  const bool is_one = text.size() == 1 && static_cast<signed char>(text[0]) > 0;
  return is_one && text.find_first_of("\"\r\n") == text.npos ? text[0] : '\0';
}

// None: none is given, or none that can be.
std::optional<char> quote_of_flag(const std::string& text) {
  if (text == "none") return '\0';
  if (text.size() != 1 || std::ispunct(static_cast<unsigned char>(text[0])) == 0 ||
      text.find_first_of(",;|\\") == 0)
    return {};
  return text[0];
}

std::optional<pipe::CsvEscapes> escapes_of_flag(const std::string& text) {
  if (text.empty()) return {};
  if (text == "none") return pipe::CsvEscapes::none;
  return text == "quotes" ? pipe::CsvEscapes::quotes : pipe::CsvEscapes::backslash;
}

pipe::DateOrder date_order_of_flag(const std::string& text) {
  if (text.empty()) return pipe::DateOrder::unknown;
  return text == "dmy" ? pipe::DateOrder::day_first : pipe::DateOrder::month_first;
}

// The flag is written like a line of CSV. Empty: it is not given, or malformed.
std::vector<std::string> names_of_header_flag(const std::string& text) {
  pipe::CsvRow row;
  pipe::split_csv_row(text, true, {}, row);
  std::vector<std::string> names;
  if (row.state != pipe::CsvRow::State::complete || row.width == 0 || !is_utf8(text)) return names;
  std::string scratch;
  names.reserve(row.cells.size());
  for (const pipe::CsvCell& cell : row.cells)
    names.emplace_back(cell.unquoted(cell.trimmed(), {}, scratch));
  return names;
}

// Otherwise every row would be set aside for a mistake in the command.
Result<void> check_key_is_column(const std::string& key, const pipe::RowShape& shape) {
  std::vector<std::string> names(shape.columns.size());
  std::ranges::transform(shape.columns, names.begin(), &pipe::Column::name);
  const auto has = [&](const std::string& name) { return std::ranges::count(names, name) > 0; };
  if (key.empty() || names.empty() || has(key) || (!shape.is_csv && has("fields"))) return {};
  return fail(Fault::invalid, fmt::format("--key-field: the file has no column '{}'{}",
                                          readable(key), readable(did_you_mean(key, names))));
}

}  // namespace

void PipeTableFlags::add_file_flags(Flags& flags) {
  flags.choice(
      "--from-format", {"csv", "part", "jsonl"}, format,
      "of the files; a part is a pipe's own CSV. This and the form of CSV are detected by default");
  flags.text(
      "--encoding", "NAME", encoding,
      "of files that are not UTF-8 and have no byte order mark, such as windows-1252 or shift_jis");
  flags.text("--separator", "CHARACTER", separator, "between the cells of CSV files, or tab");
  flags.text("--quote", "CHARACTER", quote, "around the cells of CSV files, or none");
  flags.choice(
      "--escape", {"none", "quotes", "backslash"}, escape,
      "what a backslash escapes: nothing, quotes, or also tabs and line ends, as in dumps");
  flags.repeated("--null", "TEXT", nulls,
                 "how CSV files write null, such as NA; by default as an empty cell");
  flags.choice("--decimal", {"point", "comma"}, decimal, "the decimal mark in CSV files");
  flags.choice("--dates", {"dmy", "mdy"}, dates,
               "whether 01/02/2024 begins with the day or the month");
  flags.number("--header-line", "N", header_line, "the line with the names of the columns");
  flags.number("--data-line", "N", data_line, "the first line with data");
  flags.text("--header", "A,B", header, "the names of the columns, for CSV files without a header");
  flags.repeated("--text", "COLUMN", text_columns,
                 "keep its cells as they are written; '*' for all");
  flags.on("--short-rows", short_rows,
           "take rows with too few cells, instead of setting them aside");
}

void PipeTableFlags::add_postgres_flags(Flags& flags) {
  flags.text("--schema", "SCHEMA", schema,
             "of the table; by default it is found on the search path");
  flags.on("--ignore-extra-columns", ignore_extra_columns,
           "leave out a file's columns that the table lacks");
  flags.on("--cast", cast,
           "take a record even if a column turns 007 into 7 or drops a time of day, or a "
           "document rounds a number");
}

Result<void> PipeTableFlags::check(const Flags& flags, bool reads_files,
                                   bool writes_postgres) const {
  const auto mistake = [](std::string what) { return fail(Fault::invalid, std::move(what)); };
  for (const char* flag : {"--from-format", "--encoding", "--separator", "--decimal",
                           "--header-line", "--data-line", "--header", "--text", "--short-rows",
                           "--quote", "--escape", "--null", "--ignore-extra-columns"}) {
    if (flags.given(flag) && !reads_files)
      return mistake(fmt::format("{} needs files as the source", flag));
  }
  for (const char* flag : {"--schema", "--ignore-extra-columns"}) {
    if (flags.given(flag) && !writes_postgres)
      return mistake(fmt::format("{} needs --to postgresql://...", flag));
  }
  if (!dates.empty() && !reads_files && !writes_postgres)
    return mistake("--dates needs files as the source, or --to postgresql://...");
  if (flags.given("--separator") && separator_of_flag(separator) == 0)
    return mistake(
        "--separator takes tab, or one ASCII character other than a quote or a line end");
  if (flags.given("--quote") && (!quote_of_flag(quote) || quote == separator))
    return mistake("--quote takes none, or one punctuation mark that is no separator or backslash");
  if (escape == "backslash" && separator == "\\")
    return mistake("--escape backslash needs another --separator");
  if (flags.given("--header") && names_of_header_flag(header).empty())
    return mistake("--header takes names with commas between them, such as id,name,price");
  if (flags.given("--header") && header_line > 0)
    return mistake("--header replaces --header-line: to skip lines, use --data-line");
  if (data_line > 0 && data_line <= header_line)
    return mistake("--data-line must follow --header-line");
  return {};
}

Result<std::unique_ptr<pipe::Sink>> postgres_sink_for(const PipeSetting& setting,
                                                      const pipe::SinkOptions& options) {
  const PipeFlags& given = setting.given;
  const PipeTableFlags& own = given.tables;
  own.shape->is_stream_entry = given.from == PipeFlags::From::stream && given.command.empty();
  return pipe::make_postgres_sink(options, {.url = given.destination,
                                            .table = given.table,
                                            .schema = own.schema,
                                            .shape = own.shape,
                                            .ignores_extra_columns = own.ignore_extra_columns,
                                            .refuses_loss = !own.cast,
                                            .dates = date_order_of_flag(own.dates),
                                            .note = setting.say});
}

Result<std::unique_ptr<pipe::Source>> file_source_for(const PipeSetting& setting,
                                                      pipe::Sink& sink) {
  const PipeFlags& given = setting.given;
  const PipeTableFlags& own = given.tables;
  pipe::FileOptions options{.paths = given.file_patterns,
                            .encoding = own.encoding,
                            .csv = {.separator = separator_of_flag(own.separator),
                                    .dates = date_order_of_flag(own.dates),
                                    .header_line = own.header_line,
                                    .data_line = own.data_line,
                                    .names = names_of_header_flag(own.header),
                                    .text_columns = own.text_columns,
                                    .pads_short_rows = own.short_rows,
                                    .quote = quote_of_flag(own.quote),
                                    .escapes = escapes_of_flag(own.escape),
                                    .nulls = own.nulls,
                                    .keeps_formulas = given.keep_formulas},
                            .stop = setting.source_stop,
                            .say = setting.say};
  if (given.command.empty()) {
    COTERIE_TRY(declared, sink.declared_kinds());
    options.csv.declared = std::move(declared);
    options.csv.key_column = given.key;
  }
  if (!own.decimal.empty()) options.csv.decimal_mark = own.decimal == "point" ? '.' : ',';
  if (!own.format.empty())
    options.format = own.format == "csv"    ? pipe::FileFormat::csv
                     : own.format == "part" ? pipe::FileFormat::part
                                            : pipe::FileFormat::json_lines;
  COTERIE_TRY(opened, pipe::open_file_source(options));
  for (const std::string& note : opened.notes) setting.say(note);
  for (const auto& [flag, is_given] :
       {std::pair("--separator", !own.separator.empty()), std::pair("--quote", !own.quote.empty()),
        std::pair("--escape", !own.escape.empty()), std::pair("--null", !own.nulls.empty()),
        std::pair("--decimal", !own.decimal.empty()),
        std::pair("--dates", !own.dates.empty() && given.to != PipeFlags::To::postgres),
        std::pair("--header-line", own.header_line > 0),
        std::pair("--data-line", own.data_line > 0), std::pair("--header", !own.header.empty()),
        std::pair("--text", !own.text_columns.empty()),
        std::pair("--short-rows", own.short_rows)}) {
    if (is_given && !opened.shape.is_csv)
      setting.say(fmt::format("{} has no effect on JSON lines", flag));
  }
  // A program may write any fields.
  if (given.command.empty()) {
    COTERIE_CHECK(check_key_is_column(given.key, opened.shape));
    *own.shape = std::move(opened.shape);
  }
  return std::move(opened.source);
}

}  // namespace coterie::cli
