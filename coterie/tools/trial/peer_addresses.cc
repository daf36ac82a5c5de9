// See peer_addresses.h.
#include "coterie/tools/trial/peer_addresses.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/node/messages/wire.h"
#include "coterie/tools/trial/cluster/sent_frames.h"

namespace coterie::trial {

class PeerAddresses::AddressedWorld final : public world::World, public world::Network {
 public:
  AddressedWorld(PeerAddresses& addresses, world::World& inner, NodeId node)
      : addresses_(addresses), inner_(inner), node_(node) {}

  Now now() const override { return inner_.now(); }
  uint64_t entropy() override { return inner_.entropy(); }
  world::Disk& disk() override { return inner_.disk(); }
  world::Network& network() override { return *this; }
  void wake_at(Instant when) override { inner_.wake_at(when); }
  void want_turn() override { inner_.want_turn(); }
  void log(world::LogLevel level, std::string_view line) override { inner_.log(level, line); }
  void stop(std::string_view reason) override { inner_.stop(reason); }
  void set_busy_signs(world::BusySigns signs) override { inner_.set_busy_signs(std::move(signs)); }
  void set_busy_mark(uint64_t mark) override { inner_.set_busy_mark(mark); }
  Duration long_work() const override { return inner_.long_work(); }

  void send(NodeId to, std::vector<Payload> parts) override {
    if (addresses_.reaches(node_, to)) return inner_.network().send(to, std::move(parts));
    for (std::vector<Payload>& frame : frames_in(parts)) {
      if (is_notice(frame)) inner_.network().send(to, std::move(frame));
    }
  }
  bool connected(NodeId to) const override { return inner_.network().connected(to); }
  uint64_t queued_bytes(NodeId to) const override { return inner_.network().queued_bytes(to); }
  void set_peers(const world::Peers& peers) override { addresses_.peers_[node_] = peers; }

 private:
  static bool is_notice(const std::vector<Payload>& parts) {
    if (parts.size() != 1) return false;
    const auto frame = node::decode_frame(parts[0]);
    const auto* message = frame ? std::get_if<node::NodeMessage>(&*frame) : nullptr;
    return message != nullptr && std::holds_alternative<node::RosterNotice>(*message);
  }

  PeerAddresses& addresses_;
  world::World& inner_;
  NodeId node_;
};

PeerAddresses::PeerAddresses() = default;
PeerAddresses::~PeerAddresses() = default;

world::World& PeerAddresses::world_for(world::World& world, const node::NodeOptions& options) {
  world::Peers& peers = peers_[options.node] = {};
  for (const auto& [node, address] : options.named) peers.addresses[node] = {address};
  std::unique_ptr<AddressedWorld>& addressed = worlds_[options.node];
  if (!addressed) addressed = std::make_unique<AddressedWorld>(*this, world, options.node);
  return *addressed;
}

std::string PeerAddresses::of(NodeId node) const {
  const auto moved = moved_.find(node);
  return moved != moved_.end() ? moved->second : fmt::format("node-{}:7579", node);
}

bool PeerAddresses::reaches(NodeId from, NodeId to) const {
  const auto& known = peers_.at(from).addresses;
  const auto peer = known.find(to);
  return peer != known.end() && std::ranges::count(peer->second, of(to)) > 0;
}

}  // namespace coterie::trial
