// Blocking stream sockets for labs that measure on this machine: Unix socket pairs, and TCP on the
// loopback interface without Nagle's algorithm. A connection can only be made to a Listener of this
// program. No call waits longer than `patience` for progress; all errors are Fault::io.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::real {

inline constexpr Duration patience = seconds(30);

class Socket {
 public:
  Socket() = default;
  explicit Socket(int descriptor) : descriptor_(descriptor) {}  // owns it
  Socket(Socket&& other) noexcept : descriptor_(std::exchange(other.descriptor_, -1)) {}
  Socket& operator=(Socket&& other) noexcept;
  ~Socket() { close(); }

  int descriptor() const { return descriptor_; }  // for poll(); -1: closed
  void close();
  // The peer reads the end of the stream, even while a worker has a copy of this socket.
  void finish_sending() const;
  void set_patience(Duration how_long) const;

  Result<void> send(std::string_view bytes) const;            // all of them
  Result<void> receive(std::span<char> buffer) const;         // fills it; the end is an error
  Result<size_t> receive_some(std::span<char> buffer) const;  // 0: the end of the stream

  // A value as it lies in memory: both ends are the same program.
  template <class T>
  Result<void> send_value(const T& value) const {
    static_assert(std::is_trivially_copyable_v<T>);
    return send({reinterpret_cast<const char*>(&value), sizeof value});
  }
  template <class T>
  Result<T> receive_value() const {
    static_assert(std::is_trivially_copyable_v<T>);
    T value{};
    COTERIE_CHECK(receive({reinterpret_cast<char*>(&value), sizeof value}));
    return value;
  }

 private:
  int descriptor_ = -1;
};

// Listens on a free port of 127.0.0.1. Open it before starting the worker that accepts.
class Listener {
 public:
  static Result<Listener> open();

  int descriptor() const { return socket_.descriptor(); }
  Result<Socket> accept() const;
  Result<Socket> connect() const;  // does not wait for accept()

 private:
  Listener(Socket socket, uint16_t port) : socket_(std::move(socket)), port_(port) {}
  Socket socket_;
  uint16_t port_;
};

// The two ends of a connection.
struct SocketPair {
  Socket client, server;
};
Result<SocketPair> unix_pair();
Result<SocketPair> tcp_pair();

}  // namespace coterie::real
