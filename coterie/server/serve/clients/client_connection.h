// One client's socket with its stream, for client_listener.cc only. It knows how to receive, hand
// over, collect output and send; the listener decides when. receive() and send() make the system
// calls and touch nothing outside the connection.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <utility>

#include "coterie/server/connection/clients/byte_stream.h"
#include "coterie/server/net/loop/poller.h"
#include "coterie/server/net/sockets/send_queue.h"
#include "coterie/server/net/sockets/socket_batch.h"
#include "coterie/server/net/sockets/tls_acceptor.h"
#include "coterie/server/serve/clients/client_listener.h"

namespace coterie::server {

class ClientConnection;

// What connections tell their listener; it remembers them for the next phase of the turn.
class ConnectionEvents {
 public:
  virtual void readable(ClientConnection& connection) = 0;  // receive() and hand_over() are due
  virtual void changed(ClientConnection& connection) = 0;   // collect() to finish_turn() are due

 protected:
  ~ConnectionEvents() = default;
};

class ClientConnection final : public StreamHost {
 public:
  // What is to become of it.
  enum class Fate {
    goes_on,
    ended,    // its stream is closed() and all is sent
    lost,     // the client is gone
    cut_off,  // its stream wants no more of it
  };

  // Not open() when the kernel has no room to watch the socket. `counts` gets its bytes.
  ClientConnection(uint64_t its_id, world::Poller& poller, world::Accepted accepted,
                   ConnectionEvents& events, ClientCounts& counts);

  void set_stream(std::unique_ptr<ByteStream> stream) { stream_ = std::move(stream); }
  // Nothing more will be called of it; the caller calls on_disconnect() and destroys it.
  std::unique_ptr<ByteStream> take_stream() { return std::move(stream_); }
  bool awaits_search() const { return stream_ != nullptr && stream_->awaits_search(); }
  bool has_stream() const { return stream_ != nullptr; }

  // Asks for one readable(), unless the input has ended.
  void await_input();
  // `buffer` is in use until hand_over().
  void receive(std::span<char> buffer);
  // Gives what was received to the stream; without a stream it is discarded.
  Fate hand_over();
  // Takes the stream's output, unless `bytes_enough` wait already. True: send() is due.
  bool collect(size_t bytes_enough);
  void send(size_t bytes_max) { sent_ = queue_.send_once(socket_.fd(), bytes_max, session_.get()); }
  // receive() and send() as calls of a batch, with their results. REQUIRES: may_join_batch()
  using Call = world::SocketBatch::Call;
  bool may_join_batch() const { return open() && session_ == nullptr; }
  Call receive_call(std::span<char> buffer) const { return {socket_.fd(), wanted_part(buffer)}; }
  void note_received(const Call& call);
  Call send_call(std::span<char> room) const;  // REQUIRES: room.size() == unsent_bytes()
  void note_sent(const Call& call);
  // For a connection without a stream: as much as its socket takes now.
  void send_at_once(std::string_view bytes);
  // Drops what was sent; awaits room for the rest, and input if the stream wants it.
  Fate finish_turn();
  // Says that nothing more will be sent, so that the client reads to the end.
  void shut_sending();
  void close();

  bool open() const { return socket_.is_open(); }
  bool input_ended() const { return input_ended_; }
  // Input and output are both on their last way; a timer limits how long.
  bool leaving() const { return input_ended_ || (stream_ != nullptr && stream_->closed()); }
  bool has_unsent() const { return !queue_.empty(); }
  // Whether anything was sent since the last call.
  bool take_progress() { return std::exchange(progress_, false); }

  void touch() override;
  size_t unsent_bytes() const override { return queue_.bytes(); }
  SocketFacts socket() const override {
    return {.descriptor = socket_.fd(),
            .local = local,
            .tls = session_ != nullptr,
            .certificate_user = certificate_user_,
            .cluster_port = at_cluster_port};
  }

  const uint64_t id;
  std::string local;  // the address that the client has connected to
  bool at_cluster_port = false;
  world::TimerId timer = 0;      // the listener's: linger or drain
  bool listed_readable = false;  // the listener's: it is in that list already
  bool listed_changed = false;   // likewise

 private:
  void on_ready(world::Readiness ready);
  std::span<char> wanted_part(std::span<char> buffer) const;
  void take_output();

  world::Watch socket_;
  const std::unique_ptr<tls::Session> session_;  // null: plaintext
  const std::string certificate_user_;
  ConnectionEvents& events_;
  ClientCounts& counts_;
  std::unique_ptr<ByteStream> stream_;
  bool input_awaited_ = false;  // from await_input() until hand_over()
  bool input_ended_ = false;
  bool writable_ = true;  // false: until the socket says so
  bool progress_ = false;
  const char* buffer_ = nullptr;    // from receive() until hand_over()
  world::Received received_;        // likewise
  world::SendQueue::Attempt sent_;  // from send() until finish_turn()
  world::SendQueue queue_;
};

}  // namespace coterie::server
