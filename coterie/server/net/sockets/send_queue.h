// The queue of bytes to be sent on one connection. A turn's output leaves in one system call: small
// parts are gathered in a scratch buffer, large ones are sent from where they are. With the
// socket's TLS `session`, the bytes go through it; it must then be the same at every call until
// clear().
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include <sys/types.h>

#include "coterie/base/payload.h"

namespace coterie::tls {
class Session;
}

namespace coterie::world {

class SendQueue {
 public:
  enum class Sent {
    all,     // nothing is left
    some,    // the socket is full: wait until it is writable
    broken,  // the connection is lost; errno says why
  };

  struct Attempt {
    size_t sent_bytes = 0;
    bool full = false;    // the socket took less than it was offered
    bool broken = false;  // as Sent::broken

    // `result`: of send(), a count or the negated errno.
    static Attempt of(ssize_t result, size_t offered_bytes);
  };

  void push(Payload part);
  // Gives the socket as much as it takes, without waiting. REQUIRES: fd is a connected stream
  // socket
  Sent send(int fd, tls::Session* session = nullptr);
  // The same for another thread, while the queue's own leaves it alone: the parts that were sent
  // are not released until the queue's own thread sends again.
  Sent send_and_keep(int fd, tls::Session* session = nullptr);
  // One system call, for at most `bytes_max` from the front. The queue stays as it is, so another
  // thread may make it; drop() follows in the queue's own. REQUIRES: !empty(), bytes_max > 0
  Attempt send_once(int fd, size_t bytes_max, tls::Session* session = nullptr) const;
  // For a caller that makes the system call itself. REQUIRES: room.size() == bytes()
  void copy_to(std::span<char> room) const;
  void drop(size_t sent_bytes);
  void clear();

  size_t bytes() const { return bytes_; }
  bool empty() const { return bytes_ == 0; }

 private:
  std::vector<Payload> parts_;
  size_t head_ = 0;    // the first part not wholly sent
  size_t offset_ = 0;  // sent of it
  size_t bytes_ = 0;   // not yet sent
};

}  // namespace coterie::world
