// See connection.h.
#include "coterie/tools/load/connection.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "coterie/base/system_call.h"
#include "coterie/client/stream.h"

namespace coterie::load {

namespace {

std::unexpected<Error> system_failure(int number) {
  return fail(Fault::io, std::generic_category().message(number));
}

}  // namespace

Connection::~Connection() {
  if (session_ && !shakes_hands_) session_->shut_down();
}

Result<void> Connection::open(const Endpoint& endpoint) {
  const addrinfo& address = *endpoint.address;
  os::Descriptor dialled(
      ::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!dialled.is_open()) return system_failure(errno);
  const int on = 1;
  ::setsockopt(dialled.fd(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (::connect(dialled.fd(), address.ai_addr, address.ai_addrlen) != 0 && errno != EINPROGRESS)
    return system_failure(errno);
  if (!socket_.open(std::move(dialled), {.read = true})) return system_failure(errno);
  if (endpoint.tls_context)
    session_ = tls::Session::connect(*endpoint.tls_context, socket_.fd(), endpoint.host);
  shakes_hands_ = session_ != nullptr;
  return flush();  // a socket that still connects is one without room
}

Result<std::string_view> Connection::read(std::span<char> buffer) {
  constexpr const char* closed = "the server closed the connection";
  if (shakes_hands_) return std::string_view();  // flush() goes on with the handshake
  if (session_) {
    const tls::Session::Read read = session_->read(buffer);
    if (!read.ended) return std::string_view(buffer.data(), read.bytes);
    if (read.error == 0) return fail(Fault::io, closed);
    return std::unexpected(client::tls_error(session_->failure()));
  }
  const ssize_t size =
      system_call([&] { return ::recv(socket_.fd(), buffer.data(), buffer.size(), 0); });
  if (size == -EAGAIN) return std::string_view();
  if (size > 0) return std::string_view(buffer.data(), static_cast<size_t>(size));
  Error error =
      (size == 0 ? fail(Fault::io, closed) : system_failure(static_cast<int>(-size))).error();
  if (!codec_->is_ready() && (size == 0 || size == -ECONNRESET)) error.message += client::maybe_tls;
  return std::unexpected(std::move(error));
}

Result<void> Connection::shake_hands() {
  using enum tls::Session::Handshake;
  const tls::Session::Handshake step = session_->handshake();
  if (step == failed) return std::unexpected(client::tls_error(session_->failure()));
  shakes_hands_ = step != done;
  wait_for_room(step == wants_write);
  return {};
}

Result<size_t> Connection::send_some(std::string_view bytes) {
  if (session_) {
    const tls::Session::Written written = session_->write(bytes);
    if (written.error != 0) return std::unexpected(client::tls_error(session_->failure()));
    return written.bytes;
  }
  const ssize_t size =
      system_call([&] { return ::send(socket_.fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL); });
  if (size < 0 && size != -EAGAIN) return system_failure(static_cast<int>(-size));
  return static_cast<size_t>(std::max<ssize_t>(size, 0));
}

Result<void> Connection::flush() {
  if (shakes_hands_) COTERIE_CHECK(shake_hands());
  std::string& output = codec_->output();
  if (output.empty() || shakes_hands_) return {};
  COTERIE_TRY(sent, send_some(std::string_view(output).substr(bytes_sent_)));
  bytes_sent_ += sent;
  // Not after every send: a large request would be moved as often.
  if (bytes_sent_ * 2 > output.size()) output.erase(0, std::exchange(bytes_sent_, 0));
  wait_for_room(!output.empty());
  return {};
}

}  // namespace coterie::load
