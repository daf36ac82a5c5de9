// See splits.h.
#include "coterie/data/mapreduce/splits.h"

#include <algorithm>
#include <filesystem>
#include <set>

#include <fmt/format.h>
#include <glob.h>

#include "coterie/base/digest.h"
#include "coterie/base/text/readable.h"

namespace coterie::map_reduce {

namespace {

namespace fs = std::filesystem;

// A loop of symbolic links ends with the system's error about them.
Result<void> add_files_below(const fs::path& path, std::vector<std::string>& files) {
  std::error_code error;
  const fs::file_status status = fs::status(path, error);
  if (error) return file_error("read", path.native(), error.value());
  if (fs::is_regular_file(status)) {
    const fs::path folder = fs::canonical(fs::absolute(path, error).parent_path(), error);
    if (error) return file_error("read", path.native(), error.value());
    files.push_back(folder / path.filename());
    return {};
  }
  if (!fs::is_directory(status)) {
    return fail(Fault::invalid, fmt::format("{} is a pipe or a device, which cannot be read twice: "
                                            "save its data in a file",
                                            readable(path.native(), 1'000)));
  }
  std::vector<std::string> names;
  for (fs::directory_iterator at(path, error), end; !error && at != end; at.increment(error))
    names.push_back(at->path().filename());
  if (error) return file_error("read", path.native(), error.value());
  std::sort(names.begin(), names.end());
  for (const std::string& name : names) {
    if (name.front() != '.' && name.front() != '_')
      COTERIE_CHECK(add_files_below(path / name, files));
  }
  return {};
}

Result<std::vector<std::string>> paths_matching(const std::string& pattern) {
  if (file_exists(pattern)) return std::vector<std::string>{pattern};
  // A folder that cannot be read must not just be left out.
  const auto is_fatal = [](const char* /*path*/, int number) -> int {
    return number != ENOENT && number != ENOTDIR ? 1 : 0;
  };
  glob_t found = {};
  const int result =
      ::glob(pattern.c_str(), GLOB_NOSORT | GLOB_BRACE | GLOB_TILDE, is_fatal, &found);
  std::vector<std::string> paths(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  ::globfree(&found);
  if (result != 0 && result != GLOB_NOMATCH)
    return fail(Fault::io, "cannot read all folders of " + readable(pattern, 1'000));
  std::sort(paths.begin(), paths.end());
  return paths;
}

int64_t modified_ns_of(const struct stat& status) {
  return status.st_mtim.tv_sec * 1'000'000'000 + status.st_mtim.tv_nsec;
}

Result<uint64_t> sample_of(const File& file, uint64_t file_bytes) {
  char bytes[4096];
  const size_t size = std::min<uint64_t>(sizeof bytes, file_bytes);
  Digest digest;
  for (const uint64_t offset : {uint64_t{0}, file_bytes - size}) {
    COTERIE_TRY(count, file.read_at(offset, bytes, size));
    digest.add({bytes, count});
  }
  return digest.value();
}

std::unexpected<Error> not_text(const File& file, const Error& cause) {
  return fail(Fault::invalid, fmt::format("cannot read {}: {}. --raw passes its bytes unchanged",
                                          readable(file.path(), 1'000), cause.message));
}

Result<void> detect_form(const File& file, std::string_view encoding, Split& whole) {
  char magic[3] = {};
  COTERIE_CHECK(file.read_at(0, magic, sizeof magic));
  whole.is_gzip = std::string_view(magic, sizeof magic) == gzip_signature;
  InputBytes bytes(file, 0, whole.file_bytes, whole.is_gzip);
  COTERIE_TRY(head, bytes.next());
  const Result<TextForm> form = form_of_text(head, encoding);
  if (!form) return not_text(file, form.error());
  whole.form = *form;
  if (*form == TextForm::decoded) whole.encoding = encoding;
  return {};
}

}  // namespace

Result<std::vector<std::string>> find_input_files(const std::vector<std::string>& inputs) {
  std::vector<std::string> files;
  for (const std::string& input : inputs) {
    const size_t before = files.size();
    COTERIE_TRY(paths, paths_matching(input));
    for (const std::string& path : paths) COTERIE_CHECK(add_files_below(path, files));
    if (files.size() == before)
      return fail(Fault::not_found, fmt::format("no file matches '{}'", readable(input, 1'000)));
  }
  std::set<std::string> seen;
  std::erase_if(files, [&seen](const std::string& path) { return !seen.insert(path).second; });
  return files;
}

Result<void> split_file(const std::string& path, uint64_t split_bytes, bool raw,
                        std::vector<Split>& splits, std::string_view encoding) {
  COTERIE_TRY(file, File::open(path));
  COTERIE_TRY(status, file.status());
  const auto size = static_cast<uint64_t>(status.st_size);
  COTERIE_TRY(sample, sample_of(file, size));
  Split split{.path = path,
              .form = TextForm::raw,
              .file_bytes = size,
              .modified_ns = modified_ns_of(status),
              .sample = sample};
  if (!raw) COTERIE_CHECK(detect_form(file, encoding, split));
  const bool divisible = raw || (!split.is_gzip && split.form == TextForm::plain);
  for (; split.begin < size; split.begin = split.end) {
    if (splits.size() == maps_max) {
      return fail(Fault::invalid, fmt::format("a job can have at most {} map tasks: raise "
                                              "--split-size, or join small files",
                                              maps_max));
    }
    // A small rest is not worth a task of its own.
    const bool is_last = !divisible || size - split.begin <= split_bytes + split_bytes / 10;
    split.end = is_last ? size : split.begin + split_bytes;
    splits.push_back(split);
  }
  return {};
}

SplitReader::SplitReader(File file, const Split& split, uint64_t line_bytes_max)
    : file_(std::move(file)), split_(split), line_bytes_max_(line_bytes_max), filter_(split) {}

Result<std::unique_ptr<SplitReader>> SplitReader::open(const std::string& path, const Split& split,
                                                       uint64_t line_bytes_max) {
  COTERIE_TRY(file, File::open(path));
  std::unique_ptr<SplitReader> reader(new SplitReader(std::move(file), split, line_bytes_max));
  COTERIE_CHECK(reader->check_unchanged());
  COTERIE_TRY(begin, reader->line_start_from(split.begin));
  COTERIE_TRY(end, reader->line_start_from(split.end));
  reader->bytes_.emplace(reader->file_, begin, end, split.is_gzip);
  return reader;
}

Result<void> SplitReader::check_unchanged() const {
  COTERIE_TRY(status, file_.status());
  COTERIE_TRY(sample, sample_of(file_, split_.file_bytes));
  const bool has_grown = static_cast<uint64_t>(status.st_size) > split_.file_bytes;
  // Some network file systems show other machines only whole seconds.
  const bool same_time = status.st_mtim.tv_sec == split_.modified_ns / 1'000'000'000;
  if (sample == split_.sample && (has_grown || same_time)) return {};
  return fail(Fault::invalid, readable(file_.path(), 1'000) +
                                  " has changed while the job was running: run the job again");
}

Result<uint64_t> SplitReader::line_start_from(uint64_t offset) const {
  if (offset == 0 || offset >= split_.file_bytes) return offset;
  InputBytes bytes(file_, offset - 1, split_.file_bytes, false);
  // One byte more than a line may have, for its CR.
  for (uint64_t at = offset; at - offset <= line_bytes_max_ + 1;) {
    COTERIE_TRY(piece, bytes.next());
    if (piece.empty()) return split_.file_bytes;
    if (const size_t end = piece.find('\n'); end != piece.npos) return at + end;
    at += piece.size();
  }
  return line_too_long(readable(file_.path(), 1'000), line_bytes_max_);
}

Result<void> SplitReader::count_lines(std::string_view text) {
  while (true) {
    const size_t end = text.find('\n');
    line_bytes_ += std::min(end, text.size());
    if (line_bytes_ > line_bytes_max_)
      return line_too_long(readable(file_.path(), 1'000), line_bytes_max_);
    if (end == text.npos) return {};
    text.remove_prefix(end + 1);
    line_bytes_ = 0;
    ++lines_;
  }
}

Result<std::string_view> SplitReader::next() {
  while (!has_ended_) {
    COTERIE_TRY(piece, bytes_->next());
    has_ended_ = piece.empty();
    if (has_ended_) COTERIE_CHECK(check_unchanged());
    const Result<std::string_view> text = filter_.convert(piece);
    if (!text) return not_text(file_, text.error());
    COTERIE_CHECK(count_lines(*text));
    if (!text->empty()) return *text;
  }
  return std::string_view();
}

}  // namespace coterie::map_reduce
