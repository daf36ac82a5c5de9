// Makes receives or sends on many sockets with one system call, through io_uring. None of them waits
// for its socket, and all have ended when run() returns, so the kernel keeps no buffer and the caller
// sees the same as after recv() and send(). Without io_uring, those are what it calls.
#pragma once

#include <cstddef>
#include <memory>
#include <span>

#include <sys/types.h>

#include "coterie/base/result.h"

namespace coterie::world {

class SocketBatch {
 public:
  static constexpr size_t calls_max = 32;

  struct Call {
    int socket = -1;
    std::span<char> bytes;  // to send, or the room to receive into; not empty
    ssize_t result = 0;     // the number of bytes, or the negated errno
  };
  enum class Direction { receive, send };

  SocketBatch();
  ~SocketBatch();

  // Fails before Linux 5.19, and where io_uring is forbidden, as in most containers.
  Result<void> open_ring();
  // False again if the ring has failed since.
  bool has_ring() const { return ring_ != nullptr; }

  // REQUIRES: calls.size() <= calls_max, each on another socket
  void run(Direction direction, std::span<Call> calls);

 private:
  struct Ring;
  size_t run_in_ring(Direction direction, std::span<Call> calls);

  std::unique_ptr<Ring> ring_;
};

}  // namespace coterie::world
