// What CLIENT LIST and CLIENT KILL know of a client's socket.
#pragma once

#include <string>

namespace coterie::server {

struct SocketFacts {
  int descriptor = -1;     // -1: there is no socket, as in a simulation
  std::string local = {};  // address:port
};

}  // namespace coterie::server
