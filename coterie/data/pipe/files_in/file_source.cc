// See file_source.h.
#include "coterie/data/pipe/files_in/file_source.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <unordered_map>

#include <fmt/format.h>

#include "coterie/base/crc32c.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/data/pipe/files_in/earlier_rules.h"
#include "coterie/data/pipe/files_in/input_file.h"
#include "coterie/data/pipe/files_in/row_reader.h"
#include "coterie/data/pipe/json_parts.h"

namespace coterie::pipe {

namespace {

// Thousands of files may have the same oddity, which must not hide a note of another kind.
class FileNotes {
 public:
  void add(const InputFile& file, const std::string& text) {
    std::string kind = text.substr(0, text.find('\''));
    std::erase_if(kind, [](char byte) { return byte >= '0' && byte <= '9'; });
    const size_t count = ++counts_[kind];
    if (count > alike_max) return;
    lines_.push_back(
        fmt::format("{}: {}{}", file.name, text,
                    count == alike_max ? "; further notes like this are left out" : ""));
  }
  const std::vector<std::string>& lines() const { return lines_; }

 private:
  static constexpr size_t alike_max = 10;
  std::map<std::string, size_t> counts_;
  std::vector<std::string> lines_;
};

std::unexpected<Error> error_in_file(const InputFile& file, const Error& error) {
  return fail(error.fault, file.name + ": " + error.message);
}

bool has_mostly_objects(std::string_view text) {
  size_t lines = 0, objects = 0;
  while (!text.empty() && lines < 20) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    if (!line.empty()) ++lines;
    if (members_of(line)) ++objects;
  }
  return objects > 0 && 2 * objects >= lines;
}

// By its name, unless the header shows that a spreadsheet has saved it since.
Result<bool> is_part_of_pipe(std::string_view name, TextFile& file) {
  name.remove_prefix(name.rfind('/') + 1);
  if (!name.starts_with("part-") || name.find_first_not_of("0123456789", 5) != 15 ||
      name.substr(15) != ".csv")
    return false;
  file.rewind_keeping_returns();
  COTERIE_CHECK(file.fill(4096));
  const size_t end = file.window().find_first_of("\n\r\t;");
  return end == std::string_view::npos || file.window()[end] == '\n';
}

// By the name's extension, or else by the first lines. FileFormat::unknown: the file is empty.
Result<FileFormat> format_of_file(const std::string& path, const FileOptions& options) {
  COTERIE_TRY(file, TextFile::open(path, options.encoding, options.stop));
  file->rewind_as_utf8();
  COTERIE_CHECK(file->fill(4096));
  std::string_view text = file->window();
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n"), text.size()));
  if (text.empty() && file->window_reaches_end()) return FileFormat::unknown;
  if (options.format != FileFormat::unknown) return options.format;
  std::string name = in_lower_case(path);
  if (name.ends_with(".gz")) name.resize(name.size() - 3);
  if (name.ends_with(".jsonl") || name.ends_with(".ndjson") || name.ends_with(".json"))
    return FileFormat::json_lines;
  for (const std::string_view opening : {"{\"", "{ \"", "{\n", "[{", "[\n"}) {
    if (text.starts_with(opening)) return FileFormat::json_lines;
  }
  // A comment or a line of a log may precede the objects. In CSV, they would be quoted.
  const bool is_named_csv = name.ends_with(".csv") || name.ends_with(".tsv");
  if (!is_named_csv && has_mostly_objects(text)) return FileFormat::json_lines;
  COTERIE_TRY(is_part, is_part_of_pipe(name, *file));
  return is_part ? FileFormat::part : FileFormat::csv;
}

// What the first pass has left of a file. The file is closed, since there may be thousands.
struct SurveyedFile {
  InputFile input;
  FileFormat format = FileFormat::unknown;
  std::unique_ptr<RowReader> reader = {};
  std::string version = {};
  uint64_t bytes = 0;
  uint32_t checksum_before = 0;  // of the files before it
  uint32_t checksum_after = 0;   // and of this one too
};

Result<std::unique_ptr<TextFile>> open_text_of(const SurveyedFile& file,
                                               const FileOptions& options) {
  COTERIE_TRY(text, TextFile::open(file.input.path, options.encoding, options.stop));
  // JSON is UTF-8 by its standard, so a line in another encoding is a damaged record.
  if (file.format == FileFormat::json_lines) text->rewind_as_utf8();
  if (file.format == FileFormat::part) text->rewind_keeping_returns();
  return text;
}

CsvOptions options_for_file(CsvOptions options, FileFormat format) {
  if (format != FileFormat::part) return options;
  options.is_part = true;
  if (options.separator == 0) options.separator = ',';
  options.quote = options.quote.value_or('"');
  options.escapes = options.escapes.value_or(CsvEscapes::none);
  if (options.names.empty() && options.header_line == 0) options.header_line = 1;
  if (options.data_line == 0) options.data_line = options.header_line + 1;
  options.nulls.emplace_back();
  return options;
}

uint32_t checksum_so_far(const SurveyedFile& file, const TextFile& text) {
  return crc32c(fmt::format("{} {}", text.offset(), text.checksum()), file.checksum_before);
}

Result<void> survey_file(SurveyedFile& file, const FileOptions& options, CsvColumns& columns,
                         FileNotes& notes) {
  COTERIE_TRY(text, open_text_of(file, options));
  file.reader =
      file.format != FileFormat::json_lines
          ? make_csv_reader(options_for_file(options.csv, file.format), columns, file.input.name)
          : make_json_lines_reader();
  std::vector<std::string> found;
  COTERIE_CHECK(file.reader->survey(*text, found));
  if (file.input.may_be_cut_off)
    found.emplace_back("the last line has no line end, so check that it is complete");
  for (const std::string& note : found) notes.add(file.input, note);
  file.version = text->version();
  file.bytes = text->file_bytes();
  file.checksum_after = checksum_so_far(file, *text);
  return {};
}

Result<void> decide_csv_columns(CsvColumns& columns, std::span<const SurveyedFile> files,
                                CsvOptions options, std::vector<std::string>& notes) {
  std::vector<std::string> names(columns.all().size());
  std::ranges::transform(columns.all(), names.begin(), &CsvColumn::name);
  for (const std::string& name : options.text_columns) {
    if (name == "*" || names.empty() || std::ranges::count(names, name) > 0) continue;
    return fail(Fault::invalid, fmt::format("--text: no file has a column '{}'{}", readable(name),
                                            readable(did_you_mean(name, names))));
  }
  std::set<std::string> strings;  // in JSON lines, which make their column text in CSV files too
  for (const SurveyedFile& file : files) {
    if (file.format != FileFormat::json_lines) continue;
    for (const Column& column : file.reader->columns()) {
      if (column.kind == ColumnKind::text) strings.insert(column.name);
    }
  }
  options.declared = [&strings, by_sink = options.declared](const std::string& name) {
    const ColumnKind kind = by_sink ? by_sink(name) : ColumnKind::empty;
    return kind == ColumnKind::empty && strings.contains(name) ? ColumnKind::text : kind;
  };
  return columns.decide(options, notes);
}

RowShape shape_of_files(std::span<const SurveyedFile> files) {
  RowShape shape{.is_csv =
                     std::ranges::count(files, FileFormat::json_lines, &SurveyedFile::format) == 0};
  std::unordered_map<std::string, size_t> indexes;
  for (const SurveyedFile& file : files) {
    const std::vector<Column> columns = file.reader->columns();
    for (const Column& column : columns) {
      const auto [entry, is_new] = indexes.try_emplace(column.name, shape.columns.size());
      if (is_new) shape.columns.push_back(column);
      ColumnKind& kind = shape.columns[entry->second].kind;
      kind = kind_for_both(kind, column.kind);
    }
    if (columns.empty() || (!shape.is_csv && shape.columns.size() > json_columns_max))
      return {.is_csv = shape.is_csv};
  }
  return shape;
}

class FileSource final : public Source {
 public:
  FileSource(FileOptions options, std::unique_ptr<CsvColumns> columns,
             std::vector<SurveyedFile> files)
      : options_(std::move(options)), columns_(std::move(columns)), files_(std::move(files)) {}

  Result<void> seek(const std::string& position) override {
    const size_t end =
        std::ranges::count(position, ':') > 3 ? position.rfind(':') : position.size();
    if (Result<void> found = move_to(position.substr(0, end)); !found)
      return error_in_file(files_[index_].input, found.error());
    rules_ = position.substr(end);
    return position.empty() ? Result<void>() : compare_rules();
  }

  Result<Batch> read(Duration /*wait*/) override {
    Batch batch;
    for (size_t rows = 0, bytes = 0; rows < batch_records_max && bytes < batch_bytes_max; ++rows) {
      FileRow row;
      const Result<bool> found = next_row(row);
      if (!found) return error_in_file(files_[index_].input, found.error());
      if (!*found) {
        batch.caught_up = batch.is_last = true;
        break;
      }
      std::string origin = origin_prefix_ + fmt::format_int(row.line).c_str();
      bytes += row.value.size() + origin.size();
      if (row.problem.empty()) {
        batch.records.push_back({.value = std::move(row.value), .origin = std::move(origin)});
      } else {
        batch.rejected.push_back(make_rejected(origin, row.problem, row.value));
      }
    }
    if (!batch.records.empty() && !columns_->all().empty())
      rules_ = ':' + letters_of_rules(*columns_);
    batch.position = position_here() + rules_;
    batch.lag.bytes = text_->bytes_unread() + text_->window().size();
    for (size_t i = index_ + 1; i < files_.size(); ++i) *batch.lag.bytes += files_[i].bytes;
    return batch;
  }

 private:
  static constexpr std::string_view position_prefix = "file:";

  Result<void> open_file(size_t index) {
    index_ = index;
    const SurveyedFile& file = files_[index];
    COTERIE_TRY(text, open_text_of(file, options_));
    if (text->version() != file.version) return std::unexpected(file_changed_while_read());
    text_ = std::move(text);
    origin_prefix_ = file.input.name + ':';
    return {};
  }

  Result<bool> next_row(FileRow& row) {
    while (true) {
      COTERIE_TRY(found, files_[index_].reader->next(*text_, row));
      if (found || index_ + 1 == files_.size()) return found;
      COTERIE_CHECK(open_file(index_ + 1));
    }
  }

  std::string position_here() const {
    return fmt::format("{}{}:{}:{:08x}", position_prefix, index_, text_->offset(),
                       checksum_so_far(files_[index_], *text_));
  }

  Result<void> move_to(const std::string& position) {
    if (position.empty()) return open_file(0);
    size_t index = 0;
    uint64_t offset = 0;
    const char* const end = position.data() + position.size();
    const char* const colon =
        std::from_chars(position.data() + std::min(position_prefix.size(), position.size()), end,
                        index)
            .ptr;
    if (colon != end) std::from_chars(colon + 1, end, offset);
    COTERIE_CHECK(open_file(std::min(index, files_.size() - 1)));
    char last = '\n';
    while (text_->offset() < offset) {
      COTERIE_CHECK(text_->fill(1));
      const std::string_view part = text_->window().substr(0, offset - text_->offset());
      if (part.empty()) break;
      last = part.back();
      text_->consume(part.size());
    }
    COTERIE_CHECK(text_->fill(1));
    // A last line without a line end was taken as a whole row, so it must not have grown.
    const bool between_rows = last == '\n' || text_->window().empty() || text_->window()[0] == '\n';
    if (position_here() == position && between_rows) return {};
    return fail(
        Fault::invalid,
        fmt::format("this is not the text that the pipe has read so far{}. To load other data, "
                    "choose another --name, or begin again with --restart",
                    index > 0 ? ", or a file before it has changed" : ""));
  }

  Result<void> compare_rules() {
    std::set<std::string> notes;
    if (!rules_.empty())
      COTERIE_CHECK(compare_with_stored_rules(*columns_, rules_.substr(1), notes));
    for (size_t i = 0; rules_.empty() && i <= index_; ++i) {
      if (files_[i].format != FileFormat::csv) continue;
      COTERIE_TRY(text, open_text_of(files_[i], options_));
      CsvColumns of_file;
      CsvOptions csv = options_.csv;
      csv.data_line = std::max<uint64_t>(csv.data_line, 1);  // the first row is known to be data
      std::vector<std::string> unsaid;
      const Result<void> surveyed =
          make_csv_reader(csv, of_file, "", i < index_ ? UINT64_MAX : text_->offset())
              ->survey(*text, unsaid);
      // If none of these rows is valid, there is nothing to compare.
      if (surveyed) compare_with_rules_of_file(*columns_, of_file, csv, notes);
      if (!surveyed && surveyed.error().fault != Fault::invalid) return surveyed;
    }
    if (options_.say) std::ranges::for_each(notes, options_.say);
    return {};
  }

  FileOptions options_;
  std::unique_ptr<CsvColumns> columns_;  // the readers refer to them
  std::string rules_;                    // of the latest records, as the end of a position
  std::vector<SurveyedFile> files_;      // not empty
  size_t index_ = 0;
  std::unique_ptr<TextFile> text_;
  std::string origin_prefix_;
};

}  // namespace

Result<OpenedFiles> open_file_source(const FileOptions& options) {
  COTERIE_TRY(inputs, find_input_files(options.paths, options.stop));
  auto columns = std::make_unique<CsvColumns>();
  std::vector<SurveyedFile> files;
  FileNotes notes;
  for (InputFile& input : inputs) {
    const Result<FileFormat> format = format_of_file(input.path, options);
    if (!format) return error_in_file(input, format.error());
    if (*format == FileFormat::unknown) {
      notes.add(input, "the file is empty");
      continue;
    }
    const uint32_t checksum = files.empty() ? 0 : files.back().checksum_after;
    files.push_back({.input = std::move(input), .format = *format, .checksum_before = checksum});
    if (const Result<void> surveyed = survey_file(files.back(), options, *columns, notes);
        !surveyed)
      return error_in_file(files.back().input, surveyed.error());
  }
  if (files.empty())
    return fail(Fault::invalid, inputs.size() == 1 ? notes.lines()[0] : "all files are empty");
  OpenedFiles opened;
  opened.notes = notes.lines();
  COTERIE_CHECK(decide_csv_columns(*columns, files, options.csv, opened.notes));
  opened.shape = shape_of_files(files);
  opened.source = std::make_unique<FileSource>(options, std::move(columns), std::move(files));
  return opened;
}

}  // namespace coterie::pipe
