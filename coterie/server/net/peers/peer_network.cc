// See peer_network.h.
#include "coterie/server/net/peers/peer_network.h"

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/net/peers/frame_compression.h"
#include "coterie/server/net/peers/incoming_links.h"
#include "coterie/server/net/peers/notices.h"
#include "coterie/server/net/peers/outgoing_link.h"
#include "coterie/server/tls/reloadable.h"

namespace coterie::world {

PeerNetwork::PeerNetwork(NetOptions options, NetworkLoop loop)
    : options_(std::move(options)),
      loop_(std::move(loop)),
      notices_(std::make_unique<Notices>(loop_, options_.peers.attempt_timeout)) {
  loop_.notices = notices_.get();
  if (options_.compression) decompress_before_delivery();
  for (const auto& [node, address] : options_.nodes) {
    if (node == options_.self) continue;
    outgoing_.emplace(node, std::make_unique<OutgoingLink>(options_, loop_, node, address));
  }
  incoming_ = std::make_unique<IncomingLinks>(
      options_, loop_, [this](NodeId peer, bool resumed) { on_welcome(peer, resumed); });
  if (options_.peer_tls.credentials) tls_generation_ = options_.peer_tls.credentials->generation();
}

PeerNetwork::~PeerNetwork() = default;

// A frame that cannot be decompressed is lost, as the node would drop any other malformed one.
void PeerNetwork::decompress_before_delivery() {
  compression_ = std::make_unique<FrameCompression>();
  loop_.deliver = [this, deliver = std::move(loop_.deliver)](NodeId from, Payload frame) {
    Result<Payload> plain = compression_->unpack(std::move(frame));
    if (plain) return deliver(from, *std::move(plain));
    loop_.log(LogLevel::warning,
              fmt::format("malformed frame from node {}: {}", from, plain.error().message));
  };
}

void PeerNetwork::compress_frames_to(NodeId peer, bool on) {
  if (compression_) compression_->use_for(peer, on);
}

CompressedBytes PeerNetwork::compressed_bytes(NodeId peer) const {
  return compression_ ? compression_->bytes(peer) : CompressedBytes();
}

Result<void> PeerNetwork::listen() { return incoming_->listen(); }

Result<void> PeerNetwork::listen_at(std::string_view address) {
  if (!options_.listen.empty()) return {};
  COTERIE_TRY(place, parse_host_port(address));
  if (!options_.may_listen_beyond_loopback && !is_loopback(place.host)) {
    return fail(Fault::invalid,
                "other machines can reach that address, which needs --tls-peer-cert-file or "
                "--insecure-network");
  }
  options_.listen = address;
  const Result<void> opened = incoming_->listen();
  if (!opened) {
    options_.listen.clear();
    return opened;
  }
  loop_.log(LogLevel::info, fmt::format("listening for peers at {}", address));
  if (started_) incoming_->start();
  return {};
}

void PeerNetwork::set_peers(const Peers& peers) {
  notices_->set_own(peers.notice);
  const std::scoped_lock lock(links_mutex_);
  std::erase_if(outgoing_, [&](const auto& one) { return !peers.addresses.contains(one.first); });
  options_.nodes = {{options_.self, options_.listen}};
  options_.other_addresses.clear();
  for (const auto& [node, addresses] : peers.addresses) {
    options_.nodes[node] = addresses.empty() ? "" : addresses.front();
    if (addresses.size() > 1)
      options_.other_addresses[node].assign(addresses.begin() + 1, addresses.end());
    std::unique_ptr<OutgoingLink>& link = outgoing_[node];
    const bool is_new = link == nullptr;
    if (is_new) link = std::make_unique<OutgoingLink>(options_, loop_, node, options_.nodes[node]);
    link->set_addresses(addresses);
    if (is_new && started_) link->start();
  }
  incoming_->drop_strangers();
}

void PeerNetwork::turn_away(NodeId peer) { incoming_->turn_away(peer); }

void PeerNetwork::try_other_address(NodeId peer) {
  const auto found = outgoing_.find(peer);
  if (found != outgoing_.end()) found->second->try_other_address();
}

void PeerNetwork::start() {
  started_ = true;
  incoming_->start();
  for (const auto& [node, link] : outgoing_) link->start();
}

void PeerNetwork::flush() {
  end_if_taken();
  if (options_.peer_tls.credentials) renew_after_reload();
  if (options_.secret && options_.secret->is_demanded != demands_secret_) follow_demand();
  for (const auto& [node, link] : outgoing_) link->flush();
}

void PeerNetwork::on_welcome(NodeId peer, bool resumed) {
  OutgoingLink& link = *outgoing_.at(peer);
  if (incoming_->encrypted(peer)) link.prefer_tls();
  link.hurry();
  // Replies may have been lost. This makes the node ask again, without waiting for a timeout.
  if (resumed && link.up()) loop_.link_changed(peer, LinkChange::outgoing_up);
}

// No link may outlive the authority that vouched for it, so all of them are made again.
void PeerNetwork::renew_after_reload() {
  const uint64_t generation = options_.peer_tls.credentials->generation();
  if (std::exchange(tls_generation_, generation) == generation) return;
  incoming_->renew();
  for (const auto& [node, link] : outgoing_) link->renew();
}

void PeerNetwork::follow_demand() {
  demands_secret_ = options_.secret->is_demanded;
  if (!demands_secret_) return;
  incoming_->drop_unproven();
  for (const auto& [node, link] : outgoing_) {
    if (link->lacks_proof()) link->break_off("it has not proved that it has the password");
  }
}

std::string PeerNetwork::tls_info() const {
  if (!options_.peer_tls.credentials) return {};
  const auto state = [](bool up, bool encrypted) {
    return encrypted ? "tls" : up ? "plaintext" : "down";
  };
  std::string links;
  bool all_encrypted = true;
  for (const auto& [node, link] : outgoing_) {
    all_encrypted = all_encrypted && link->encrypted() && incoming_->encrypted(node);
    links += fmt::format("tls_peer_link{}:outgoing={},incoming={}\r\n", node,
                         state(link->up(), link->encrypted()),
                         state(incoming_->connected(node), incoming_->encrypted(node)));
  }
  return fmt::format("tls_peer_mode:{}\r\ntls_peer_links_encrypted:{}\r\n{}",
                     options_.peer_tls.optional ? "optional" : "required",
                     all_encrypted ? "yes" : "no", links);
}

// It is this process that is one too many when peers know a live one with its id and nobody wants
// to hear it. It does not go by the first such answers: the one that is known may just have ended.
void PeerNetwork::end_if_taken() {
  size_t taken = 0;
  bool welcome = false;
  for (const auto& [node, link] : outgoing_) {
    taken += link->taken() ? 1 : 0;
    welcome |= link->up();
  }
  if (taken == 0 || welcome || taken * 2 < outgoing_.size()) return taken_since_.reset();
  const Instant now = loop_.now();
  if (!taken_since_) taken_since_ = now;
  if (now - *taken_since_ < options_.peers.taken_patience) return;
  COTERIE_COVERAGE_MARK("this node's id is taken");
  loop_.id_is_taken(fmt::format(
      "node {} is taken: {} of its {} peers are connected to another process with this id. Stop "
      "that one first, or give this one its own --node",
      options_.self, taken, outgoing_.size()));
}

uint16_t PeerNetwork::port() const { return incoming_->port(); }

void PeerNetwork::set_address(NodeId peer, std::string address) {
  const auto found = outgoing_.find(peer);
  COTERIE_ASSERT(found != outgoing_.end());
  found->second->set_addresses({std::move(address)});
}

void PeerNetwork::break_link(NodeId peer) {
  const auto found = outgoing_.find(peer);
  if (found != outgoing_.end()) found->second->break_off("broken on request");
}

void PeerNetwork::send(NodeId to, std::vector<Payload> parts) {
  if (compression_) compression_->pack(to, parts);
  const auto found = outgoing_.find(to);
  if (found != outgoing_.end()) found->second->send(std::move(parts));
}

void PeerNetwork::send_sign(NodeId to, std::string_view sign) {
  const std::scoped_lock lock(links_mutex_);
  const auto found = outgoing_.find(to);
  if (found == outgoing_.end()) return;
  // The peer may be busy too, and the loop cannot hear of that now.
  found->second->wire().be_patient();
  found->second->wire().send_sign(sign);
}

void PeerNetwork::peer_is_busy(NodeId peer) {
  const auto found = outgoing_.find(peer);
  if (found != outgoing_.end()) found->second->wire().be_patient();
}

bool PeerNetwork::connected(NodeId to) const {
  const auto found = outgoing_.find(to);
  return found != outgoing_.end() && found->second->up();
}

uint64_t PeerNetwork::queued_bytes(NodeId to) const {
  const auto found = outgoing_.find(to);
  return found == outgoing_.end() ? 0 : found->second->queued_bytes();
}

}  // namespace coterie::world
