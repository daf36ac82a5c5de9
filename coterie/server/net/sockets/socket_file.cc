// See socket_file.h.
#include "coterie/server/net/sockets/socket_file.h"

#include <cerrno>
#include <cstring>

#include <fmt/format.h>
#include <unistd.h>

#include "coterie/base/text/readable.h"
#include "coterie/os/unix_address.h"

namespace coterie::world {

namespace {

Descriptor open_unix_socket() {
  return Descriptor(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

bool is_abandoned(const addrinfo& address) {
  const Descriptor probe = open_unix_socket();
  return ::connect(probe.fd(), address.ai_addr, address.ai_addrlen) != 0 && errno == ECONNREFUSED;
}

}  // namespace

Result<Descriptor> SocketFile::listen(const UnixSocket& wanted) {
  const char* path = wanted.path.c_str();
  const auto cannot = [&](Fault fault, std::string_view why) {
    return fail(fault, fmt::format("cannot listen at the socket {}: {}", readable(path), why));
  };
  const UnixAddress address(wanted.path);
  if (struct stat old{}; ::lstat(path, &old) == 0) {
    if (!S_ISSOCK(old.st_mode))
      return cannot(Fault::refused, "another kind of file has this name; choose another path");
    if (!is_abandoned(address.info()))
      return cannot(Fault::refused, "it is already in use; stop its server or choose another path");
    ::unlink(path);
  }
  Descriptor socket = open_unix_socket();
  if (!socket.is_open() ||
      ::bind(socket.fd(), address.info().ai_addr, address.info().ai_addrlen) != 0 ||
      ::lstat(path, &made_) != 0)
    return cannot(Fault::invalid,
                  errno == ENOENT ? "its folder does not exist" : std::strerror(errno));
  path_ = wanted.path;
  if (wanted.group && *wanted.group != made_.st_gid &&
      ::lchown(path, static_cast<uid_t>(-1), *wanted.group) != 0)
    return cannot(Fault::invalid, "this user may not give it to the group of unixsocketgroup");
  if ((wanted.mode != 0 && ::chmod(path, wanted.mode) != 0) ||
      ::listen(socket.fd(), SOMAXCONN) != 0)
    return cannot(Fault::invalid, std::strerror(errno));
  return socket;
}

void SocketFile::remove() {
  if (struct stat now{}; !path_.empty() && ::lstat(path_.c_str(), &now) == 0 &&
                         now.st_dev == made_.st_dev && now.st_ino == made_.st_ino)
    ::unlink(path_.c_str());
  path_.clear();
}

}  // namespace coterie::world
