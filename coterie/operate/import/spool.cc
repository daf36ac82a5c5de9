// See spool.h.
#include "coterie/operate/import/spool.h"

#include <cerrno>
#include <cstdlib>
#include <system_error>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"
#include "coterie/os/files.h"

namespace coterie::importer {

namespace {

std::string system_reason(int64_t code) {
  return std::generic_category().message(static_cast<int>(code));
}

std::unexpected<Error> spool_failure(const std::string& directory, int64_t code) {
  return fail(Fault::no_space,
              fmt::format("cannot keep the source's data in {}: {}. Name a directory with room for "
                          "its RDB file with --spool",
                          readable(directory), system_reason(code)));
}

}  // namespace

Result<MappedFile> MappedFile::open(const std::string& path) {
  const os::Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (!file.is_open()) {
    const std::string reason = system_reason(errno);
    return fail(Fault::not_found, fmt::format("cannot read {}: {}", readable(path), reason));
  }
  struct stat facts {};
  if (fstat(file.fd(), &facts) == 0 && S_ISREG(facts.st_mode))
    return of_descriptor(file.fd(), static_cast<uint64_t>(facts.st_size));
  return fail(Fault::invalid,
              fmt::format("{} is not a regular file: name the file itself. It is read "
                          "twice, so it cannot come through a pipe",
                          readable(path)));
}

Result<MappedFile> MappedFile::of_descriptor(int descriptor, uint64_t size) {
  MappedFile file;
  if (size == 0) return file;
  void* data = mmap(nullptr, size, PROT_READ, MAP_SHARED, descriptor, 0);
  if (data == MAP_FAILED)
    return fail(Fault::no_space, "cannot map the file into memory: " + system_reason(errno));
  madvise(data, size, MADV_SEQUENTIAL);
  file.data_.reset(static_cast<const char*>(data),
                   [data, size](const char*) { munmap(data, size); });
  file.size_ = size;
  return file;
}

MappedFile MappedFile::first(uint64_t size) const {
  MappedFile part = *this;
  part.size_ = bytes().substr(0, size).size();
  return part;
}

Result<std::unique_ptr<SpoolFile>> SpoolFile::create(const std::string& directory) {
  std::string path = directory + "/coterie-import-XXXXXX";
  const int descriptor = mkostemp(path.data(), O_CLOEXEC);
  if (descriptor < 0) return spool_failure(directory, errno);
  ::unlink(path.c_str());
  return std::unique_ptr<SpoolFile>(new SpoolFile(descriptor, directory));
}

Result<void> SpoolFile::append(std::string_view bytes) {
  if (const int error = os::write_all(file_.fd(), bytes)) return spool_failure(directory_, error);
  size_ += bytes.size();
  return {};
}

Result<std::string_view> SpoolFile::read(uint64_t offset, std::span<char> buffer) const {
  const ssize_t count = system_call([&] {
    return ::pread(file_.fd(), buffer.data(), buffer.size(), static_cast<off_t>(offset));
  });
  if (count <= 0) return spool_failure(directory_, count == 0 ? EIO : -count);
  return std::string_view(buffer.data(), static_cast<size_t>(count));
}

}  // namespace coterie::importer
