// Links to the named peers: for each an OutgoingLink that we dial and only send on, and at most one
// accepted connection that we only receive on.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/net/loop/poller.h"
#include "coterie/server/net/loop/timers.h"
#include "coterie/server/net/options/net_options.h"
#include "coterie/server/net/sockets/socket.h"
#include "coterie/server/world/world.h"

namespace coterie::world {

class OutgoingLink;
class IncomingLinks;
class Notices;
class FrameCompression;

// What the parts of the network have of the loop.
struct NetworkLoop {
  Poller& poller;
  Timers& timers;
  std::function<Instant()> now;
  std::function<uint64_t()> entropy;
  std::function<void(LogLevel, std::string)> log;
  std::function<void(NodeId, LinkChange)>
      link_changed;                              // delivered to the process in phase 2 of a turn
  std::function<void(NodeId, Payload)> deliver;  // at once: only called from handlers
  std::function<void(std::string)> id_is_taken;  // this process is to end, with this as its reason
  uint64_t process = 0;        // random: this one as against others that say they are this node
  Notices* notices = nullptr;  // set by PeerNetwork
  std::function<void(NodeId)> link_is_slow = [](NodeId) {};  // at once, like `deliver`
};

class PeerNetwork final : public Network {
 public:
  PeerNetwork(NetOptions options, NetworkLoop loop);
  ~PeerNetwork() override;

  Result<void> listen();  // when options.listen is not empty
  void start();           // begins to accept and to dial
  void flush();           // sends what was asked for in this turn
  uint16_t port() const;
  std::string tls_info() const;  // see NetWorld::peer_tls_info()
  void set_address(NodeId peer, std::string address);
  void break_link(NodeId peer);
  // For the thread that watches the loop; see PeerWire::send_sign().
  void send_sign(NodeId to, std::string_view sign);

  void send(NodeId to, std::vector<Payload> parts) override;
  bool connected(NodeId to) const override;
  uint64_t queued_bytes(NodeId to) const override;
  void peer_is_busy(NodeId peer) override;
  void set_peers(const Peers& peers) override;
  Result<void> listen_at(std::string_view address) override;
  void turn_away(NodeId peer) override;
  void try_other_address(NodeId peer) override;
  bool takes_compressed_frames() const override { return compression_ != nullptr; }
  void compress_frames_to(NodeId peer, bool on) override;
  CompressedBytes compressed_bytes(NodeId peer) const override;

 private:
  void decompress_before_delivery();
  void on_welcome(NodeId peer, bool resumed);
  void end_if_taken();
  void renew_after_reload();
  void follow_demand();

  NetOptions options_;  // its addresses follow set_peers()
  NetworkLoop loop_;
  std::unique_ptr<Notices> notices_;
  bool started_ = false;
  bool demands_secret_ = false;  // as of the last turn
  std::mutex links_mutex_;       // held to change `outgoing_`, and to read it on another thread
  std::map<NodeId, std::unique_ptr<OutgoingLink>> outgoing_;
  std::unique_ptr<IncomingLinks> incoming_;
  std::unique_ptr<FrameCompression> compression_;  // null: there is none
  std::optional<Instant> taken_since_;  // no peer welcomes us, and half of them say: taken
  uint64_t tls_generation_ = 0;         // of the credentials with which new links are made
};

}  // namespace coterie::world
