// See file.h.
#include "coterie/data/mapreduce/file.h"

#include <algorithm>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "coterie/base/crc32c.h"
#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"
#include "coterie/os/files.h"

namespace coterie::map_reduce {

namespace {

int open_descriptor(const std::string& path, int flags) {
  return system_call([&] { return ::open(path.c_str(), flags | O_CLOEXEC, 0666); });
}

}  // namespace

std::unexpected<Error> file_error(std::string_view verb, std::string_view path, int number) {
  Fault fault = Fault::io;
  if (number == ENOENT) fault = Fault::not_found;
  if (number == ENOSPC || number == EDQUOT || number == EFBIG) fault = Fault::no_space;
  return fail(fault,
              fmt::format("cannot {} {}: {}", verb, readable(path, 1'000), std::strerror(number)));
}

Result<os::Pipe> create_pipe() {
  os::Pipe pipe;
  if (const int error = pipe.open()) return file_error("create", "a pipe", error);
  return pipe;
}

Result<File> File::open(const std::string& path) {
  const int number = open_descriptor(path, O_RDONLY);
  if (number < 0) return file_error("open", path, -number);
  return File(number, path);
}

Result<File> File::create(const std::string& path) {
  const int number = open_descriptor(path, O_WRONLY | O_CREAT | O_EXCL);
  if (number < 0) return file_error("create", path, -number);
  return File(number, path);
}

Result<struct stat> File::status() const {
  struct stat status = {};
  if (::fstat(descriptor_.fd(), &status) != 0) return file_error("examine", path_, errno);
  return status;
}

Result<size_t> File::read_at(uint64_t offset, char* into, size_t size) const {
  size_t done = 0;
  while (done < size) {
    const ssize_t count = system_call([&] {
      return ::pread(descriptor_.fd(), into + done, size - done, static_cast<off_t>(offset + done));
    });
    if (count < 0) return file_error("read", path_, static_cast<int>(-count));
    if (count == 0) break;
    done += static_cast<size_t>(count);
  }
  return done;
}

Result<void> File::write(std::string_view bytes) {
  if (const int error = os::write_all(descriptor_.fd(), bytes))
    return file_error("write", path_, error);
  return {};
}

Result<void> File::sync() {
  const int result = system_call([&] { return ::fsync(descriptor_.fd()); });
  // Some file systems cannot sync.
  if (result < 0 && result != -EINVAL) return file_error("write", path_, -result);
  return {};
}

Result<void> File::close() {
  if (::close(descriptor_.release()) != 0 && errno != EINTR)
    return file_error("write", path_, errno);
  return {};
}

Result<std::string> read_small_file(const std::string& path) {
  COTERIE_TRY(file, File::open(path));
  COTERIE_TRY(status, file.status());
  std::string bytes(static_cast<size_t>(std::min<off_t>(status.st_size, 16 << 20)), '\0');
  COTERIE_TRY(count, file.read_at(0, bytes.data(), bytes.size()));
  bytes.resize(count);
  return bytes;
}

Result<void> create_small_file(const std::string& path, std::string_view bytes) {
  COTERIE_TRY(file, File::create(path));
  COTERIE_CHECK(file.write(bytes));
  return file.close();
}

Result<void> overwrite_file(const std::string& path, std::string_view bytes) {
  const os::Descriptor file(open_descriptor(path, O_WRONLY));
  if (!file.is_open()) return file_error("open", path, -file.fd());
  if (::write(file.fd(), bytes.data(), bytes.size()) < 0) return file_error("write", path, errno);
  return {};
}

Result<uint32_t> checksum_of_file(const std::string& path) {
  COTERIE_TRY(file, File::open(path));
  std::string block(256u << 10, '\0');
  uint32_t crc = 0;
  for (uint64_t offset = 0;; offset += block.size()) {
    COTERIE_TRY(count, file.read_at(offset, block.data(), block.size()));
    crc = crc32c({block.data(), count}, crc);
    if (count < block.size()) return crc;
  }
}

bool file_exists(const std::string& path) {
  struct stat status = {};
  return ::lstat(path.c_str(), &status) == 0;
}

Result<void> make_folder(const std::string& path) {
  if (::mkdir(path.c_str(), 0777) != 0 && errno != EEXIST) return file_error("create", path, errno);
  return {};
}

Result<void> sync_folder(const std::string& path) {
  if (const int error = os::sync_folder(path)) return file_error("write", path, error);
  return {};
}

Result<void> rename_file(const std::string& from, const std::string& to) {
  if (::rename(from.c_str(), to.c_str()) != 0) return file_error("create", to, errno);
  return {};
}

void remove_tree(const std::string& path) {
  // A task that is being stopped may still create or remove a file.
  std::error_code error;
  for (int tries = 0; tries < 3; ++tries) {
    std::filesystem::remove_all(path, error);
    if (!error) return;
  }
}

}  // namespace coterie::map_reduce
