// The sending side of an open connection to a peer. Two threads use it: the loop sends frames, and
// the thread that watches the loop (loop_watcher.h) sends busy signs between them. A lock is taken
// only around system calls and their encryption, never for a single frame. It also guards the TLS
// session, whose reads and writes share their state.
#pragma once

#include <array>
#include <cstddef>
#include <mutex>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/base/time.h"
#include "coterie/server/net/sockets/send_queue.h"
#include "coterie/server/net/sockets/socket.h"
#include "coterie/server/world/busy_watch.h"
#include "coterie/server/world/frame.h"

namespace coterie::world {

// Sends without waiting, through the session if there is one. Returns how many bytes the socket took,
// or an errno negated. What is left must be offered again before anything else.
ssize_t send_some(int socket, tls::Session* session, std::string_view bytes);

class PeerWire {
 public:
  static constexpr size_t sign_bytes_max = frame_header_bytes + BusySigns::frame_bytes_max;

  // `silent_timeout`: as the sockets have it (socket_options.h).
  explicit PeerWire(Duration silent_timeout) : silent_timeout_(silent_timeout) {}

  // For the loop's thread. The socket and its TLS session, if it has one, are borrowed until close(),
  // which drops what waits. Until then the session must be used only through the wire.
  void open(int socket, tls::Session* session = nullptr);
  void close();
  Received receive(std::span<char> buffer);
  void push(Payload part);
  // Sends what waits, unless the socket is known to be full. REQUIRES: only whole frames were pushed
  SendQueue::Sent flush(bool writable);
  size_t bytes() const { return bytes_; }  // pushed, and not sent as of the last flush

  // For any thread. Goes on sending what was flushed, and then sends the sign: a whole frame with
  // its header, at most sign_bytes_max. The sign is left out while the socket is full.
  void send_sign(std::string_view sign);
  // For any thread. The kernel gives up a connection whose other side takes no bytes for the silent
  // timeout, and a busy node takes none. This suspends that rule for one more silent timeout.
  void be_patient();

 private:
  SendQueue::Sent send_rest_of_sign();

  const Duration silent_timeout_;
  std::vector<Payload> pushed_;  // since the last flush
  size_t bytes_ = 0;

  std::mutex mutex_;  // guards what follows
  int socket_ = -1;
  tls::Session* session_ = nullptr;
  SendQueue queue_;
  std::array<char, sign_bytes_max> sign_{};
  std::string_view rest_of_sign_;  // goes before the queue
  Instant patient_until_ = Instant::never();
};

}  // namespace coterie::world
