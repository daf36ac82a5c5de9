// See source_files.h.
#include "coterie/operate/import/source_files.h"

#include <filesystem>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/operate/import/aof_manifest.h"
#include "coterie/operate/import/aof_reader.h"
#include "coterie/operate/import/compressed_file.h"

namespace coterie::importer {

namespace {

namespace fs = std::filesystem;
using Paths = std::vector<std::string>;

Result<SourceFile> open_source_file(const std::string& path) {
  COTERIE_TRY(content, MappedFile::open(path));
  return SourceFile{path, std::move(content)};
}

// All are opened before any is read, because a running server deletes them after a rewrite.
Result<std::vector<SourceFile>> open_listed_files(const SourceFile& manifest) {
  const Result<Paths> names = files_in_manifest(manifest.content.bytes());
  if (!names) return manifest.failure(names.error());
  std::vector<SourceFile> files;
  for (const std::string& name : *names) {
    Result<SourceFile> file = open_source_file(fs::path(manifest.path).replace_filename(name));
    if (!file) {
      return fail(file.error().fault,
                  file.error().message + ". The import needs every file that the manifest lists");
    }
    files.push_back(*std::move(file));
  }
  return files;
}

// Redis 7 keeps the name of an older file when it makes that file its base.
bool is_part_of_more(const std::string& path, AofMark mark) {
  std::error_code ignored;
  return path.ends_with(".base.aof") || path.ends_with(".incr.aof") ||
         (mark == AofMark::base && !path.ends_with(".aof")) ||
         (!path.ends_with(".rdb") && fs::exists(path + ".manifest", ignored));
}

Result<void> unpack(SourceFile& file, const Options& options) {
  Result<MappedFile> plain = unpacked_file(file.content, options.spool_directory);
  if (!plain && plain.error().fault == Fault::no_space) return std::unexpected(plain.error());
  if (!plain) return file.failure(plain.error());
  file.content = *std::move(plain);
  return {};
}

bool begins_with_a_command(std::string_view bytes) {
  return !AofReader(bytes, 0).next().value_or(Words()).empty();
}

Result<SourceFiles> check_append_only(std::vector<SourceFile> files, const Options& options) {
  const Result<uint64_t> snapshot_bytes = size_of_leading_rdb(files[0].content.bytes());
  if (!snapshot_bytes) return files[0].failure(snapshot_bytes.error());
  files[0].snapshot_bytes = *snapshot_bytes;
  uint64_t torn_bytes = 0;
  for (SourceFile& file : files) {
    const std::string_view bytes = file.content.bytes();
    if (bytes.empty() && file.path.ends_with(".rdb"))
      return file.failure({Fault::corrupt, "is empty: copy it again"});
    const Result<AofEnd> end = find_aof_end(bytes, file.snapshot_bytes);
    if (!end) return file.failure(end.error());
    if (end->torn.empty()) continue;
    const std::string what = fmt::format("ends with {} at byte {}", end->torn, end->offset);
    if (&file != &files.back())
      return file.failure({Fault::corrupt, what + ", but is not the last file: copy it again"});
    torn_bytes = bytes.size() - end->offset;
    options.say(fmt::format("{} {}, as after a crash. Its last {} bytes cannot be imported",
                            readable(file.path), what, torn_bytes));
    file.content = file.content.first(end->offset);
  }
  return SourceFiles{std::move(files), true, torn_bytes};
}

}  // namespace

std::unexpected<Error> SourceFile::failure(const Error& error) const {
  return fail(error.fault, fmt::format("{} {}", readable(path), error.message));
}

Result<SourceFiles> open_source_files(const std::string& path, const Options& options) {
  COTERIE_TRY(file, open_source_file(path));
  COTERIE_CHECK(unpack(file, options));
  const std::string_view bytes = file.content.bytes();
  if (path.ends_with(".manifest") || bytes.starts_with("file ")) {
    COTERIE_TRY(files, open_listed_files(file));
    COTERIE_CHECK(unpack(files[0], options));
    return check_append_only(std::move(files), options);
  }
  const AofMark mark = aof_mark_of(bytes);
  if (is_part_of_more(path, mark)) {
    return file.failure({Fault::invalid,
                         "is only one part of an append-only file (AOF): name the manifest that "
                         "lists all parts"});
  }
  if (path.ends_with(".aof") || mark == AofMark::preamble || begins_with_a_command(bytes))
    return check_append_only({file}, options);
  if (const auto reader = RdbReader::open(bytes); !reader) return file.failure(reader.error());
  file.snapshot_bytes = bytes.size();
  return SourceFiles{.files = {file}};
}

}  // namespace coterie::importer
