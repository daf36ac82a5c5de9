// The bytes of one blocking connection, with or without TLS, and with a deadline for every wait.
// One thread uses a stream at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <poll.h>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/client/redis_url.h"
#include "coterie/server/tls/context.h"

namespace coterie::tls {
class Session;
struct Failure;
}  // namespace coterie::tls

namespace coterie::client {

// Reads the files that `url` names. Fault::not_found or Fault::invalid names the file and the cause.
Result<tls::Context> tls_context_for(const RedisUrl& url);
// What went wrong, and what to do. Fault::refused if connecting again will not help, or Fault::io.
Error tls_error(const tls::Failure& failure);
// Added to an error when a server says nothing, which is all that some do when they are confused.
inline constexpr std::string_view maybe_plaintext = " (for a port without TLS, write redis://)";
inline constexpr std::string_view maybe_tls = " (for a port with TLS, write rediss://)";

// False: the deadline, on the clock of Stream::now(), has come first.
bool wait_for(pollfd awaited, Instant deadline);

class Stream {
 public:
  static constexpr size_t buffer_bytes_min = 32u << 10;

  // The clock of the deadlines.
  static Instant now();

  // With TLS, the server's certificate must be valid for `url.host`. The user and the password are
  // not used. Fault::timed_out, Fault::io with the system's reason, or an error of the two functions
  // above. A Dialer does the same without blocking.
  static Result<Stream> connect(const RedisUrl& url, Duration patience);

  // Takes over a non-blocking socket. With a context, shake_hands() must finish first.
  Stream(int socket, const std::optional<tls::Context>& context, const std::string& host);
  Stream(Stream&& other) noexcept;
  Stream& operator=(Stream&& other) noexcept;
  ~Stream();

  // After a failure a part may have been sent. REQUIRES: is_open()
  Result<void> send(std::string_view bytes, Instant deadline);
  // At least one byte, in `buffer`. Only after Fault::timed_out can the stream be used further.
  // REQUIRES: is_open(), buffer.size() >= buffer_bytes_min
  Result<std::string_view> receive(std::span<char> buffer, Instant deadline);

  // For callers that wait for socket() themselves. Both return 0 when they would have to wait, and
  // send_some() must then be offered the same bytes again. REQUIRES: as above
  Result<size_t> send_some(std::string_view bytes);
  Result<size_t> receive_some(std::span<char> buffer);
  // The events of poll() to wait for before the next call. 0: it has finished.
  Result<int16_t> shake_hands();
  int socket() const { return socket_; }

  bool is_open() const { return socket_ >= 0; }
  void close();

 private:
  int socket_;
  std::unique_ptr<tls::Session> session_;  // null: plaintext
  bool has_received_ = false;
};

}  // namespace coterie::client
