// The address of a Unix socket, in the form that getaddrinfo() gives to those of a host.
#pragma once

#include <string_view>

#include <netdb.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "coterie/base/text/host.h"

namespace coterie {

class UnixAddress {
 public:
  // A path of more than socket_path_bytes_max gives an address that the kernel refuses.
  explicit UnixAddress(std::string_view path) {
    address_.sun_family = AF_UNIX;
    path.copy(address_.sun_path, socket_path_bytes_max);
    info_.ai_family = AF_UNIX;
    info_.ai_socktype = SOCK_STREAM;
    info_.ai_addr = reinterpret_cast<sockaddr*>(&address_);
    info_.ai_addrlen = path.size() <= socket_path_bytes_max ? sizeof address_ : 0;
  }
  UnixAddress(const UnixAddress&) = delete;
  UnixAddress& operator=(const UnixAddress&) = delete;

  const addrinfo& info() const { return info_; }

 private:
  sockaddr_un address_{};
  addrinfo info_{};
};

}  // namespace coterie
