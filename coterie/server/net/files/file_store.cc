// See file_store.h.
#include "coterie/server/net/files/file_store.h"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <filesystem>
#include <utility>

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/system_call.h"
#include "coterie/os/files.h"
#include "coterie/server/net/files/file_system.h"
#include "coterie/server/net/files/open_file.h"

namespace coterie::world {

namespace {

constexpr const char* lock_name = ".lock";

// The descriptor, or the negated errno.
int open_directory(const std::string& path) {
  return system_call([&] { return ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); });
}

}  // namespace

FileStore::FileStore(Settings settings, FileCalls& calls)
    : settings_(std::move(settings)),
      calls_(calls),
      write_synced_works_(settings_.write_and_sync_in_one) {}

FileStore::~FileStore() {
  files_.clear();
  if (lock_ >= 0) ::close(lock_);  // gives the lock back
  if (directory_ >= 0) ::close(directory_);
}

Error FileStore::failure(int error, std::string_view what, std::string_view name,
                         bool reads_back) const {
  Fault fault = error == ENOSPC || error == EDQUOT ? Fault::no_space : Fault::io;
  if (reads_back && (error == EMFILE || error == ENFILE || error == ENOMEM))
    fault = Fault::timed_out;
  return {fault, fmt::format("cannot {} {}/{}: {}", what, settings_.directory, name,
                             std::strerror(error))};
}

Error FileStore::no_file(std::string_view name) const {
  return {Fault::not_found, fmt::format("there is no file {}/{}", settings_.directory, name)};
}

Result<std::unique_ptr<FileStore>> FileStore::open(Settings settings, FileCalls& calls) {
  std::unique_ptr<FileStore> store(new FileStore(std::move(settings), calls));
  const std::string& path = store->settings_.directory;
  int error = store->make_directory();
  if (error == 0) {
    store->directory_ = open_directory(path);
    error = std::max(0, -store->directory_);
  }
  if (error != 0) {
    return fail(Fault::io, fmt::format("cannot use data directory {}: {} (on {})", path,
                                       std::strerror(error), describe_file_system(path)));
  }
  COTERIE_CHECK(store->lock());
  COTERIE_CHECK(store->remove_leftovers());
  store->direct_works_ = store->settings_.direct_io && calls.takes_direct_sectors(store->lock_);
  return store;
}

// What a loss of power must not undo: a directory is there for certain when the one that holds it
// has been synced. So each level is synced as soon as something was made in it, and before anything
// is made the level above the deepest that exists: an earlier start may have ended between the two.
int FileStore::make_directory() {
  namespace fs = std::filesystem;
  std::vector<std::string> missing;
  fs::path there = settings_.directory;
  if (!there.has_filename()) there = there.parent_path();  // "data/"
  std::error_code unknown;
  while (!there.empty() && !fs::exists(there, unknown) && !unknown) {
    missing.push_back(there.string());
    there = there.parent_path();
  }
  const auto sync_above = [this](const std::string& path) {
    const int fd = open_directory(path + "/..");
    if (fd < 0) return 0;  // it may be entered and not read: nothing more can be done
    const int error = calls_.sync_all(fd);
    calls_.close(fd);
    // A read-only directory above the data directory has nothing to sync.
    return os::has_no_directory_sync(-error) || error == -EROFS ? 0 : -error;
  };
  if (const int error = sync_above(there.empty() ? "." : there.string()); error != 0) return error;
  for (auto path = missing.rbegin(); path != missing.rend(); ++path) {
    if (::mkdir(path->c_str(), 0777) != 0 && errno != EEXIST) return errno;
    if (const int error = sync_above(*path); error != 0) return error;
  }
  return 0;
}

Result<void> FileStore::lock() {
  lock_ = calls_.open_at(directory_, lock_name, O_RDWR | O_CREAT);
  if (lock_ < 0) return std::unexpected(failure(-lock_, "open the lock file", lock_name));
  if (const int error = system_call([&] { return ::flock(lock_, LOCK_EX | LOCK_NB); }); error < 0) {
    if (error != -EWOULDBLOCK) return std::unexpected(failure(-error, "lock", lock_name));
    char text[32] = {};
    const ssize_t length = ::pread(lock_, text, sizeof(text) - 1, 0);
    long holder = 0;
    if (length > 0) std::from_chars(text, text + length, holder);
    return fail(
        Fault::refused,
        fmt::format("data directory {} is in use by process {}: stop it or choose another --data",
                    settings_.directory, holder));
  }
  const std::string process = fmt::format("{}\n", ::getpid());
  const iovec text{const_cast<char*>(process.data()), process.size()};
  if (const int error = calls_.truncate(lock_, 0); error < 0)
    return std::unexpected(failure(-error, "write", lock_name));
  // The number only serves a message, so a full disk need not stop the start.
  const ssize_t written = calls_.write_at(lock_, &text, 1, 0);
  if (written < 0 && written != -ENOSPC && written != -EDQUOT)
    return std::unexpected(failure(static_cast<int>(-written), "write", lock_name));
  return {};
}

Result<std::vector<std::string>> FileStore::names() const {
  const int fd = ::openat(directory_, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  DIR* listing = fd < 0 ? nullptr : ::fdopendir(fd);
  if (listing == nullptr) return std::unexpected(failure(errno, "list", ""));
  std::vector<std::string> all;
  while (const dirent* entry = ::readdir(listing)) all.emplace_back(entry->d_name);
  ::closedir(listing);
  return all;
}

// Files whose making was cut short by a crash were never promised to anybody.
Result<void> FileStore::remove_leftovers() {
  COTERIE_TRY(all, names());
  for (const std::string& name : all) {
    if (!name.starts_with(unfinished_prefix)) continue;
    COTERIE_COVERAGE_MARK("file half made before a crash");
    ::unlinkat(directory_, name.c_str(), 0);
  }
  return {};
}

bool FileStore::name_allowed(std::string_view name) {
  return !name.empty() && name.size() <= 200 && name.front() != '.' &&
         name.find('/') == std::string_view::npos && name.find('\0') == std::string_view::npos;
}

std::optional<uint64_t> FileStore::free_bytes() const {
  struct statvfs about {};
  // A file system without a size, such as ramfs, reports no blocks at all.
  if (::fstatvfs(directory_, &about) != 0 || about.f_blocks == 0) return std::nullopt;
  return uint64_t{about.f_bavail} * about.f_frsize;
}

Result<std::vector<FileInfo>> FileStore::list() {
  COTERIE_TRY(all, names());
  std::vector<FileInfo> files;
  for (const std::string& name : all) {
    struct stat info {};
    if (name[0] != '.' && ::fstatat(directory_, name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0 &&
        S_ISREG(info.st_mode))
      files.push_back({name, static_cast<uint64_t>(info.st_size)});
  }
  std::ranges::sort(files, {}, &FileInfo::name);
  return files;
}

Result<Payload> FileStore::load(const std::string& name) {
  COTERIE_TRY(open_file, file(name));
  if (open_file->size_bytes > payload_bytes_max) {
    return fail(Fault::invalid,
                fmt::format("{}/{} is larger than 2 GiB", settings_.directory, name));
  }
  return load_piece(name, 0, open_file->size_bytes);
}

Result<Payload> FileStore::load_piece(const std::string& name, uint64_t offset,
                                      uint64_t size_bytes) {
  COTERIE_ASSERT(size_bytes <= payload_bytes_max);
  DiskTask task;
  task.kind = DiskTask::Kind::read;
  task.name = name;
  task.offset = offset;
  task.size_bytes = size_bytes;
  task.place = task.buffer.extend(task.size_bytes);
  COTERIE_CHECK(read(task));
  return task.buffer.take();
}

Result<FileStore::OpenFilePtr> FileStore::file(const std::string& name, bool reads_back) {
  COTERIE_ASSERT(name_allowed(name));
  const std::lock_guard guard(mutex_);
  const auto found = files_.find(name);
  if (found != files_.end()) {
    found->second->last_use = ++use_count_;
    return found->second;
  }
  const int fd = calls_.open_at(directory_, name, O_RDWR);
  if (fd == -ENOENT) return std::unexpected(no_file(name));
  if (fd < 0) return std::unexpected(failure(-fd, "open", name, reads_back));
  auto opened = std::make_shared<OpenFile>(calls_, fd, name);
  const int64_t size = calls_.size_of(fd);
  if (size < 0) return std::unexpected(failure(static_cast<int>(-size), "look at", name));
  opened->size_bytes = static_cast<uint64_t>(size);
  opened->last_use = ++use_count_;
  if (files_.size() >= settings_.open_files_max) {
    const auto oldest = std::min_element(
        files_.begin(), files_.end(),
        [](const auto& a, const auto& b) { return a.second->last_use < b.second->last_use; });
    // One that has failed a sync stays: a new descriptor would not know.
    if (!oldest->second->failed) files_.erase(oldest);
  }
  files_.emplace(name, opened);
  return opened;
}

void FileStore::forget(const std::string& name) {
  const std::lock_guard guard(mutex_);
  files_.erase(name);
}

void FileStore::carry_out(DiskTask& task, const Breathe& breathe) {
  switch (task.kind) {
    case DiskTask::Kind::create:
      task.result = create(task, breathe);
      return;
    case DiskTask::Kind::sync:
      task.result = sync_file(task, breathe);
      return;
    case DiskTask::Kind::read:
      task.result = read(task);
      return;
    case DiskTask::Kind::rename:
      task.result = rename(task);
      return;
    case DiskTask::Kind::remove:
      task.result = remove(task, breathe);
      return;
    case DiskTask::Kind::compute:
      return task.work();
    case DiskTask::Kind::write: {
      DiskTask* const one = &task;
      return write({&one, 1});
    }
  }
}

std::string FileStore::durability_warning() {
  if (!os::has_no_directory_sync(-calls_.sync_all(directory_))) return {};
  return fmt::format(
      "the data directory {} is on {}, which cannot sync directories: new files may be missing "
      "after a loss of power. A local file system such as ext4 or XFS is safer",
      settings_.directory, describe_file_system(settings_.directory));
}

}  // namespace coterie::world
