// See saved_files.h.
#include "cli/stand_in/saved_files.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>

#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cli/common/redis_quotes.h"
#include "coterie/base/text/readable.h"

namespace coterie::cli {

namespace {

// A dump must not take the room that the log needs.
constexpr uint64_t room_left_by_dump = 128u << 20;
// One sync of a large file would hold up the log's syncs.
constexpr uint64_t dump_sync_bytes = 32u << 20;

Result<void> outcome_for(const std::filesystem::path& file, int error) {
  if (error == 0) return {};
  return fail(Fault::io, fmt::format("{}: {}", readable(file.string()), std::strerror(error)));
}

std::string draft_prefix_of(const std::filesystem::path& file) {
  return file.string() + ".coterie-draft-";
}

void remove_files_that_begin(const std::filesystem::path& prefix,
                             const std::vector<std::filesystem::path>& except = {}) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(prefix.parent_path(), error), end;
       !error && entry != end; entry.increment(error)) {
    if (entry->path().string().starts_with(prefix.string()) &&
        !std::ranges::contains(except, entry->path()))
      ::unlink(entry->path().c_str());
  }
}

// A backup job may rely on the permissions of the last file.
mode_t mode_after(const std::filesystem::path& file) {
  struct stat facts {};
  return ::stat(file.c_str(), &facts) == 0 ? facts.st_mode & ACCESSPERMS : 0600;
}

}  // namespace

SavedFiles::SavedFiles(RedisData data, std::filesystem::path folder, FileRecord record)
    : data_(std::move(data)), folder_(std::move(folder)), record_(std::move(record)) {
  for (const auto& file : {data_.dump, data_.single_file, data_.manifest})
    remove_files_that_begin(draft_prefix_of(file));
}

Result<void> SavedFiles::open_drafts() {
  std::vector<std::filesystem::path> files{data_.dump};
  if (data_.appends) {
    files.push_back(data_.append_only().empty() ? data_.manifest : data_.append_only());
    std::error_code error;
    std::filesystem::create_directories(files.back().parent_path(), error);
  }
  for (const std::filesystem::path& file : files) {
    const os::DraftFile& draft = drafts_.emplace_back(draft_prefix_of(file));
    COTERIE_CHECK(outcome_for(file, draft.error()));
    ::fchmod(draft.fd(), mode_after(file));
  }
  return {};
}

Result<void> SavedFiles::append(std::string_view bytes) {
  if (drafts_.empty()) COTERIE_CHECK(open_drafts());
  unsynced_bytes_ += bytes.size();
  for (os::DraftFile& draft : drafts_) {
    struct statvfs disk {};
    if (::fstatvfs(draft.fd(), &disk) == 0 && disk.f_blocks > 0 &&
        disk.f_bavail * disk.f_frsize <
            bytes.size() +
                std::min<uint64_t>(room_left_by_dump, disk.f_blocks * disk.f_frsize / 10))
      return outcome_for(data_.dump, ENOSPC);
    COTERIE_CHECK(outcome_for(data_.dump, draft.append(bytes)));
    if (unsynced_bytes_ >= dump_sync_bytes && ::fdatasync(draft.fd()) != 0)
      return outcome_for(data_.dump, errno);
  }
  if (unsynced_bytes_ >= dump_sync_bytes) unsynced_bytes_ = 0;
  return {};
}

// After a crash at any point, the record knows both the old files and the new ones.
Result<void> SavedFiles::commit() {
  for (const std::filesystem::path& file : data_.all()) {
    if ((file == data_.dump || data_.appends) && !record_.has_written(data_.stamp_of(file)))
      COTERIE_CHECK(keep_original(file));
  }
  for (const os::DraftFile& draft : drafts_)
    record_.written.push_back(stamp_of_open_file(draft.fd()));
  COTERIE_CHECK(record_.write(folder_));
  COTERIE_CHECK(outcome_for(data_.dump, drafts_.front().commit(data_.dump)));
  if (data_.appends) COTERIE_CHECK(commit_append_only(drafts_.back()));
  COTERIE_CHECK(outcome_for(data_.dump, os::sync_folder(data_.dump.parent_path())));
  record_ = record_start(data_, folder_);
  return {};
}

// By links where there are any, which take neither time nor room. The files are replaced right afterwards.
Result<void> SavedFiles::keep_original(const std::filesystem::path& file) const {
  namespace fs = std::filesystem;
  fs::path to = folder_.string() + ".original";
  std::vector<fs::path> parts = data_.parts_of(file);
  std::error_code error;
  if (file == data_.manifest) {
    parts.push_back(file);
    to /= file.parent_path().filename();
    fs::remove_all(to, error);
  }
  fs::create_directories(to, error);
  for (const fs::path& part : parts) {
    const fs::path kept = to / part.filename();
    fs::remove(kept, error);
    fs::create_hard_link(part, kept, error);
    if (error) fs::copy_file(part, kept, error);
    if (std::error_code ignored; error && fs::is_regular_file(part, ignored))
      return outcome_for(kept, error.value());
  }
  return {};
}

// An RDB file is also an append-only file without commands, and the base of a manifest.
Result<void> SavedFiles::commit_append_only(os::DraftFile& draft) const {
  if (data_.append_only() == data_.single_file)
    return outcome_for(data_.single_file, draft.commit(data_.single_file));
  const auto sequence =
      std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  const std::filesystem::path folder = data_.manifest.parent_path();
  const std::string prefix = data_.single_file.filename().string() + ".";
  const std::string base = fmt::format("{}{}.base.rdb", prefix, sequence);
  COTERIE_CHECK(outcome_for(folder / base, draft.commit(folder / base)));
  const os::FileAccess access{.user = ::geteuid(),
                              .group = ::getegid(),
                              .mode = mode_after(data_.manifest),
                              .owner_is_optional = true};
  const std::string line = fmt::format("file {} seq {} type b\n", as_redis_word(base), sequence);
  COTERIE_CHECK(
      outcome_for(data_.manifest, os::replace_durably(data_.manifest, line, access).error));
  // Redis would append to an old file of commands, and replay all of it at its next start.
  remove_files_that_begin(folder / prefix, {data_.manifest, folder / base});
  return {};
}

// If this fails, the next start is only more careful.
void SavedFiles::finish() const {
  if (record_.is_complete) static_cast<void>(record_.write(folder_));
}

}  // namespace coterie::cli
