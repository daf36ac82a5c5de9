// See client_connection.h.
#include "coterie/server/serve/clients/client_connection.h"

#include <algorithm>

#include <sys/socket.h>

namespace coterie::server {

ClientConnection::ClientConnection(uint64_t its_id, world::Poller& poller, world::Accepted accepted,
                                   ConnectionEvents& events, ClientCounts& counts)
    : id(its_id),
      socket_(poller, [this](world::Readiness ready) { on_ready(ready); }),
      session_(std::move(accepted.session)),
      certificate_user_(std::move(accepted.certificate_user)),
      events_(events),
      counts_(counts) {
  static_cast<void>(socket_.open(std::move(accepted.socket), {.read = true}));
}

void ClientConnection::on_ready(world::Readiness ready) {
  if (ready.write) {
    writable_ = true;
    events_.changed(*this);
  }
  if (!ready.read) return;
  if (input_awaited_) return events_.readable(*this);
  // The kernel is told only when unwanted input comes: most pauses are over before that.
  socket_.await({.read = false, .write = socket_.awaited().write});
}

void ClientConnection::await_input() {
  if (input_ended_) return;
  input_awaited_ = true;
  socket_.await({.read = true, .write = socket_.awaited().write});
}

// TLS needs room for whole records.
std::span<char> ClientConnection::wanted_part(std::span<char> buffer) const {
  if (stream_ == nullptr) return buffer;
  const size_t least = session_ == nullptr ? 1 : tls::Session::ample_buffer_bytes;
  return buffer.first(std::min(buffer.size(), std::max(stream_->input_bytes_wanted(), least)));
}

void ClientConnection::receive(std::span<char> buffer) {
  if (!open()) return;
  buffer_ = buffer.data();
  received_ = world::receive_some(socket_.fd(), session_.get(), wanted_part(buffer));
}

void ClientConnection::note_received(const Call& call) {
  buffer_ = call.bytes.data();
  received_ = world::Received::of(call.result);
}

ClientConnection::Call ClientConnection::send_call(std::span<char> room) const {
  queue_.copy_to(room);
  return {socket_.fd(), room};
}

void ClientConnection::note_sent(const Call& call) {
  sent_ = world::SendQueue::Attempt::of(call.result, call.bytes.size());
}

ClientConnection::Fate ClientConnection::hand_over() {
  input_awaited_ = false;
  counts_.bytes_in += received_.bytes;
  if (received_.error != 0) return Fate::lost;
  if (received_.ended) {
    input_ended_ = true;
    if (stream_ == nullptr) return Fate::lost;  // it has read our last words
    if (!stream_->closed()) stream_->on_end_of_input();
  } else if (received_.bytes > 0 && stream_ != nullptr && !stream_->closed()) {
    stream_->on_bytes({buffer_, received_.bytes});
  }
  events_.changed(*this);
  return Fate::goes_on;
}

bool ClientConnection::collect(size_t bytes_enough) {
  if (stream_ == nullptr || !writable_ || stream_->cut_off()) return false;
  if (queue_.bytes() < bytes_enough) take_output();
  return !queue_.empty();
}

void ClientConnection::take_output() {
  std::vector<Payload>& output = stream_->output();
  for (Payload& part : output) queue_.push(std::move(part));
  output.clear();
}

ClientConnection::Fate ClientConnection::finish_turn() {
  if (stream_ == nullptr) {
    await_input();
    return Fate::goes_on;
  }
  if (stream_->cut_off()) return Fate::cut_off;
  const world::SendQueue::Attempt sent = std::exchange(sent_, {});
  if (sent.broken) return Fate::lost;
  if (sent.sent_bytes > 0) {
    queue_.drop(sent.sent_bytes);
    counts_.bytes_out += sent.sent_bytes;
    progress_ = true;
    stream_->on_sent();
  }
  if (queue_.empty()) take_output();  // what collect() has left, or what has come since
  writable_ = queue_.empty();
  socket_.await({.read = socket_.awaited().read, .write = !writable_});
  if (stream_->closed()) return queue_.empty() ? Fate::ended : Fate::goes_on;
  if (stream_->wants_input()) await_input();
  return Fate::goes_on;
}

void ClientConnection::send_at_once(std::string_view bytes) {
  queue_.push(Payload::copy_of(bytes));
  queue_.send(socket_.fd(), session_.get());
  queue_.clear();
}

void ClientConnection::shut_sending() {
  if (session_) session_->shut_down();
  ::shutdown(socket_.fd(), SHUT_WR);
}

void ClientConnection::close() {
  if (session_ && open() && queue_.empty()) session_->shut_down();
  socket_.close();
  queue_.clear();
}

void ClientConnection::touch() {
  if (open()) events_.changed(*this);
}

}  // namespace coterie::server
