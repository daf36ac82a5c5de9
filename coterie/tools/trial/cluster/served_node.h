// A ServedNode is a whole node as clients meet it, in a simulated world: the node and its client
// connections, whose turns run as they do in the server. Only the sockets are missing.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/connection/hub.h"
#include "coterie/server/host/node.h"
#include "coterie/server/state/sharding/shard_map.h"
#include "coterie/server/turn/turn_runner.h"
#include "coterie/server/world/world.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/cluster/simulated_allocator.h"

namespace coterie::trial {

// Nodes whose peers count as distant sooner than usual, as with --distant, also get `local-watch`.
inline bool has_local_watch(Duration distant_from) {
  return distant_from < node::usual_distant_from;
}

// Passes on what the world tells a node, unless the node could not start.
class NodeProcess : public world::Process {
 public:
  void on_frame(NodeId from, Payload frame) override {
    if (turns_) turns_->on_frame(from, std::move(frame));
  }
  void on_link(NodeId peer, world::LinkChange change) override {
    if (turns_) turns_->on_link(peer, change);
  }
  void on_slow_link(NodeId from) override {
    if (turns_) turns_->on_slow_link(from);
  }
  void on_wake() override {
    if (turns_) turns_->on_wake();
  }

 protected:
  std::optional<server::TurnRunner> turns_;
};

class ServedNode final : public NodeProcess {
 public:
  // What a client's connection gives back at the end of a turn; `closed`: and then it ends.
  using Receive = std::function<void(std::string bytes, bool closed)>;

  ServedNode(world::World& world, node::NodeOptions options,
             const server::ConnectionLimits& limits = {}, bool leases = false,
             bool governor = false);
  ~ServedNode() override;

  // The rest within a turn of the node only (sim::Simulation::poke).
  using ConnectionNumber = uint64_t;
  ConnectionNumber connect(const std::string& remote, Receive receive);
  void bytes(ConnectionNumber number, std::string_view bytes);
  void disconnect(ConnectionNumber number);

  // That of the control group, which is the only one unless the cluster is sharded.
  const node::ControlGroup* node() const { return node_ ? &node_->control() : nullptr; }
  node::ControlGroup* node() { return node_ ? &node_->control() : nullptr; }
  node::Node* sharded() { return node_.get(); }
  const node::Node* sharded() const { return node_.get(); }
  // nullptr: it runs no replica of that group. The map need not have the replica's identity yet.
  const node::Group* group(GroupId id) const;
  // All for which group() has an answer. The control group is the last.
  std::vector<GroupId> groups() const;
  server::Hub& hub() { return hub_; }

  void end_turn() override;

 private:
  struct Client final : public server::StreamHost {
    void touch() override { touched = true; }
    size_t unsent_bytes() const override { return 0; }
    std::unique_ptr<server::Connection> connection;
    Receive receive;
    bool touched = true;  // as in the server, the output of the others is not looked at
  };

  static bool hand_out(Client& client);  // true: its connection has ended

  std::optional<SimulatedAllocator> allocator_;
  server::Hub hub_;
  std::unique_ptr<node::Node> node_;
  std::map<ConnectionNumber, std::unique_ptr<Client>> clients_;
  ConnectionNumber last_ = 0;
};

// nullptr: the node is down, or could not start.
ServedNode* served_at(sim::Simulation& simulation, NodeId node);

// Names one log. A data group may be bootstrapped twice before the map has its identity. The control
// group may not, so its name has none.
struct GroupName {
  GroupId id = state::control_group;
  ClusterId identity = {};

  auto operator<=>(const GroupName&) const = default;
};
// nullptr: the node runs none of that log.
const node::Replica* replica_at(sim::Simulation& simulation, NodeId node, const GroupName& group);

}  // namespace coterie::trial
