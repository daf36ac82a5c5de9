// See stream.h. Sockets are non-blocking, and each wait is a poll() up to a deadline.
#include "coterie/client/stream.h"

#include <cerrno>
#include <cstring>
#include <ctime>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/client/dialer.h"
#include "coterie/server/tls/session.h"

namespace coterie::client {

static_assert(Stream::buffer_bytes_min >= tls::Session::ample_buffer_bytes);

bool wait_for(pollfd awaited, Instant deadline) {
  while (true) {
    const Duration left = deadline - Stream::now();
    if (left <= Duration{}) return false;
    const int count = poll(&awaited, 1, static_cast<int>(left.ms() + 1));
    if (count > 0 || (count < 0 && errno != EINTR)) return true;
  }
}

Result<tls::Context> tls_context_for(const RedisUrl& url) {
  if (url.cert_file.empty() && !url.key_file.empty())
    return fail(Fault::invalid, "a private key is of use only together with its certificate");
  const tls::Files files{.certificate = url.cert_file,
                         .key = url.key_file.empty() ? url.cert_file : url.key_file,
                         .authorities = url.ca_file};
  COTERIE_TRY(credentials, tls::Credentials::load(files, tls::wall_clock()));
  return tls::Context::for_client(credentials);
}

Error tls_error(const tls::Failure& failure) {
  using Kind = tls::Failure::Kind;
  std::string message = failure.reason.empty() ? "the connection was closed" : failure.reason;
  if (failure.kind == Kind::plaintext) message += maybe_plaintext;
  const bool is_final = failure.kind == Kind::plaintext || failure.kind == Kind::certificate ||
                        failure.kind == Kind::refused;
  return {is_final ? Fault::refused : Fault::io, std::move(message)};
}

Instant Stream::now() {
  timespec time{};
  clock_gettime(CLOCK_MONOTONIC, &time);
  return {time.tv_sec * 1'000'000'000LL + time.tv_nsec};
}

Result<Stream> Stream::connect(const RedisUrl& url, Duration patience) {
  std::optional<tls::Context> context;
  if (url.use_tls) {
    COTERIE_TRY(loaded, tls_context_for(url));
    context = std::move(loaded);
  }
  const Instant deadline = now() + patience;
  Dialer dialer(url, std::move(context));
  while (true) {
    COTERIE_TRY(stream, dialer.advance());
    if (stream) return *std::move(stream);
    if (!wait_for(dialer.awaited(), deadline)) return std::unexpected(dialer.timed_out());
  }
}

Stream::Stream(int socket, const std::optional<tls::Context>& context, const std::string& host)
    : socket_(socket),
      session_(context ? tls::Session::connect(*context, socket, host) : nullptr) {}

Stream::Stream(Stream&& other) noexcept
    : socket_(std::exchange(other.socket_, -1)),
      session_(std::move(other.session_)),
      has_received_(other.has_received_) {}

Stream& Stream::operator=(Stream&& other) noexcept {
  std::swap(socket_, other.socket_);
  std::swap(session_, other.session_);
  std::swap(has_received_, other.has_received_);
  return *this;
}

Stream::~Stream() { close(); }

void Stream::close() {
  if (session_) std::exchange(session_, nullptr)->shut_down();
  if (socket_ >= 0) ::close(std::exchange(socket_, -1));
}

Result<int16_t> Stream::shake_hands() {
  using enum tls::Session::Handshake;
  const tls::Session::Handshake step = session_ ? session_->handshake() : done;
  if (step == failed) return std::unexpected(tls_error(session_->failure()));
  if (step == done) return 0;
  return step == wants_read ? POLLIN : POLLOUT;
}

Result<size_t> Stream::send_some(std::string_view bytes) {
  if (session_) {
    const tls::Session::Written written = session_->write(bytes);
    if (written.error != 0) return std::unexpected(tls_error(session_->failure()));
    return written.bytes;
  }
  const ssize_t sent =
      system_call([&] { return ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL); });
  if (sent >= 0 || sent == -EAGAIN) return static_cast<size_t>(std::max<ssize_t>(sent, 0));
  return fail(Fault::io, std::strerror(static_cast<int>(-sent)));
}

Result<size_t> Stream::receive_some(std::span<char> buffer) {
  constexpr const char* closed = "the node closed the connection";
  if (session_) {
    const tls::Session::Read read = session_->read(buffer);
    if (!read.ended) return read.bytes;
    return std::unexpected(read.error == 0 ? Error{Fault::io, closed}
                                           : tls_error(session_->failure()));
  }
  const ssize_t count =
      system_call([&] { return ::recv(socket_, buffer.data(), buffer.size(), 0); });
  has_received_ |= count > 0;
  if (count > 0 || count == -EAGAIN) return static_cast<size_t>(std::max<ssize_t>(count, 0));
  const bool has_hung_up_at_once = !has_received_ && (count == 0 || count == -ECONNRESET);
  return fail(Fault::io,
              fmt::format("{}{}", count == 0 ? closed : std::strerror(static_cast<int>(-count)),
                          has_hung_up_at_once ? maybe_tls : ""));
}

Result<void> Stream::send(std::string_view bytes, Instant deadline) {
  while (!bytes.empty()) {
    COTERIE_TRY(count, send_some(bytes));
    bytes.remove_prefix(count);
    if (count == 0 && !wait_for({socket_, POLLOUT, 0}, deadline))
      return fail(Fault::timed_out, "the node takes no more requests");
  }
  return {};
}

Result<std::string_view> Stream::receive(std::span<char> buffer, Instant deadline) {
  while (true) {
    COTERIE_TRY(count, receive_some(buffer));
    if (count > 0) return std::string_view(buffer.data(), count);
    if (!wait_for({socket_, POLLIN, 0}, deadline))
      return fail(Fault::timed_out, "no reply in time");
  }
}

}  // namespace coterie::client
