// See incoming_links.h.
#include "coterie/server/net/incoming_links.h"

#include <array>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/net/address.h"
#include "coterie/server/net/socket_options.h"
#include "coterie/server/world/frame.h"

namespace coterie::world {

namespace {

constexpr size_t receive_bytes = 256u << 10;
constexpr Duration complaint_interval = seconds(10);  // of too many connections

}  // namespace

struct IncomingLinks::Connection : std::enable_shared_from_this<Connection> {
  Connection(IncomingLinks& links, std::string the_remote)
      : socket(links.loop_.poller,
               [this, &links](Readiness) {
                 if (!peer) return links.receive_preamble(shared_from_this());
                 links.receive_frames(shared_from_this());
               }),
        remote(std::move(the_remote)),
        decoder(frame_bytes_max) {}

  Watch socket;
  const std::string remote;
  NodeId peer;  // 0: not identified
  uint64_t process = 0;
  Instant heard_at;
  TimerId timer = 0;  // unidentified: the end of patience
  std::array<char, preamble_bytes> preamble{};
  size_t preamble_received = 0;
  FrameDecoder decoder;
};

IncomingLinks::IncomingLinks(const NetOptions& options, NetworkLoop& loop,
                             std::function<void(NodeId)> on_welcome)
    : options_(options),
      loop_(loop),
      on_welcome_(std::move(on_welcome)),
      listener_(loop.poller, loop.timers, "peers", loop.log) {}

IncomingLinks::~IncomingLinks() = default;

Result<void> IncomingLinks::listen() {
  if (options_.listen.empty()) return {};
  COTERIE_TRY(address, parse_host_port(options_.listen));
  return listener_.open(address);
}

void IncomingLinks::start() {
  listener_.accept(std::bind_front(&IncomingLinks::on_accepted, this));
}

void IncomingLinks::on_accepted(Descriptor socket, const Endpoint& remote) {
  if (unidentified_.size() >= static_cast<size_t>(options_.peers.unidentified_max)) {
    COTERIE_COVERAGE_MARK("too many unidentified peer connections");
    if (loop_.now() < complain_at_) return;
    complain_at_ = loop_.now() + complaint_interval;
    loop_.log(LogLevel::warning,
              fmt::format("peer connection from {} closed: {} others have not said who they are",
                          remote.host_port().text(), unidentified_.size()));
    return;
  }
  set_peer_socket_options(socket.fd(), options_.peers.silent_timeout);
  auto connection = std::make_shared<Connection>(*this, remote.host_port().text());
  if (!connection->socket.open(std::move(socket), {.read = true})) return;
  unidentified_.push_back(connection);
  connection->timer =
      loop_.timers.at(loop_.now() + options_.peers.identify_timeout, [this, connection] {
        connection->timer = 0;
        close(connection, "it did not say who it is");
      });
}

void IncomingLinks::receive_preamble(const ConnectionPtr& connection) {
  const Received received =
      receive_some(connection->socket.fd(),
                   std::span(connection->preamble).subspan(connection->preamble_received));
  if (received.ended) return close(connection, received.reason());
  connection->preamble_received += received.bytes;
  on_preamble(connection);
}

// The dialler of another version may send a shorter preamble: it is told as soon as that is known.
void IncomingLinks::on_preamble(const ConnectionPtr& connection) {
  const std::string_view received(connection->preamble.data(), connection->preamble_received);
  if (received.size() < opening_bytes) return;
  const Result<uint16_t> version = decode_version(received.substr(0, opening_bytes));
  if (!version) return close(connection, "not a Coterie node: is a client using the peers' port?");
  if (*version != peer_protocol_version) {
    answer(connection, Verdict::other_version);
    return close(connection, fmt::format("it speaks version {} of the peer protocol, we speak {}",
                                         *version, peer_protocol_version));
  }
  if (received.size() < preamble_bytes) return;
  const Result<Preamble> preamble = decode_preamble(received);
  COTERIE_ASSERT(preamble.has_value());
  const Verdict verdict = judge(*preamble);
  answer(connection, verdict);
  const NodeId from = preamble->from;
  switch (verdict) {
    case Verdict::other_target:
      return close(connection, fmt::format("node {} wants to reach node {}; this is node {}", from,
                                           preamble->to, options_.self));
    case Verdict::unknown_node:
      return close(connection,
                   fmt::format("it says it is node {}, which {}", from,
                               from == options_.self ? "we are" : "is not in our cluster"));
    case Verdict::taken:
      COTERIE_COVERAGE_MARK("two processes say they are one node");
      return close(connection, fmt::format("it says it is node {}, as does {}, which stays", from,
                                           identified_.at(from)->remote));
    default:
      connection->process = preamble->process;
      return welcome(connection, from);
  }
}

Verdict IncomingLinks::judge(const Preamble& preamble) const {
  if (preamble.to != options_.self) return Verdict::other_target;
  if (preamble.from == options_.self || !options_.nodes.contains(preamble.from))
    return Verdict::unknown_node;
  const auto known = identified_.find(preamble.from);
  if (known == identified_.end() || known->second->process == preamble.process)
    return Verdict::welcome;
  const bool alive = loop_.now() - known->second->heard_at < options_.peers.alive_within;
  return alive ? Verdict::taken : Verdict::welcome;
}

// An empty socket takes so few bytes; one that does not is broken, and that shows itself.
void IncomingLinks::answer(const ConnectionPtr& connection, Verdict verdict) {
  const auto bytes = encode_answer({.verdict = verdict, .from = options_.self});
  ::send(connection->socket.fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
}

void IncomingLinks::welcome(const ConnectionPtr& connection, NodeId peer) {
  loop_.timers.cancel(std::exchange(connection->timer, 0));
  unidentified_.remove(connection);
  connection->peer = peer;
  connection->heard_at = loop_.now();
  const auto older = identified_.find(peer);
  if (older != identified_.end()) {
    COTERIE_COVERAGE_MARK("peer's newer connection replaces its older");
    close(ConnectionPtr(older->second), "a newer one replaces it");
  }
  identified_.emplace(peer, connection);
  buffer_.resize(receive_bytes);
  on_welcome_(peer);
}

void IncomingLinks::receive_frames(const ConnectionPtr& connection) {
  const Received received = receive_some(connection->socket.fd(), buffer_);
  if (received.ended) return close(connection, received.reason());
  connection->heard_at = loop_.now();
  connection->decoder.feed({buffer_.data(), received.bytes});
  while (connection->socket.is_open()) {
    Result<std::optional<Payload>> next = connection->decoder.next();
    if (!next) {
      COTERIE_COVERAGE_MARK("peer's stream cannot be trusted");
      return close(connection, next.error().message);
    }
    if (!*next) break;
    loop_.deliver(connection->peer, std::move(**next));
  }
}

void IncomingLinks::close(const ConnectionPtr& connection, const std::string& reason) {
  if (!connection->socket.is_open()) return;
  loop_.timers.cancel(std::exchange(connection->timer, 0));
  connection->socket.close();
  if (!connection->peer) {
    unidentified_.remove(connection);
    loop_.log(LogLevel::warning,
              fmt::format("peer connection from {} closed: {}", connection->remote, reason));
    return;
  }
  identified_.erase(connection->peer);
  loop_.log(LogLevel::info,
            fmt::format("node {}'s connection to us closed: {}", connection->peer, reason));
  loop_.link_changed(connection->peer, LinkChange::incoming_down);
}

}  // namespace coterie::world
