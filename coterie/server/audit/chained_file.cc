// See chained_file.h.
#include "coterie/server/audit/chained_file.h"

#include <algorithm>
#include <system_error>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/audit/chain.h"
#include "coterie/server/audit/record.h"

namespace coterie::audit {

namespace {

// False for a pipe, and for a file that may only be appended to (chattr +a).
bool cut_last_bytes(int file, size_t bytes) {
  const off_t size = ::lseek(file, 0, SEEK_END);
  return size >= 0 &&
         system_call([&] { return ::ftruncate(file, size - static_cast<off_t>(bytes)); }) == 0;
}

}  // namespace

Result<ChainedFile> ChainedFile::open(std::string path) {
  ChainedFile file;
  file.path_ = std::move(path);
  file.hash_ = no_hash();
  COTERIE_CHECK(file.open_path());
  return file;
}

std::unexpected<Error> ChainedFile::failure(std::string_view what, int error) const {
  return fail(Fault::io, fmt::format("cannot {} the audit log {}: {}", what, readable(path_),
                                     std::generic_category().message(error)));
}

Result<void> ChainedFile::open_path() {
  struct stat facts {};
  // Opened for reading, a pipe would have this process as a reader that never reads.
  const bool regular = ::stat(path_.c_str(), &facts) != 0 || S_ISREG(facts.st_mode);
  const int flags = (regular ? O_RDWR : O_WRONLY) | O_CREAT | O_APPEND | O_NONBLOCK | O_CLOEXEC;
  const int opened = system_call([&] { return ::open(path_.c_str(), flags | O_NOCTTY, 0600); });
  if (opened < 0) return failure("open", -opened);
  world::Descriptor file(opened);
  if (regular && system_call([&] { return ::flock(opened, LOCK_EX | LOCK_NB); }) == -EWOULDBLOCK) {
    return fail(Fault::refused,
                fmt::format("another process writes the audit log {}: give each node its own file",
                            readable(path_)));
  }
  file_ = std::move(file);
  regular_ = regular;
  rest_.clear();
  begun_bytes_ = 0;
  return regular ? continue_chain(::lseek(opened, 0, SEEK_END)) : Result<void>();
}

Result<void> ChainedFile::continue_chain(int64_t size) {
  if (size <= 0) return {};
  std::string buffer(std::min(static_cast<size_t>(size), 2 * line_bytes_max), '\0');
  const ssize_t got = system_call(
      [&] { return ::pread(file_.fd(), buffer.data(), buffer.size(), size - std::ssize(buffer)); });
  if (got < 0) return failure("read", static_cast<int>(-got));
  std::string_view tail(buffer.data(), static_cast<size_t>(got));
  const std::string_view unfinished = tail.substr(tail.rfind('\n') + 1);
  const bool ours = line_begin.starts_with(unfinished.substr(0, line_begin.size()));
  if (unfinished.empty() || (ours && cut_last_bytes(file_.fd(), unfinished.size()))) {
    if (unfinished.size() == tail.size()) return {};
    tail.remove_suffix(unfinished.size() + 1);
  } else if (const ssize_t ended = system_call([&] { return ::write(file_.fd(), "\n", 1); });
             ended < 0) {
    return failure("write", static_cast<int>(-ended));
  }
  hash_ = line_hash(tail.substr(tail.rfind('\n') + 1));
  return {};
}

Result<void> ChainedFile::follow_path() {
  struct stat named {};
  struct stat opened {};
  if (::stat(path_.c_str(), &named) == 0 && ::fstat(file_.fd(), &opened) == 0 &&
      named.st_dev == opened.st_dev && named.st_ino == opened.st_ino)
    return {};
  return open_path();
}

Result<void> ChainedFile::write_rest() {
  while (!rest_.empty()) {
    const ssize_t written =
        system_call([&] { return ::write(file_.fd(), rest_.data(), rest_.size()); });
    if (written < 0) {
      // A full disk must not leave half a line. Where it cannot be removed, it is completed later.
      if (begun_bytes_ > 0 && cut_last_bytes(file_.fd(), begun_bytes_)) {
        rest_.clear();
        begun_bytes_ = 0;
      }
      return failure("write", static_cast<int>(-written));
    }
    rest_.erase(0, static_cast<size_t>(written));
    begun_bytes_ += static_cast<size_t>(written);
  }
  begun_bytes_ = 0;
  hash_ = hash_after_;
  return {};
}

Result<void> ChainedFile::append(std::deque<std::string>& lines) {
  for (; !lines.empty(); lines.pop_front()) {
    if (rest_.empty()) {
      hash_after_ = hash_;
      rest_ = chained_line(lines.front(), hash_after_);
    }
    COTERIE_CHECK(write_rest());
  }
  const int synced = regular_ ? system_call([&] { return ::fdatasync(file_.fd()); }) : 0;
  if (synced < 0) return failure("sync", -synced);
  return {};
}

}  // namespace coterie::audit
