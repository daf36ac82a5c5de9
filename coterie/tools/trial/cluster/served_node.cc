// See served_node.h.
#include "coterie/tools/trial/cluster/served_node.h"

#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/shard/groups/node_groups.h"

namespace coterie::trial {

namespace {
server::Settings settings(world::World& world, const server::ConnectionLimits& limits, bool leases,
                          const node::NodeOptions& options) {
  server::Settings settings;
  if (leases) settings.read_leases = static_cast<uint8_t>(node::NodeParameters::ReadLeases::all);
  settings.limits = limits;
  settings.witness = options.replica.raft.witness;
  settings.local_watch = options.distant_from && has_local_watch(*options.distant_from);
  settings.protected_mode = false;
  settings.want_turn = [&world] { world.want_turn(); };
  return settings;
}
}  // namespace

ServedNode::ServedNode(world::World& world, node::NodeOptions options,
                       const server::ConnectionLimits& limits, bool leases, bool governor)
    : hub_(settings(world, limits, leases, options)) {
  if (governor) options.allocator = &allocator_.emplace(world);
  auto started = node::Node::start(world, options, hub_);
  if (!started) {
    world.stop(started.error().message);
    return;
  }
  node_ = *std::move(started);
  hub_.attach(node_->interfaces());
  turns_.emplace(world, hub_, *node_, options.node, state::SettingValues());
}

ServedNode::~ServedNode() {
  for (auto& [number, client] : clients_) client->connection->on_disconnect();
}

ServedNode::ConnectionNumber ServedNode::connect(const std::string& remote, Receive receive) {
  auto client = std::make_unique<Client>();
  client->receive = std::move(receive);
  client->connection = hub_.accept(remote, *client);
  clients_[++last_] = std::move(client);
  return last_;
}

void ServedNode::bytes(ConnectionNumber number, std::string_view bytes) {
  const auto found = clients_.find(number);
  if (found == clients_.end() || found->second->connection->closed()) return;
  found->second->touch();
  found->second->connection->on_bytes(bytes);
}

void ServedNode::disconnect(ConnectionNumber number) {
  const auto found = clients_.find(number);
  if (found == clients_.end()) return;
  found->second->touch();
  server::Connection& connection = *found->second->connection;
  // Half of the clients close, the others are gone: the one is an end of input, to be answered to
  // its end, the other is not.
  if (number % 2 == 0 && !connection.closed()) return connection.on_end_of_input();
  connection.on_disconnect();
  clients_.erase(found);
}

const node::Group* ServedNode::group(GroupId id) const {
  if (!node_) return nullptr;
  const auto held = node_->held_groups().find(id);
  const bool runs = held != node_->held_groups().end() && held->second->is_enrolled();
  return runs ? held->second.get() : nullptr;
}

std::vector<GroupId> ServedNode::groups() const {
  std::vector<GroupId> ids;
  if (!node_) return ids;
  const auto& all = node_->groups().replicas().all();
  ids.reserve(all.size() + 1);
  for (const auto& [id, held] : all) ids.push_back(id);
  ids.push_back(state::control_group);
  std::erase_if(ids, [&](GroupId id) { return group(id) == nullptr; });
  return ids;
}

void ServedNode::on_frame(NodeId from, Payload frame) {
  if (turns_) turns_->on_frame(from, std::move(frame));
}
void ServedNode::on_link(NodeId peer, world::LinkChange change) {
  if (turns_) turns_->on_link(peer, change);
}
void ServedNode::on_slow_link(NodeId from) {
  if (turns_) turns_->on_slow_link(from);
}
void ServedNode::on_wake() {
  if (turns_) turns_->on_wake();
}

void ServedNode::end_turn() {
  if (!turns_) return;
  turns_->end_turn();
  hand_out();
  turns_->after_replies();
}

void ServedNode::hand_out() {
  for (auto it = clients_.begin(); it != clients_.end();) {
    Client& client = *it->second;
    if (!std::exchange(client.touched, false)) {
      ++it;
      continue;
    }
    std::string bytes;
    for (const Payload& piece : client.connection->all_output()) bytes += piece.view();
    client.connection->all_output().clear();
    client.connection->on_sent();
    const bool closed = client.connection->closed();
    if (!bytes.empty() || closed) client.receive(std::move(bytes), closed);
    if (closed) {
      client.connection->on_disconnect();
      it = clients_.erase(it);
    } else {
      ++it;
    }
  }
}

ServedNode* served_at(sim::Simulation& simulation, NodeId node) {
  if (!simulation.running(node)) return nullptr;
  auto* served = static_cast<ServedNode*>(simulation.process(node));
  return served->node() == nullptr ? nullptr : served;
}

const node::Replica* replica_at(sim::Simulation& simulation, NodeId node, const GroupName& group) {
  const ServedNode* served = served_at(simulation, node);
  const auto* held = served == nullptr ? nullptr : served->group(group.id);
  if (held == nullptr) return nullptr;
  return group.id == state::control_group || held->cluster() == group.identity ? node::inspect(held)
                                                                               : nullptr;
}

}  // namespace coterie::trial
