// See connection.h.
#include "coterie/tools/load/connection.h"

#include <utility>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "coterie/base/system_call.h"

namespace coterie::load {

Connection::~Connection() {
  if (socket_ >= 0) ::close(socket_);
}

Result<void> Connection::open(const addrinfo& address) {
  socket_ = ::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (socket_ < 0) return system_failure(errno);
  const int on = 1;
  ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (::connect(socket_, address.ai_addr, address.ai_addrlen) != 0 && errno != EINPROGRESS)
    return system_failure(errno);
  COTERIE_CHECK(poller_.add(socket_, token_));
  return flush();  // a socket that still connects is one without room
}

Result<std::string_view> Connection::read(std::span<char> buffer) {
  const ssize_t size =
      system_call([&] { return ::recv(socket_, buffer.data(), buffer.size(), 0); });
  if (size == -EAGAIN) return std::string_view();
  if (size < 0) return system_failure(static_cast<int>(-size));
  if (size == 0) return fail(Fault::io, "the server closed the connection");
  return std::string_view(buffer.data(), static_cast<size_t>(size));
}

Result<void> Connection::flush() {
  std::string& output = codec_->output();
  if (output.empty()) return {};
  const std::string_view rest = std::string_view(output).substr(bytes_sent_);
  const ssize_t size =
      system_call([&] { return ::send(socket_, rest.data(), rest.size(), MSG_NOSIGNAL); });
  if (size < 0 && size != -EAGAIN) return system_failure(static_cast<int>(-size));
  if (size > 0) bytes_sent_ += static_cast<size_t>(size);
  // Not after every send: a large request would be moved as often.
  if (bytes_sent_ * 2 > output.size()) output.erase(0, std::exchange(bytes_sent_, 0));
  const bool needs_room = !output.empty();
  if (std::exchange(waits_for_room_, needs_room) == needs_room) return {};
  return poller_.watch_output(socket_, token_, needs_room);
}

}  // namespace coterie::load
