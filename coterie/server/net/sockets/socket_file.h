// The file of a listening Unix socket. The end of this object removes it.
#pragma once

#include <string>

#include <sys/stat.h>

#include "coterie/base/result.h"
#include "coterie/server/net/sockets/socket.h"

namespace coterie::world {

class SocketFile {
 public:
  SocketFile() = default;
  SocketFile(const SocketFile&) = delete;
  SocketFile& operator=(const SocketFile&) = delete;
  ~SocketFile() { remove(); }

  // Nobody can connect before the file has its permissions. It replaces only a socket at which
  // nothing listens. Fault::refused: the path is taken. Fault::invalid: any other reason.
  Result<Descriptor> listen(const UnixSocket& wanted);
  // A file that another process has put in its place stays.
  void remove();

 private:
  std::string path_;  // empty: there is no file
  struct stat made_ {};
};

}  // namespace coterie::world
