// The paths of a node's frames. Usually a frame takes the direct link. If that alone is broken, frames
// take a detour through a third node, and the groups see a link that works
// (docs/decisions/0101-slow-and-broken-links.md).
//
// The receiver decides, so each direction is mended by itself. A node that no longer hears a peer tells
// it so through the others. The peer sends through the first that has passed this on, for as long as the
// complaints continue, and keeps probing the direct link.
//
// Likewise only the receiver can see that a link is slow, so it tells the sender.
//
// In a sharded cluster, the frames of one turn for one peer take their path together, as a bundle.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "coterie/server/node/links/latencies.h"
#include "coterie/server/node/links/outbox.h"
#include "coterie/server/node/messages/bundle.h"
#include "coterie/server/world/world.h"

namespace coterie::node {

bool is_about_a_path(const Payload& frame);

class PeerPaths final : public world::Network {
 public:
  // The first three are as in world::Process, for whole paths. A slow one is reported at both ends.
  struct Owner {
    std::function<void(NodeId, Payload)> on_frame;
    std::function<void(NodeId, world::LinkChange)> on_link;
    std::function<void(NodeId)> on_slow_link;
    std::function<std::vector<NodeId>()> peers;
    std::function<bool(NodeId)> knows_paths;        // it is a peer whose Hello was taken
    const DurationHistogram* sync_times = nullptr;  // of the node, for its pings
  };
  struct Options {
    NodeId self;
    Duration silence_max;  // of a link that works
    bool asks_for_detours = false;
    std::optional<Duration> distant_from = {};  // as for Latencies. None: it sends no pings
  };

  // `world` outlives it. Until set_owner(), it can only be used as a network.
  PeerPaths(world::World& world, const Options& options)
      : world_(world), links_(world.network()), options_(options) {}
  void set_owner(Owner owner) { owner_ = std::move(owner); }

  // What the world reports of the direct links.
  void on_frame(NodeId from, Payload frame);
  void on_link(NodeId peer, world::LinkChange change);
  void on_slow_link(NodeId from);
  void tend();  // in each turn; it needs no turns of its own
  // Sends the frames of this turn. Once it was called with `bundles_next_turn`, it must end every turn.
  void end_turn(bool bundles_next_turn);

  NodeId next_hop(NodeId to) const;  // `to` itself, unless there is a detour

  void send(NodeId to, std::vector<Payload> parts) override;
  bool connected(NodeId to) const override { return links_.connected(next_hop(to)); }
  uint64_t queued_bytes(NodeId to) const override;
  void peer_is_busy(NodeId peer) override { links_.peer_is_busy(peer); }
  bool takes_compressed_frames() const override { return links_.takes_compressed_frames(); }
  void compress_frames_to(NodeId peer, bool on) override { links_.compress_frames_to(peer, on); }
  world::CompressedBytes compressed_bytes(NodeId peer) const override {
    return links_.compressed_bytes(peer);
  }
  world::Latency latency(NodeId node) const override { return latencies_.of(node); }
  void set_peers(const world::Peers& peers) override {
    send_bundles();
    links_.set_peers(peers);
  }
  Result<void> listen_at(std::string_view address) override { return links_.listen_at(address); }
  void turn_away(NodeId peer) override {
    send_bundles();
    links_.turn_away(peer);
  }
  void try_other_address(NodeId peer) override { links_.try_other_address(peer); }

 private:
  // These numbers are format (docs/formats/frame.md).
  enum class Purpose : char { carry, complaint, probe, probe_answer, slow, loss, ping, pong };
  struct Path {
    Instant heard_at;    // on the direct link, as of the last look
    bool heard = false;  // since then
    NodeId via = {};     // our frames go through that node; 0: directly
    Instant complained_at = {};
    size_t complaints = 0;                      // that this node has sent
    NodeId arrives_via = {};                    // its last frame came through that node
    std::map<NodeId, Instant> carried_to = {};  // when this node last passed its frames on
    Outbox outbox = {};
  };

  static Payload header(Purpose purpose, NodeId origin, NodeId target);
  void tell(NodeId peer, Purpose purpose, NodeId hop);
  Path* find(NodeId peer);
  void send_now(NodeId to, std::vector<Payload> parts);
  void send_bundles();
  void deliver(NodeId from, Payload frame);
  bool hears(const Path& path, Instant now) const {
    return path.heard || now - path.heard_at < options_.silence_max;
  }
  void pass_on(Purpose purpose, NodeId origin, NodeId target, Payload frame);
  void take(Purpose purpose, NodeId origin, NodeId hop, Payload body);
  void report_slow_path(NodeId peer, NodeId hop);
  void complain_to(NodeId peer, Path& path, Instant now);
  void end_detour(NodeId peer, Path& path);
  void send_ping(NodeId peer, Purpose purpose, const Ping& ping);

  world::World& world_;
  world::Network& links_;
  const Options options_;
  Owner owner_;
  Latencies latencies_{options_.self, options_.distant_from.value_or(Duration{INT64_MAX})};
  std::map<NodeId, Path> paths_;
  Instant look_at_{INT64_MIN};
  bool bundles_ = false;
  bool holds_frames_ = false;  // it bundles, and a turn is under way
};

// The world as the groups of a node see it: its network is a PeerPaths.
class WorldWithPaths final : public world::World {
 public:
  WorldWithPaths(world::World& world, const PeerPaths::Options& options)
      : world_(world), paths_(world, options) {}

  PeerPaths& network() override { return paths_; }
  Now now() const override { return world_.now(); }
  uint64_t entropy() override { return world_.entropy(); }
  world::Disk& disk() override { return world_.disk(); }
  void wake_at(Instant when) override { world_.wake_at(when); }
  void want_turn() override { world_.want_turn(); }
  void log(world::LogLevel level, std::string_view line) override { world_.log(level, line); }
  void stop(std::string_view reason) override { world_.stop(reason); }
  void set_busy_signs(world::BusySigns signs) override { world_.set_busy_signs(std::move(signs)); }
  void set_busy_mark(uint64_t mark) override { world_.set_busy_mark(mark); }
  Duration long_work() const override { return world_.long_work(); }

 private:
  world::World& world_;
  PeerPaths paths_;
};

}  // namespace coterie::node
