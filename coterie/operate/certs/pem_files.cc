// See pem_files.h.
#include "coterie/operate/certs/pem_files.h"

#include <cerrno>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/os/files.h"

namespace coterie::certs {

namespace {

std::unexpected<Error> cannot_write(const Path& path, int code) {
  return fail(Fault::io, fmt::format("cannot write {}: {}", path.string(), std::strerror(code)));
}

Result<std::string> read_pem(const Path& path) {
  const auto unreadable = [&](int code) {
    return fail(Fault::not_found,
                fmt::format("cannot read {}: {}", path.string(), std::strerror(code)));
  };
  const int file = ::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  if (file < 0) return unreadable(errno);
  std::string bytes;
  char part[4'096];
  ssize_t count = 0;
  while (bytes.size() <= tls::pem_file_bytes_max &&
         (count = system_call([&] { return ::read(file, part, sizeof part); })) > 0)
    bytes.append(part, static_cast<size_t>(count));
  ::close(file);
  if (count < 0) return unreadable(static_cast<int>(-count));
  if (count > 0) return fail(Fault::invalid, path.string() + " is too large for a PEM file");
  return bytes;
}

template <class T>
Result<T> naming(const Path& path, Result<T> parsed) {
  if (parsed) return parsed;
  return fail(Fault::invalid, fmt::format("{} {}", path.string(), parsed.error().message));
}

Result<bool> replace(const Path& named, const std::string& text, mode_t mode) {
  if (const Result<std::string> old = read_pem(named); old && *old == text) return false;
  std::error_code error;
  const Path path = std::filesystem::weakly_canonical(named, error);  // a link stays a link
  if (error) return cannot_write(named, error.value());
  struct stat model {};
  if (::stat(path.c_str(), &model) == 0) {
    mode = model.st_mode & ACCESSPERMS;
  } else if (::stat(path.parent_path().c_str(), &model) != 0) {
    return cannot_write(named, errno);
  }
  // When root renews, the node's user must still be able to read.
  const os::Replacement result = os::replace_durably(
      path, text,
      {.user = model.st_uid, .group = model.st_gid, .mode = mode, .owner_is_optional = true});
  if (result.error != 0) return cannot_write(result.is_visible ? path : named, result.error);
  return true;
}

}  // namespace

bool is_present(const Path& path) {
  struct stat status {};
  return ::lstat(path.c_str(), &status) == 0 || errno != ENOENT;
}

Result<std::vector<tls::Certificate>> read_certificates(const Path& path) {
  COTERIE_TRY(bytes, read_pem(path));
  return naming(path, tls::parse_certificates(bytes));
}

Result<Key> read_key(const Path& path) {
  COTERIE_TRY(bytes, read_pem(path));
  return naming(path, tls::parse_private_key(bytes));
}

Result<bool> write_certificates(const Path& path,
                                const std::vector<tls::Certificate>& certificates) {
  COTERIE_TRY(text, pem_of(certificates));
  return replace(path, text, 0644);
}

Result<bool> write_key(const Path& path, const Key& key) {
  COTERIE_TRY(text, pem_of(key));
  return replace(path, text, 0600);
}

Result<void> move_file(const Path& from, const Path& to) {
  if (::rename(from.c_str(), to.c_str()) != 0) return cannot_write(to, errno);
  if (const int error = os::sync_folder(to.parent_path())) return cannot_write(to, error);
  return {};
}

}  // namespace coterie::certs
