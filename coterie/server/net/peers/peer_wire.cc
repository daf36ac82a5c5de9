// See peer_wire.h.
#include "coterie/server/net/peers/peer_wire.h"

#include <cerrno>
#include <utility>

#include <sys/socket.h>

#include "coterie/base/assert.h"
#include "coterie/base/system_call.h"
#include "coterie/server/net/loop/timers.h"
#include "coterie/server/net/sockets/socket_options.h"
#include "coterie/server/tls/session.h"

namespace coterie::world {

using Sent = SendQueue::Sent;

ssize_t send_some(int socket, tls::Session* session, std::string_view bytes) {
  if (session == nullptr) {
    return system_call(
        [&] { return ::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT); });
  }
  const tls::Session::Written written = session->write(bytes);
  if (written.error != 0) return -written.error;
  return written.bytes == 0 ? -EAGAIN : static_cast<ssize_t>(written.bytes);
}

void PeerWire::open(int socket, tls::Session* session) {
  const std::lock_guard guard(mutex_);
  socket_ = socket;
  session_ = session;
}

void PeerWire::close() {
  pushed_.clear();
  bytes_ = 0;
  const std::lock_guard guard(mutex_);
  socket_ = -1;
  session_ = nullptr;
  queue_.clear();
  rest_of_sign_ = {};
  patient_until_ = Instant::never();
}

Received PeerWire::receive(std::span<char> buffer) {
  const std::lock_guard guard(mutex_);
  return receive_some(socket_, session_, buffer);
}

void PeerWire::push(Payload part) {
  bytes_ += part.size();
  pushed_.push_back(std::move(part));
}

Sent PeerWire::flush(bool writable) {
  const std::lock_guard guard(mutex_);
  for (Payload& part : pushed_) queue_.push(std::move(part));
  pushed_.clear();
  if (patient_until_ != Instant::never() && monotonic_now() >= patient_until_) {
    patient_until_ = Instant::never();
    set_silence_limit(socket_, silent_timeout_);
  }
  Sent sent = writable ? send_rest_of_sign() : Sent::some;
  if (sent == Sent::all) sent = queue_.send(socket_, session_);
  bytes_ = queue_.bytes();
  // The rest of a sign can wait for the next frame.
  return sent == Sent::some && bytes_ == 0 ? Sent::all : sent;
}

Sent PeerWire::send_rest_of_sign() {
  if (rest_of_sign_.empty()) return Sent::all;
  const ssize_t sent = send_some(socket_, session_, rest_of_sign_);
  if (sent == -EAGAIN) return Sent::some;
  if (sent < 0) {
    errno = static_cast<int>(-sent);
    return Sent::broken;
  }
  rest_of_sign_.remove_prefix(static_cast<size_t>(sent));
  return rest_of_sign_.empty() ? Sent::all : Sent::some;
}

// A broken connection is left for the loop to find.
void PeerWire::send_sign(std::string_view sign) {
  COTERIE_ASSERT(sign.size() <= sign_.size());
  const std::lock_guard guard(mutex_);
  if (socket_ < 0 || send_rest_of_sign() != Sent::all) return;
  if (queue_.send_and_keep(socket_, session_) != Sent::all) return;
  rest_of_sign_ = {sign_.data(), sign.copy(sign_.data(), sign.size())};
  send_rest_of_sign();
}

void PeerWire::be_patient() {
  const std::lock_guard guard(mutex_);
  if (socket_ < 0) return;
  if (patient_until_ == Instant::never())
    set_socket_option(socket_, IPPROTO_TCP, TCP_USER_TIMEOUT, 0);
  patient_until_ = monotonic_now() + silent_timeout_;
}

}  // namespace coterie::world
