// See unnamed_files.h.
#include "coterie/server/net/files/unnamed_files.h"

#include <cerrno>

#include <fcntl.h>

#include "coterie/base/system_call.h"

namespace coterie::world {

UnnamedFiles::~UnnamedFiles() {
  for (const auto& [name, fd] : files_) FileCalls::close(fd);
}

// A new file has its name only while it is empty. Not every file system has O_TMPFILE.
int UnnamedFiles::open_at(int directory, const std::string& name, int flags) {
  const std::lock_guard lock(mutex_);
  auto found = files_.find(name);
  if (found == files_.end()) {
    if ((flags & O_CREAT) == 0) return -ENOENT;
    const int fd = FileCalls::open_at(directory, name, O_RDWR | O_CREAT | O_EXCL);
    if (fd < 0) return fd;
    if (const int error = FileCalls::remove_at(directory, name); error < 0) {
      close(fd);
      return error;
    }
    found = files_.emplace(name, fd).first;
  } else if ((flags & O_TRUNC) != 0) {
    if (const int error = truncate(found->second, 0); error < 0) return error;
  }
  return system_call([&] { return ::fcntl(found->second, F_DUPFD_CLOEXEC, 0); });
}

int UnnamedFiles::rename_at(int /*directory*/, const std::string& from, const std::string& to) {
  std::unique_lock lock(mutex_);
  const auto file = files_.extract(from);
  if (file.empty()) return -ENOENT;
  const auto replaced = files_.extract(to);
  files_.emplace(to, file.mapped());
  lock.unlock();
  return replaced.empty() ? 0 : close(replaced.mapped());
}

// Closing a large file takes a while, so that is done without the lock.
int UnnamedFiles::remove_at(int /*directory*/, const std::string& name) {
  std::unique_lock lock(mutex_);
  const auto file = files_.extract(name);
  lock.unlock();
  return file.empty() ? -ENOENT : close(file.mapped());
}

bool UnnamedFiles::exists_at(int /*directory*/, const std::string& name) {
  const std::lock_guard lock(mutex_);
  return files_.contains(name);
}

}  // namespace coterie::world
