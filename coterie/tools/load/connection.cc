// See connection.h.
#include "coterie/tools/load/connection.h"

#include <cerrno>
#include <system_error>
#include <utility>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace coterie::load {

namespace {

std::unexpected<Error> system_failure(int number) {
  return fail(Fault::io, std::generic_category().message(number));
}

}  // namespace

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
  stream_.emplace(socket_.fd(), endpoint.tls_context, endpoint.host);
  return flush();  // a socket that still connects is one without room
}

Result<std::string_view> Connection::read(std::span<char> buffer) {
  if (shakes_hands_) return std::string_view();  // flush() goes on with the handshake
  COTERIE_TRY(size, stream_->receive_some(buffer));
  return std::string_view(buffer.data(), size);
}

Result<void> Connection::flush() {
  if (shakes_hands_) {
    COTERIE_TRY(events, stream_->shake_hands());
    shakes_hands_ = events != 0;
    wait_for_room(events == POLLOUT);
  }
  std::string& output = codec_->output();
  if (output.empty() || shakes_hands_) return {};
  COTERIE_TRY(sent, stream_->send_some(std::string_view(output).substr(bytes_sent_)));
  bytes_sent_ += sent;
  // Not after every send: a large request would be moved as often.
  if (bytes_sent_ * 2 > output.size()) output.erase(0, std::exchange(bytes_sent_, 0));
  wait_for_room(!output.empty());
  return {};
}

}  // namespace coterie::load
