// See incoming_links.h.
#include "coterie/server/net/peers/incoming_links.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/net/peers/notices.h"
#include "coterie/server/net/peers/peer_secret.h"
#include "coterie/server/net/peers/peer_tls.h"
#include "coterie/server/net/peers/peer_wire.h"
#include "coterie/server/net/peers/slow_link_watch.h"
#include "coterie/server/net/sockets/address.h"
#include "coterie/server/net/sockets/socket_options.h"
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
                 const ConnectionPtr self = shared_from_this();
                 // The poller does not know of plaintext that waits in the session.
                 do {
                   if (peer) {
                     links.receive_frames(self);
                   } else {
                     links.receive_preamble(self);
                   }
                 } while (session && socket.is_open() && session->has_buffered_input());
               }),
        remote(std::move(the_remote)),
        decoder(frame_bytes_max) {}

  Watch socket;
  std::unique_ptr<tls::Session> session;  // null: plaintext
  const std::string remote;
  NodeId peer;  // 0: not identified
  uint64_t process = 0;
  Instant heard_at;
  TimerId timer = 0;  // unidentified: the end of patience; identified: the renewal
  std::array<char, preamble_bytes + response_bytes> preamble{};
  size_t preamble_received = 0;
  SecretExchange exchange;
  PeerSecret::Proof proof = PeerSecret::Proof::none;
  FrameDecoder decoder;
  SlowLinkWatch watch;
};

IncomingLinks::IncomingLinks(const NetOptions& options, NetworkLoop& loop, OnWelcome on_welcome)
    : options_(options),
      loop_(loop),
      on_welcome_(std::move(on_welcome)),
      listener_(loop.poller, loop.timers, "peers", loop.log) {
  if (!options.peer_tls.credentials) return;
  tls_port_.credentials = options.peer_tls.credentials;
  tls_port_.client_certificates = tls::ClientCertificates::required;
  tls_port_.accepts_plaintext = options.peer_tls.optional;
  tls_port_.holds_listener = false;
  tls_port_.unfinished_max = static_cast<size_t>(std::max(options.peers.unidentified_max, 2));
  tls_port_.timeout = std::max(options.peers.identify_timeout, options.peers.attempt_timeout);
  const auto refusal =
      encode_answer({.answer_code = AnswerCode::tls_required, .from = options.self});
  acceptor_.emplace(loop.poller, loop.timers, listener_, tls_port_,
                    TlsAcceptor::Owner{.what = "a peer",
                                       .plaintext_reply = {refusal.data(), refusal.size()},
                                       .log = loop.log,
                                       .on_accepted = [this](Accepted accepted) {
                                         on_secured(std::move(accepted));
                                       }});
}

IncomingLinks::~IncomingLinks() = default;

Result<void> IncomingLinks::listen() {
  if (options_.listen.empty()) return {};
  COTERIE_TRY(address, parse_host_port(options_.listen));
  return listener_.open(address);
}

void IncomingLinks::start() {
  listener_.set_filter(options_.filter);
  listener_.accept(std::bind_front(&IncomingLinks::on_accepted, this));
}

bool IncomingLinks::encrypted(NodeId peer) const {
  const auto found = identified_.find(peer);
  return found != identified_.end() && found->second->session != nullptr;
}

void IncomingLinks::renew() {
  static constexpr const char* reason = "the certificates were reloaded";
  acceptor_->clear();
  while (!unidentified_.empty()) close(ConnectionPtr(unidentified_.front()), reason);
  for (const auto& [peer, connection] : identified_) {
    if (connection->timer != 0) continue;
    connection->timer = loop_.timers.at(loop_.now() + renewal_delay(options_, peer),
                                        [this, old = connection] { retire(old, reason); });
  }
}

void IncomingLinks::drop_strangers() {
  const auto is_stranger = [&](const auto& one) { return !options_.nodes.contains(one.first); };
  for (const auto& one : std::map(identified_)) {
    if (is_stranger(one)) close(one.second, "it is no member any more");
  }
  std::erase_if(turned_away_, is_stranger);
}

void IncomingLinks::drop_unproven() {
  for (const auto& [peer, connection] : std::map(identified_)) {
    if (connection->proof == PeerSecret::Proof::none)
      close(connection, "it has not proved that it has the password");
  }
}

void IncomingLinks::turn_away(NodeId peer) {
  const auto found = identified_.find(peer);
  if (found == identified_.end()) return;
  turned_away_[peer] = found->second->process;
  close(ConnectionPtr(found->second), "it has the data of a node that was removed");
}

void IncomingLinks::on_accepted(Descriptor socket, const Endpoint& remote) {
  if (acceptor_) return acceptor_->add(std::move(socket), remote);
  if (unidentified_.size() >= static_cast<size_t>(options_.peers.unidentified_max)) {
    COTERIE_COVERAGE_MARK("too many unidentified peer connections");
    if (loop_.now() < complain_at_) return;
    complain_at_ = loop_.now() + complaint_interval;
    loop_.log(LogLevel::warning,
              fmt::format("peer connection from {} closed: {} others have not said who they are",
                          remote.host_port().text(), unidentified_.size()));
    return;
  }
  await_preamble({.socket = std::move(socket), .remote = remote});
}

// The acceptor has the descriptors that are set aside for strangers, so only a few can wait here. A
// peer's preamble follows its handshake at once: the connection that has waited longest makes room,
// and one in plaintext first.
void IncomingLinks::on_secured(Accepted accepted) {
  if (!unidentified_.empty() && unidentified_.size() >= options_.nodes.size()) {
    const auto has_certificate = [](const ConnectionPtr& one) { return one->session != nullptr; };
    close(ConnectionPtr(*std::ranges::min_element(unidentified_, {}, has_certificate)),
          "it did not say who it is, and others wait");
  }
  await_preamble(std::move(accepted));
}

void IncomingLinks::await_preamble(Accepted accepted) {
  set_peer_socket_options(accepted.socket.fd(), options_.peers.silent_timeout);
  auto connection = std::make_shared<Connection>(*this, accepted.remote.host_port().text());
  if (!connection->socket.open(std::move(accepted.socket), {.read = true})) return;
  connection->session = std::move(accepted.session);
  unidentified_.push_back(connection);
  connection->timer =
      loop_.timers.at(loop_.now() + options_.peers.identify_timeout, [this, connection] {
        connection->timer = 0;
        close(connection, "it did not say who it is");
      });
}

void IncomingLinks::receive_preamble(const ConnectionPtr& connection) {
  const size_t expected = preamble_bytes + (connection->exchange.has_begun() ? response_bytes : 0);
  const Received received = receive_some(
      connection->socket.fd(), connection->session.get(),
      std::span(connection->preamble).first(expected).subspan(connection->preamble_received));
  if (received.ended) return close(connection, received.reason());
  connection->preamble_received += received.bytes;
  on_preamble(connection);
}

// The dialler of another version may send a shorter preamble: it is told as soon as that is known.
void IncomingLinks::on_preamble(const ConnectionPtr& connection) {
  const std::string_view received(connection->preamble.data(), connection->preamble_received);
  if (received.size() < opening_bytes) return;
  const Result<uint16_t> version = decode_version(received.substr(0, opening_bytes));
  if (!version && !acceptor_ && tls::begins_handshake(received.front()))
    return close(connection, "it speaks TLS, and this node has no --tls-peer-cert-file");
  if (!version) return close(connection, "not a Coterie node: is a client using the peers' port?");
  if (*version != peer_protocol_version) {
    answer(connection, AnswerCode::other_version);
    return close(connection, fmt::format("it speaks version {} of the peer protocol, we speak {}",
                                         *version, peer_protocol_version));
  }
  if (received.size() < preamble_bytes) return;
  const Result<Preamble> preamble = decode_preamble(received.substr(0, preamble_bytes));
  COTERIE_ASSERT(preamble.has_value());
  if (awaits_response(connection, *preamble)) return;
  if (options_.secret && connection->proof == PeerSecret::Proof::none) {
    const LocalOwner owner = owner_of_other_end(connection->socket.fd());
    if (!options_.secret->trusts(owner)) {
      if (owner == LocalOwner::nobody) return close(connection, "it has not waited for an answer");
      answer(connection, AnswerCode::other_account);
      return close(connection, std::string(other_account_text));
    }
  }
  const AnswerCode answer_code = judge(*preamble, *connection);
  answer(connection, answer_code);
  const NodeId from = preamble->from;
  const auto refuse = [&](const std::string& reason) {
    if (!preamble->takes_notice) return close(connection, reason);
    // A notice that was meant for another node is dropped.
    exchange_notices(connection, answer_code == AnswerCode::other_target ? NodeId() : from, reason);
  };
  switch (answer_code) {
    case AnswerCode::other_target:
      return refuse(fmt::format("node {} wants to reach node {}; this is node {}", from,
                                preamble->to, options_.self));
    case AnswerCode::unknown_node:
      return refuse(fmt::format("it says it is node {}, which {}", from,
                                from == options_.self ? "we are" : "is not in our cluster"));
    case AnswerCode::wrong_certificate:
      return close(connection,
                   fmt::format("it says it is node {}, but {}", from,
                               check_member(*connection->session, from, options_).error().message));
    case AnswerCode::wrong_secret:
      return close(connection,
                   fmt::format("it says it is node {}, but lacks the cluster's password", from));
    case AnswerCode::taken:
      COTERIE_COVERAGE_MARK("two processes say they are one node");
      return refuse(fmt::format("it says it is node {}, as does {}, which stays", from,
                                identified_.at(from)->remote));
    default:
      connection->process = preamble->process;
      return welcome(connection, from);
  }
}

// False: `proof` is settled.
bool IncomingLinks::awaits_response(const ConnectionPtr& connection, const Preamble& preamble) {
  if (connection->session) connection->proof = PeerSecret::Proof::newest_key;
  if (connection->session || !preamble.has_secret || !options_.secret) return false;
  const std::string_view received(connection->preamble.data(), connection->preamble_received);
  if (!connection->exchange.has_begun()) {
    const auto head = encode_answer({.answer_code = AnswerCode::challenge, .from = options_.self});
    send_some(connection->socket.fd(), nullptr,
              std::string(head.data(), head.size()) + connection->exchange.challenge(received));
  }
  if (received.size() < connection->preamble.size()) return true;
  connection->proof =
      connection->exchange.check_response(*options_.secret, received.substr(preamble_bytes));
  return false;
}

// A stranger has no host to compare, so only a certificate with its node name speaks for it.
void IncomingLinks::exchange_notices(const ConnectionPtr& connection, NodeId from,
                                     const std::string& reason) {
  const bool proven = from != options_.self &&
                      (!connection->session || check_member(*connection->session, from, options_));
  forget_unidentified(connection, reason);
  loop_.notices->exchange(connection->socket.release(), std::move(connection->session),
                          proven ? from : NodeId());
}

void IncomingLinks::forget_unidentified(const ConnectionPtr& connection,
                                        const std::string& reason) {
  loop_.timers.cancel(std::exchange(connection->timer, 0));
  unidentified_.remove(connection);
  loop_.log(LogLevel::warning,
            fmt::format("peer connection from {} closed: {}", connection->remote, reason));
}

AnswerCode IncomingLinks::judge(const Preamble& preamble, const Connection& connection) const {
  const tls::Session* session = connection.session.get();
  if (options_.secret && options_.secret->is_demanded &&
      connection.proof == PeerSecret::Proof::none)
    return AnswerCode::wrong_secret;
  if (preamble.to != options_.self) return AnswerCode::other_target;
  if (preamble.from == options_.self || !options_.nodes.contains(preamble.from))
    return AnswerCode::unknown_node;
  if (session != nullptr && !check_member(*session, preamble.from, options_))
    return AnswerCode::wrong_certificate;
  const auto barred = turned_away_.find(preamble.from);
  if (barred != turned_away_.end() && barred->second == preamble.process)
    return AnswerCode::unknown_node;
  const auto known = identified_.find(preamble.from);
  if (known == identified_.end() || known->second->process == preamble.process)
    return AnswerCode::welcome;
  const bool alive = loop_.now() - known->second->heard_at < options_.peers.alive_within;
  return alive ? AnswerCode::taken : AnswerCode::welcome;
}

// An empty socket takes so few bytes; one that does not is broken, and that shows itself.
void IncomingLinks::answer(const ConnectionPtr& connection, AnswerCode answer_code) {
  const auto head = encode_answer({.answer_code = answer_code, .from = options_.self});
  std::string bytes(head.data(), head.size());
  if (connection->exchange.has_begun()) bytes += connection->exchange.confirmation(bytes);
  send_some(connection->socket.fd(), connection->session.get(), bytes);
}

void IncomingLinks::welcome(const ConnectionPtr& connection, NodeId peer) {
  loop_.timers.cancel(std::exchange(connection->timer, 0));
  unidentified_.remove(connection);
  connection->peer = peer;
  connection->heard_at = loop_.now();
  const auto older = identified_.find(peer);
  if (older != identified_.end()) {
    COTERIE_COVERAGE_MARK("peer's newer connection replaces its older");
    const ConnectionPtr replaced = older->second;
    const std::string reason = "a newer one replaces it";
    if (acceptor_) {
      retire(replaced, reason);
    } else {
      close(replaced, reason);
    }
  }
  bool resumed = false;
  if (const auto retired = retired_.extract(peer)) {
    loop_.timers.cancel(retired.mapped().timer);
    resumed = retired.mapped().process == connection->process;
    if (!resumed) loop_.link_changed(peer, LinkChange::incoming_down);
  }
  identified_.emplace(peer, connection);
  if (options_.secret) options_.secret->proofs[peer] = connection->proof;
  buffer_.resize(receive_bytes);
  on_welcome_(peer, resumed);
}

// A TLS session yields less than a socket in one read, and a turn should take as much of either.
void IncomingLinks::receive_frames(const ConnectionPtr& connection) {
  for (size_t total = 0; total < receive_bytes && connection->socket.is_open();) {
    const size_t bytes = receive_once(connection);
    if (!connection->session || bytes < tls::Session::ample_buffer_bytes) return;
    total += bytes;
  }
}

size_t IncomingLinks::receive_once(const ConnectionPtr& connection) {
  const Received received =
      receive_some(connection->socket.fd(), connection->session.get(), buffer_);
  if (received.ended) {
    close(connection, received.reason());
    return 0;
  }
  connection->heard_at = loop_.now();
  connection->decoder.feed({buffer_.data(), received.bytes});
  while (connection->socket.is_open()) {
    Result<std::optional<Payload>> next = connection->decoder.next();
    if (!next) {
      COTERIE_COVERAGE_MARK("peer's stream cannot be trusted");
      close(connection, next.error().message);
      break;
    }
    if (!*next) break;
    loop_.deliver(connection->peer, std::move(**next));
  }
  // A part of a TLS record yields no bytes.
  const bool within_frame = connection->decoder.has_rest() || received.bytes == 0;
  if (connection->socket.is_open() && connection->watch.on_read(within_frame, connection->heard_at))
    loop_.link_is_slow(connection->peer);
  return received.bytes;
}

void IncomingLinks::close(const ConnectionPtr& connection, const std::string& reason) {
  if (!connection->socket.is_open()) return;
  loop_.timers.cancel(std::exchange(connection->timer, 0));
  connection->socket.close();
  if (!connection->peer) return forget_unidentified(connection, reason);
  identified_.erase(connection->peer);
  if (options_.secret) options_.secret->proofs.erase(connection->peer);
  loop_.log(LogLevel::info,
            fmt::format("node {}'s connection to us closed: {}", connection->peer, reason));
  if (!retired_.contains(connection->peer))
    loop_.link_changed(connection->peer, LinkChange::incoming_down);
}

// Closes a connection for a reason that says nothing of the peer's health. A follower that heard of it
// at once would stand for election, so it is reported only if the same process does not come back.
void IncomingLinks::retire(const ConnectionPtr& connection, const std::string& reason) {
  const NodeId peer = connection->peer;
  const TimerId timer = loop_.timers.at(loop_.now() + options_.peers.attempt_timeout, [this, peer] {
    retired_.erase(peer);
    loop_.link_changed(peer, LinkChange::incoming_down);
  });
  retired_[peer] = {.process = connection->process, .timer = timer};
  close(connection, reason);
}

}  // namespace coterie::world
