// See file_calls.h.
#include "coterie/server/net/files/file_calls.h"

#include <cerrno>
#include <csignal>

#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "coterie/base/system_call.h"

namespace coterie::world {

int FileCalls::open_at(int directory, const std::string& name, int flags) {
  return system_call([&] { return ::openat(directory, name.c_str(), flags | O_CLOEXEC, 0640); });
}

int FileCalls::close(int fd) { return ::close(fd) < 0 ? -errno : 0; }

ssize_t FileCalls::write_at(int fd, const iovec* parts, int count, uint64_t offset) {
  return system_call([&] { return ::pwritev(fd, parts, count, static_cast<off_t>(offset)); });
}

ssize_t FileCalls::write_at_synced(int fd, const iovec* parts, int count, uint64_t offset) {
  return system_call(
      [&] { return ::pwritev2(fd, parts, count, static_cast<off_t>(offset), RWF_DSYNC); });
}

ssize_t FileCalls::read_at(int fd, char* place, size_t size_bytes, uint64_t offset) {
  return system_call([&] { return ::pread(fd, place, size_bytes, static_cast<off_t>(offset)); });
}

bool FileCalls::takes_direct_sectors([[maybe_unused]] int fd) {
#ifdef STATX_DIOALIGN
  struct statx info {};
  return ::statx(fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &info) == 0 &&
         (info.stx_mask & STATX_DIOALIGN) != 0 && info.stx_dio_offset_align == direct_sector_bytes;
#else
  return false;
#endif
}

int FileCalls::set_direct(int fd, bool direct) {
  return system_call([&] { return ::fcntl(fd, F_SETFL, direct ? O_DIRECT : 0); });
}

int FileCalls::sync_data(int fd) {
  return system_call([&] { return ::fdatasync(fd); });
}

int FileCalls::sync_all(int fd) {
  return system_call([&] { return ::fsync(fd); });
}

int FileCalls::write_out(int fd, uint64_t offset, uint64_t size_bytes) {
  constexpr unsigned all =
      SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
  return system_call([&] {
    return ::sync_file_range(fd, static_cast<off_t>(offset), static_cast<off_t>(size_bytes), all);
  });
}

int FileCalls::allocate(int fd, uint64_t size_bytes) {
  return ::fallocate(fd, 0, 0, static_cast<off_t>(size_bytes)) < 0 ? -errno : 0;
}

void FileCalls::forbid_copy_on_write(int fd) {
  struct statfs about {};
  int flags = 0;
  if (::fstatfs(fd, &about) != 0 || static_cast<uint32_t>(about.f_type) != BTRFS_SUPER_MAGIC ||
      ::ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0)
    return;
  // It excludes a choice about compression, which the file may have inherited.
  flags &= ~(FS_COMPR_FL | FS_NOCOMP_FL);
  ::ioctl(fd, FS_IOC_SETFLAGS, &flags);
  flags |= FS_NOCOW_FL;
  ::ioctl(fd, FS_IOC_SETFLAGS, &flags);
}

void FileCalls::drop_cache(int fd) { ::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); }

int FileCalls::truncate(int fd, uint64_t size_bytes) {
  return system_call([&] { return ::ftruncate(fd, static_cast<off_t>(size_bytes)); });
}

int64_t FileCalls::size_of(int fd) {
  struct stat info {};
  return ::fstat(fd, &info) < 0 ? -errno : static_cast<int64_t>(info.st_size);
}

// A write lease is granted only while nobody else has the file open. SIGURG, which is ignored, takes
// the place of the SIGIO that would end the process if somebody opened it in that moment.
bool FileCalls::is_last_reference(int fd) {
  struct stat info {};
  return ::fstat(fd, &info) == 0 && info.st_nlink == 0 && ::fcntl(fd, F_SETSIG, SIGURG) == 0 &&
         ::fcntl(fd, F_SETLEASE, F_WRLCK) == 0 && ::fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

int FileCalls::rename_at(int directory, const std::string& from, const std::string& to) {
  return system_call([&] { return ::renameat(directory, from.c_str(), directory, to.c_str()); });
}

int FileCalls::remove_at(int directory, const std::string& name) {
  return system_call([&] { return ::unlinkat(directory, name.c_str(), 0); });
}

bool FileCalls::exists_at(int directory, const std::string& name) {
  return ::faccessat(directory, name.c_str(), F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

}  // namespace coterie::world
