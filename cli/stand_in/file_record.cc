// See file_record.h.
#include "cli/stand_in/file_record.h"

#include <algorithm>
#include <cstring>
#include <sstream>

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/files.h"
#include "coterie/base/text/readable.h"
#include "coterie/os/files.h"

namespace coterie::cli {

namespace {

constexpr std::string_view record_suffix = ".loaded";

std::string record_path_of(const std::filesystem::path& folder) {
  return folder.string() + std::string(record_suffix);
}

uint64_t inode_of(const std::filesystem::path& path) {
  struct stat facts {};
  return ::stat(path.c_str(), &facts) == 0 ? facts.st_ino : 0;
}

// `coterie serve` can use the folder too, and knows nothing of the record.
bool has_run_since_record(const std::filesystem::path& folder) {
  std::error_code error;
  const auto recorded = std::filesystem::last_write_time(record_path_of(folder), error);
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error)) {
    if (entry->last_write_time(error) > recorded) return true;
  }
  return false;
}

bool has_content(const std::vector<FileStamp>& stamps, const FileStamp& stamp) {
  return std::ranges::contains(stamps, stamp.content, &FileStamp::content);
}

bool knows_content(const FileRecord& record, const FileStamp& stamp) {
  return has_content(record.found, stamp) || has_content(record.written, stamp);
}

// The append-only files keep their names when dbfilename changes, and with it the folder.
Result<void> check_no_folder_is_newer(const RedisData& data, const std::filesystem::path& folder) {
  const std::filesystem::path source = data.source();
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder.parent_path(), error), end;
       !error && entry != end; entry.increment(error)) {
    const std::filesystem::path other = std::filesystem::path(*entry).replace_extension();
    if (entry->path().extension() != record_suffix || (other != folder && source == data.dump))
      continue;
    const std::optional<FileRecord> record = FileRecord::read(other);
    if (!record || record->is_complete || !knows_content(*record, data.stamp_of(source))) continue;
    return fail(
        Fault::corrupt,
        fmt::format("{} is missing, and {} lacks the newest writes of {}. If this node has "
                    "peers, start it with --join URL. To load the old data again, delete {}",
                    readable(folder.string()), readable(source.string()), readable(other.string()),
                    readable(entry->path().string())));
  }
  return {};
}

}  // namespace

bool FileRecord::has_written(const FileStamp& stamp) const { return has_content(written, stamp); }

std::optional<FileRecord> FileRecord::read(const std::filesystem::path& folder) {
  std::istringstream words(read_bytes(record_path_of(folder), 64 << 10).value_or(""));
  FileRecord record;
  std::string word;
  if (!(words >> word >> record.folder_inode)) return {};
  record.is_complete = word == "complete" && !has_run_since_record(folder);
  for (FileStamp stamp; words >> word >> stamp.content >> stamp.modified;)
    (word == "written" ? record.written : record.found).push_back(stamp);
  return record;
}

Result<void> FileRecord::write(const std::filesystem::path& folder) const {
  std::string text = fmt::format("{} {}\n", is_complete ? "complete" : "open", inode_of(folder));
  for (const FileStamp& one : found)
    text += fmt::format("found {} {}\n", one.content, one.modified);
  for (const FileStamp& one : written)
    text += fmt::format("written {} {}\n", one.content, one.modified);
  const os::FileAccess access{
      .user = ::geteuid(), .group = ::getegid(), .mode = 0600, .owner_is_optional = true};
  const std::string path = record_path_of(folder);
  const int error = os::replace_durably(path, text, access).error;
  if (error == 0) return {};
  return fail(Fault::io, fmt::format("{}: {}", readable(path), std::strerror(error)));
}

Result<bool> is_load_due(const RedisData& data, const std::filesystem::path& folder,
                         bool shares_dir) {
  const std::filesystem::path source = data.source();
  if (::access(folder.c_str(), F_OK) != 0) {
    if (!source.empty() && !shares_dir) COTERIE_CHECK(check_no_folder_is_newer(data, folder));
    return !source.empty();
  }
  const std::optional<FileRecord> record = FileRecord::read(folder);
  if (!record) return false;
  if (source.empty() && (!record->is_complete || record->written.empty())) return false;
  const std::string own = readable(folder.string()), path = readable(record_path_of(folder));
  if (source.empty()) {
    return fail(
        Fault::corrupt,
        fmt::format("{} was removed, but its data are also in {}. To start empty, remove that "
                    "folder too. To keep the data, delete {}",
                    readable(data.dump.string()), own, path));
  }
  const FileStamp stamp = data.stamp_of(source);
  const bool is_known = knows_content(*record, stamp);
  if (record->is_complete) return !is_known;
  if (std::ranges::contains(record->found, stamp) ||
      std::ranges::contains(record->written, stamp) ||
      (is_known && record->folder_inode != inode_of(folder)))
    return false;
  return fail(
      Fault::corrupt,
      fmt::format(
          "{0} was replaced, but {1} may have writes that no dump has. To keep the node's data, "
          "delete {2}. To load the file instead, also move {1} away; in a cluster, use "
          "`coterie import --replace`",
          readable(source.string()), own, path));
}

FileRecord record_start(const RedisData& data, const std::filesystem::path& folder) {
  const FileRecord before = FileRecord::read(folder).value_or(FileRecord());
  FileRecord record;
  for (const std::filesystem::path& file : data.all()) {
    const FileStamp stamp = data.stamp_of(file);
    (before.has_written(stamp) ? record.written : record.found).push_back(stamp);
  }
  if (!record.write(folder)) ::unlink(record_path_of(folder).c_str());
  return record;
}

}  // namespace coterie::cli
