// See client_listener.h.
#include "coterie/server/serve/clients/client_listener.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/net/sockets/socket_file.h"
#include "coterie/server/net/sockets/socket_options.h"
#include "coterie/server/net/sockets/tcp_listener.h"
#include "coterie/server/serve/clients/client_connection.h"
#include "coterie/server/serve/clients/client_io.h"
#include "coterie/server/serve/clients/socket_budget.h"

namespace coterie::server {

namespace {

using world::LogLevel;

constexpr int keep_alive_s = 300;
constexpr std::string_view too_many = "-ERR max number of clients reached\r\n";
constexpr const char* tls_only =
    "-ERR this port requires TLS: connect with rediss:// or redis-cli --tls\r\n";

}  // namespace

class ClientListener::Impl final : public ConnectionEvents {
 public:
  Impl(world::NetWorld& world, const ClientPorts& ports, ClientLimits limits, StreamFactory factory)
      : world_(world),
        ports_(ports),
        limits_(limits),
        factory_(std::move(factory)),
        listener_(world.poller(), world.timers(), "clients",
                  [&world](LogLevel level, const std::string& line) { world.log(level, line); }) {}

  void start(world::TlsPort* tls);
  Result<void> accept_at(ClientSockets sockets);
  void shut_down();
  void stop_accepting();

  void readable(ClientConnection& connection) override;
  void changed(ClientConnection& connection) override;

  uint16_t port() const { return ports_.first; }
  uint16_t cluster_port() const { return ports_.cluster; }
  void set_filter(world::ConnectionFilter filter) { listener_.set_filter(std::move(filter)); }
  ClientCounts counts() const;
  bool all_sent() const;
  void set_socket_budget(uint64_t bytes) { sockets_.set_bytes(bytes, clients_); }
  size_t tighten_sockets(bool may_close);

 private:
  void on_accepted(world::Descriptor socket, const world::Endpoint& remote);
  void add_client(world::Accepted accepted);
  void refuse(ClientConnection& connection);
  void hand_over_all();
  void send_all();
  void settle_all();
  void decide(ClientConnection& connection, ClientConnection::Fate fate);
  void set_timer(ClientConnection& connection, Duration patience);
  void drop_stream(ClientConnection& connection);
  void drain(ClientConnection& connection);
  void remove(ClientConnection& connection);

  world::NetWorld& world_;
  const ClientPorts ports_;
  const ClientLimits limits_;
  const StreamFactory factory_;
  world::TcpListener listener_;  // of all addresses
  std::unique_ptr<world::SocketFile> socket_file_;
  std::optional<world::TlsAcceptor> handshakes_;
  uint64_t hooks_ = 0;
  std::map<uint64_t, std::unique_ptr<ClientConnection>> clients_;
  std::map<uint64_t, std::unique_ptr<ClientConnection>> draining_;  // their streams are gone
  std::vector<std::unique_ptr<ClientConnection>> removed_;  // kept while a list below has them
  uint64_t last_id_ = 0;
  std::vector<ClientConnection*> readable_;  // hand_over() is due
  size_t received_ = 0;  // so many of them, the first, have their bytes in the buffer
  std::vector<ClientConnection*> changed_;          // finish_turn() is due
  std::vector<ClientConnection*> settling_;         // those that settle_all() is at
  std::vector<ClientConnection*> sending_;          // those of them that send
  std::vector<std::unique_ptr<ByteStream>> ended_;  // destroyed after the turn
  ClientIo io_{limits_};
  SocketBudget sockets_;
  ClientCounts counts_;
};

void ClientListener::Impl::start(world::TlsPort* tls) {
  io_.start(world_);
  hooks_ = world_.add_hooks(
      {.before_process = [this] { hand_over_all(); }, .after_process = [this] { settle_all(); }});
  if (tls != nullptr) {
    COTERIE_ASSERT(limits_.read_bytes_max >= tls::Session::ample_buffer_bytes);
    handshakes_.emplace(
        world_.poller(), world_.timers(), listener_, *tls,
        world::TlsAcceptor::Owner{
            .what = "a client",
            .plaintext_reply = tls_only,
            .log = [this](LogLevel level, const std::string& line) { world_.log(level, line); },
            .on_accepted = std::bind_front(&Impl::add_client, this),
            .free_places =
                [this] {
                  return limits_.clients_max - std::min(limits_.clients_max, clients_.size());
                }});
  }
}

Result<void> ClientListener::Impl::accept_at(ClientSockets sockets) {
  socket_file_ = std::move(sockets.file);
  COTERIE_CHECK(listener_.adopt(std::move(sockets.listening)));
  listener_.accept(std::bind_front(&Impl::on_accepted, this));
  return {};
}

void ClientListener::Impl::stop_accepting() {
  socket_file_.reset();
  listener_.close();
  if (handshakes_) handshakes_->clear();
}

void ClientListener::Impl::shut_down() {
  stop_accepting();
  world_.remove_hooks(hooks_);
  while (!clients_.empty()) remove(*clients_.begin()->second);
  while (!draining_.empty()) remove(*draining_.begin()->second);
  ended_.clear();
}

void ClientListener::Impl::on_accepted(world::Descriptor socket, const world::Endpoint& remote) {
  if (remote.is_unix()) return add_client({.socket = std::move(socket), .remote = remote});
  const int fd = socket.fd();
  world::set_socket_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  world::set_socket_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  world::set_socket_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, keep_alive_s);
  if (handshakes_ && world::Endpoint::local_of(fd).port() != ports_.plaintext)
    return handshakes_->add(std::move(socket), remote);
  add_client({.socket = std::move(socket), .remote = remote});
}

void ClientListener::Impl::add_client(world::Accepted accepted) {
  const int fd = accepted.socket.fd();
  const world::Endpoint remote = accepted.remote;
  auto owned = std::make_unique<ClientConnection>(++last_id_, world_.poller(), std::move(accepted),
                                                  *this, counts_);
  ClientConnection& connection = *owned;
  if (!connection.open()) return;
  clients_.emplace(connection.id, std::move(owned));
  if (clients_.size() > limits_.clients_max) return refuse(connection);
  ++counts_.accepted;
  sockets_.add(connection, clients_);
  const world::Endpoint local = world::Endpoint::local_of(fd);
  connection.local = world::address_text(fd, local);
  connection.at_cluster_port = !local.is_unix() && local.port() == ports_.cluster;
  connection.set_stream(factory_(world::address_text(fd, remote), connection));
  COTERIE_ASSERT(connection.has_stream());
  changed(connection);  // the stream may have output already, or be closed
}

void ClientListener::Impl::refuse(ClientConnection& connection) {
  COTERIE_COVERAGE_MARK("max number of clients");
  ++counts_.refused;
  connection.send_at_once(too_many);
  drain(connection);
}

void ClientListener::Impl::readable(ClientConnection& connection) {
  if (!std::exchange(connection.listed_readable, true)) readable_.push_back(&connection);
}

void ClientListener::Impl::changed(ClientConnection& connection) {
  if (!std::exchange(connection.listed_changed, true)) changed_.push_back(&connection);
}

void ClientListener::Impl::hand_over_all() {
  if (readable_.empty()) return;
  const Instant until = world::monotonic_now() + limits_.hand_over_time_max;
  auto next = readable_.begin();
  do {
    if (received_ == 0) received_ = io_.receive({next, readable_.end()});
    --received_;
    ClientConnection& connection = **next++;
    connection.listed_readable = false;
    if (connection.open()) decide(connection, connection.hand_over());
  } while (next != readable_.end() && world::monotonic_now() <= until);
  readable_.erase(readable_.begin(), next);
  if (readable_.empty()) return;
  COTERIE_COVERAGE_MARK("clients' bytes left for the next turn");
  world_.want_turn();
}

void ClientListener::Impl::send_all() {
  for (ClientConnection* connection : settling_) {
    if (connection->collect(limits_.send_bytes_shared)) sending_.push_back(connection);
  }
  io_.send(sending_);
  sending_.clear();
}

void ClientListener::Impl::settle_all() {
  settling_.swap(changed_);
  send_all();
  for (ClientConnection* connection : settling_) {
    connection->listed_changed = false;
    if (connection->open()) decide(*connection, connection->finish_turn());
  }
  settling_.clear();
  ended_.clear();
  std::erase_if(removed_, [](const auto& connection) {
    return !connection->listed_readable && !connection->listed_changed;
  });
  if (!changed_.empty()) world_.want_turn();
}

void ClientListener::Impl::decide(ClientConnection& connection, ClientConnection::Fate fate) {
  switch (fate) {
    case ClientConnection::Fate::goes_on:
      if (connection.has_stream() && connection.leaving())
        set_timer(connection, connection.awaits_search() ? limits_.search_linger : limits_.linger);
      return;
    case ClientConnection::Fate::lost:
      return remove(connection);
    case ClientConnection::Fate::ended:
      drop_stream(connection);
      return drain(connection);
    case ClientConnection::Fate::cut_off:
      ++counts_.cut_off;
      sockets_.discard_output(connection);
      return remove(connection);
  }
}

void ClientListener::Impl::set_timer(ClientConnection& connection, Duration patience) {
  if (connection.timer != 0) return;
  const Duration worked = world_.long_work();
  connection.timer =
      world_.call_at(world::monotonic_now() + patience, [this, &connection, patience, worked] {
        connection.timer = 0;
        // Nothing was sent to the client while the node was busy.
        if (connection.has_stream() && world_.long_work() - worked >= patience / 2)
          return set_timer(connection, patience);
        if (connection.has_stream() && patience != limits_.linger && !connection.awaits_search())
          return set_timer(connection, limits_.linger);
        if (connection.has_stream() && connection.take_progress()) {
          COTERIE_COVERAGE_MARK("a client that reads slowly has its time to the end");
          return set_timer(connection, patience);
        }
        if (connection.has_stream()) ++counts_.cut_off;
        remove(connection);
      });
}

// The stream is told at once, and destroyed when no call of it can be under way any more.
void ClientListener::Impl::drop_stream(ClientConnection& connection) {
  std::unique_ptr<ByteStream> stream = connection.take_stream();
  if (stream == nullptr) return;
  stream->on_disconnect();
  ended_.push_back(std::move(stream));
}

// A socket that is closed while bytes of the client are unread is reset, and the client may never
// see our last words. So the client gets a little time to read them and to close first.
void ClientListener::Impl::drain(ClientConnection& connection) {
  if (connection.input_ended() || draining_.size() >= limits_.draining_max)
    return remove(connection);
  world_.cancel(std::exchange(connection.timer, 0));
  draining_.insert(clients_.extract(connection.id));
  connection.shut_sending();
  set_timer(connection, limits_.drain);
  connection.await_input();
}

void ClientListener::Impl::remove(ClientConnection& connection) {
  world_.cancel(std::exchange(connection.timer, 0));
  connection.close();
  auto& owner = draining_.contains(connection.id) ? draining_ : clients_;
  removed_.push_back(std::move(owner.extract(connection.id).mapped()));
  drop_stream(connection);
}

size_t ClientListener::Impl::tighten_sockets(bool may_close) {
  const std::vector<ClientConnection*> largest = sockets_.tighten(clients_);
  if (!may_close || largest.empty()) return 0;
  for (ClientConnection* connection : largest) decide(*connection, ClientConnection::Fate::cut_off);
  world_.want_turn();
  return largest.size();
}

ClientCounts ClientListener::Impl::counts() const {
  ClientCounts result = counts_;
  result.connected = clients_.size();
  return result;
}

bool ClientListener::Impl::all_sent() const {
  for (const auto& [id, connection] : clients_) {
    if (connection->has_unsent()) return false;
  }
  return changed_.empty();
}

ClientListener::ClientListener(world::NetWorld& world, const ClientPorts& ports,
                               ClientLimits limits, StreamFactory factory, world::TlsPort* tls)
    : impl_(std::make_unique<Impl>(world, ports, limits, std::move(factory))) {
  impl_->start(tls);
}

ClientListener::~ClientListener() { impl_->shut_down(); }

Result<void> ClientListener::accept_at(ClientSockets sockets) {
  return impl_->accept_at(std::move(sockets));
}

uint16_t ClientListener::port() const { return impl_->port(); }

uint16_t ClientListener::cluster_port() const { return impl_->cluster_port(); }
ClientCounts ClientListener::counts() const { return impl_->counts(); }

void ClientListener::stop_accepting() { impl_->stop_accepting(); }

void ClientListener::set_filter(world::ConnectionFilter filter) {
  impl_->set_filter(std::move(filter));
}

void ClientListener::set_socket_budget(uint64_t bytes) { impl_->set_socket_budget(bytes); }

size_t ClientListener::tighten_sockets(bool may_close) { return impl_->tighten_sockets(may_close); }

bool ClientListener::all_sent() const { return impl_->all_sent(); }

}  // namespace coterie::server
