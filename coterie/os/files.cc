// See files.h.
#include "coterie/os/files.h"

#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coterie/base/system_call.h"

namespace coterie::os {

namespace {

Descriptor open_file(const std::string& path, int flags) {
  return Descriptor(system_call([&] { return ::open(path.c_str(), flags | O_CLOEXEC, 0666); }));
}

int set_access(int fd, const FileAccess& access) {
  // A sandbox, such as that of Debian's unit for Redis, may kill a process that calls chown at all.
  struct stat now {};
  const bool is_right = ::fstat(fd, &now) == 0 &&
                        (access.user == now.st_uid || access.user == static_cast<uid_t>(-1)) &&
                        (access.group == now.st_gid || access.group == static_cast<gid_t>(-1));
  const bool owned = is_right || ::fchown(fd, access.user, access.group) == 0 ||
                     (access.owner_is_optional && (errno == EPERM || errno == EINVAL));
  return owned && ::fchmod(fd, access.mode) == 0 ? 0 : errno;
}

}  // namespace

int write_all(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = system_call([&] { return ::write(fd, bytes.data(), bytes.size()); });
    if (count < 0) return static_cast<int>(-count);
    bytes.remove_prefix(static_cast<size_t>(count));
  }
  return 0;
}

int sync_folder(const std::string& path) {
  const Descriptor folder = open_file(path.empty() ? "." : path, O_RDONLY | O_DIRECTORY);
  if (!folder.is_open()) return -folder.fd();
  const int error = -system_call([&] { return ::fsync(folder.fd()); });
  return has_no_directory_sync(error) ? 0 : error;
}

DraftFile::DraftFile(const std::string& prefix)
    : path_(prefix + "XXXXXX"), file_(::mkostemp(path_.data(), O_CLOEXEC)) {
  if (!file_.is_open()) error_ = errno;
}

DraftFile::~DraftFile() {
  if (file_.is_open()) ::unlink(path_.c_str());
}

int DraftFile::append(std::string_view bytes) {
  if (error_ == 0) error_ = write_all(fd(), bytes);
  return error_;
}

int DraftFile::commit(const std::string& path) {
  if (error_ == 0) error_ = -system_call([&] { return ::fsync(fd()); });
  if (error_ == 0 && ::rename(path_.c_str(), path.c_str()) != 0) error_ = errno;
  if (error_ == 0) file_.reset();
  return error_;
}

Replacement replace_durably(const std::string& path, std::string_view bytes,
                            const FileAccess& access) {
  DraftFile draft(path + ".");
  int error = draft.error();
  if (error == 0) error = set_access(draft.fd(), access);
  if (error == 0) error = draft.append(bytes);
  if (error == 0) error = draft.commit(path);
  if (error != 0) return {.error = error};
  return {.error = sync_folder(std::filesystem::path(path).parent_path()), .is_visible = true};
}

int replace_without_sync(const std::string& path, const std::string& draft,
                         std::string_view bytes) {
  Descriptor file = open_file(draft, O_WRONLY | O_CREAT | O_TRUNC);
  if (!file.is_open()) return -file.fd();
  if (const int error = write_all(file.fd(), bytes)) return error;
  // A network file system may report a failed write only when the file is closed.
  return ::close(file.release()) == 0 && ::rename(draft.c_str(), path.c_str()) == 0 ? 0 : errno;
}

}  // namespace coterie::os
