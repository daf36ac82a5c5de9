// See served_node.h.
#include "coterie/tools/trial/cluster/served_node.h"

#include <utility>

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

void ServedNode::end_turn() {
  if (!turns_) return;
  turns_->end_turn();
  std::erase_if(clients_, [](const auto& one) { return hand_out(*one.second); });
  turns_->after_replies();
}

bool ServedNode::hand_out(Client& client) {
  if (!std::exchange(client.touched, false)) return false;
  std::string bytes;
  for (const Payload& piece : client.connection->all_output()) bytes += piece.view();
  client.connection->all_output().clear();
  client.connection->on_sent();
  const bool closed = client.connection->closed();
  if (!bytes.empty() || closed) client.receive(std::move(bytes), closed);
  if (closed) client.connection->on_disconnect();
  return closed;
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
