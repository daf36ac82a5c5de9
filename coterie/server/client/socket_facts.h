// What CLIENT LIST and CLIENT KILL know of a client's socket.
#pragma once

#include <cstddef>
#include <string>

namespace coterie::server {

struct SocketFacts {
  int descriptor = -1;     // -1: there is no socket, as in a simulation
  std::string local = {};  // address:port
  size_t receive_buffer_bytes = 0;
};

}  // namespace coterie::server
