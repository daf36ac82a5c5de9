// See topology.h.
#include "coterie/server/connection/topology/topology.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/host.h"
#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/primaries/primaries.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

int64_t port_in(std::string_view address) {
  return state::parse_integer(address.substr(address.rfind(':') + 1)).value_or(0);
}

std::string host_in(std::string_view address) {
  const std::string_view host = address.substr(0, address.rfind(':'));
  return std::string(host.starts_with('[') ? host.substr(1, host.size() - 2) : host);
}

std::string announced_host(const node::MemberStatus& member) {
  std::string host = host_in(member.resp_address);
  if (!is_wildcard_host(host) || member.peer_address.empty()) return host;
  return host_in(member.peer_address);
}

std::string host_reached_by(const Client* client) {
  constexpr std::string_view mapped = "::ffff:";  // an IPv4 client of a listener on ::
  const std::string host = client == nullptr ? "" : host_in(client->socket().local);
  if (host.empty() || is_socket_path(host)) return "127.0.0.1";
  return host.starts_with(mapped) ? host.substr(mapped.size()) : host;
}

std::string id_of(const node::NodeStatus& status, NodeId node) {
  return fmt::format("{:08x}{:0>32}", node.value, status.cluster);
}

const state::ShardMap* newest_map(const NodeContext& context) {
  const node::Shards* shards = context.administration().shards();
  return shards == nullptr ? nullptr : shards->map();
}

bool shows_roles(const NodeContext& context, const Client& asker) {
  if (asker.info().direct) return newest_map(context) == nullptr;
  const Personality personality = context.settings().personality;
  return personality == Personality::cluster || personality == Personality::sentinel;
}

bool appears_as_standby(const NodeContext& context, const Client& asker) {
  return is_in_standby(context) && personality_for(context, asker) != Personality::cluster;
}

// The server of which a node that takes no writes calls itself a replica. A standby knows no address.
std::optional<Endpoint> outside_primary(const NodeContext& context, const Client& asker) {
  if (const auto& successor = context.settings().successor)
    return Endpoint{.node = {}, .id = {}, .host = successor->first, .port = successor->second};
  if (!appears_as_standby(context, asker)) return std::nullopt;
  const std::optional<node::StandbyStatus> standby = context.view().status().standby;
  const bool is_followed = standby && standby->until &&
                           standby->lag_ms(context.now().wall) <= node::standby_lag_ms_tolerated;
  return Endpoint{.node = {}, .id = {}, .host = "?", .online = is_followed};
}

// Those that this node names as its own.
std::vector<ShownReplica> own_replicas(const NodeContext& context, const Client& asker,
                                       std::span<const ShownReplica> followers) {
  std::vector<ShownReplica> replicas;
  if (shows_roles(context, asker) && !appears_as_replica(context, asker)) {
    for (const Endpoint& node : Topology(context, &asker).replicas) {
      if (node.online) replicas.push_back({node.host, node.port, true, node.offset});
    }
  }
  replicas.insert(replicas.end(), followers.begin(), followers.end());
  return replicas;
}

// Whether a client can take MOVED for an answer now. Within a transaction it would have to begin again,
// and without replies it would lose the command.
bool can_be_redirected(const Client& client) {
  return !client.transaction().active() && client.watches().empty() && !client.info().silent();
}

}  // namespace

bool has_recent_map(const NodeContext& context) {
  const std::optional<Now> complete_at = context.view().freshness().complete_at;
  return complete_at && context.now().monotonic - complete_at->monotonic < Primaries::map_age_max;
}

Topology::Topology(const NodeContext& context, const Client* asker) {
  const node::NodeStatus status = context.view().status();
  shard_id = id_of(status, NodeId(0));
  epoch = static_cast<int64_t>(status.term.value);
  const auto counts = [&](const node::MemberStatus& one) {
    return (status.roster_version == 0 && !one.standby) || one.voter;
  };
  majority = static_cast<size_t>(std::ranges::count_if(status.members, counts)) / 2 + 1;
  const NodeId leader = context.view().leader();
  const bool direct = asker != nullptr && asker->info().direct;
  sharded = direct && newest_map(context) != nullptr;
  for (const node::MemberStatus& member : status.members) {
    if (member.resp_address.empty()) continue;
    const bool own = member.node == status.node;
    const Index offset = own                     ? status.applied
                         : member.node == leader ? status.commit
                                                 : member.match;
    const std::string host = announced_host(member);
    const bool as_connected = is_wildcard_host(host);
    const bool up = member.connected && !member.silent && !member.diverged;
    const Endpoint endpoint{.node = member.node,
                            .id = id_of(status, member.node),
                            .host = as_connected ? host_reached_by(asker) : host,
                            .port = direct && member.cluster_port != 0
                                        ? member.cluster_port
                                        : port_in(member.resp_address),
                            .peer_port = port_in(member.peer_address),
                            .offset = static_cast<int64_t>(offset.value),
                            .online = up && !member.draining,
                            .as_connected = as_connected,
                            .draining = up && member.draining,
                            .cluster_port = member.cluster_port};
    members.push_back(endpoint);
    if (own) self = endpoint;
    if (leader ? member.node == leader : own) {
      primary = endpoint;
      primary.online = bool{leader};
    } else if (!member.witness) {
      replicas.push_back(endpoint);
    }
  }
}

std::vector<Endpoint> Topology::all() const {
  std::vector<Endpoint> nodes{primary};
  nodes.insert(nodes.end(), replicas.begin(), replicas.end());
  return nodes;
}

bool is_in_standby(const NodeContext& context) {
  const node::Catalog* catalog = context.view().catalog();
  return catalog != nullptr && state::is_standby(catalog->data());
}

Personality personality_for(const NodeContext& context, const Client& asker) {
  return asker.info().direct ? Personality::cluster : context.settings().personality;
}

std::string_view mode_name(const NodeContext& context, const Client& asker) {
  return personality_for(context, asker) == Personality::cluster ? "cluster" : "standalone";
}

bool appears_as_replica(const NodeContext& context, const Client& asker) {
  if (context.settings().witness || appears_as_standby(context, asker)) return true;
  if (!shows_roles(context, asker)) return false;
  const node::NodeStatus status = context.view().status();
  return status.leader != status.node;
}

std::string successor_text(const std::pair<std::string, uint16_t>& successor) {
  return fmt::format(
      "this stand-in was told to follow {} {}, which Coterie cannot do. To be no second primary, "
      "it serves no data until it gets REPLICAOF NO ONE",
      successor.first, successor.second);
}

std::string replication_info(const NodeContext& context, const Client& asker,
                             std::span<const ShownReplica> followers) {
  const node::NodeStatus status = context.view().status();
  std::string text = "role:master\r\n";
  if (const std::optional<Endpoint> outside = outside_primary(context, asker)) {
    // With this priority, Sentinel never promotes it.
    text = fmt::format(
        "role:slave\r\nmaster_host:{}\r\nmaster_port:{}\r\nmaster_link_status:{}\r\n"
        "master_sync_in_progress:0\r\nslave_repl_offset:0\r\nslave_priority:0\r\n"
        "slave_read_only:1\r\n",
        outside->host, outside->port, outside->online ? "up" : "down");
  } else if (appears_as_replica(context, asker)) {
    const Endpoint primary = Topology(context, &asker).primary;
    text = fmt::format(
        "role:slave\r\nmaster_host:{}\r\nmaster_port:{}\r\nmaster_link_status:{}\r\n"
        "master_sync_in_progress:0\r\nslave_repl_offset:{}\r\nslave_read_only:0\r\n",
        primary.host, primary.port, primary.online ? "up" : "down", status.applied);
  }
  const std::vector<ShownReplica> replicas = own_replicas(context, asker, followers);
  text += fmt::format("connected_slaves:{}\r\n", replicas.size());
  for (size_t i = 0; i < replicas.size(); ++i) {
    const ShownReplica& one = replicas[i];
    text += fmt::format("slave{}:ip={},port={},state={},offset={},lag={}\r\n", i, one.host,
                        one.port, one.online ? "online" : "send_bulk", one.offset, one.lag_s);
  }
  const bool hands_over = status.role == "leader" && !context.view().leader();
  return text +
         fmt::format("master_failover_state:{}\r\nmaster_replid:{}\r\nmaster_repl_offset:{}\r\n",
                     hands_over ? "failover-in-progress" : "no-failover", status.cluster,
                     status.applied);
}

void reply_role(const NodeContext& context, const Client& asker,
                std::span<const ShownReplica> followers, ReplyBuilder& reply) {
  const auto offset = static_cast<int64_t>(context.view().status().applied.value);
  if (const std::optional<Endpoint> outside = outside_primary(context, asker);
      outside || appears_as_replica(context, asker)) {
    const Endpoint primary = outside ? *outside : Topology(context, &asker).primary;
    reply.array(5);
    reply.bulk("slave");
    reply.bulk(primary.host);
    reply.integer(primary.port);
    reply.bulk(primary.online ? "connected" : "connect");
    reply.integer(offset);
    return;
  }
  std::vector<ShownReplica> replicas = own_replicas(context, asker, followers);
  std::erase_if(replicas, [](const ShownReplica& one) { return !one.online; });
  reply.array(3);
  reply.bulk("master");
  reply.integer(offset);
  reply.array(replicas.size());
  for (const ShownReplica& replica : replicas) {
    reply.array(3);
    reply.bulk(replica.host);
    reply.bulk(std::to_string(replica.port));
    reply.bulk(std::to_string(replica.offset));
  }
}

bool is_candidate(const Topology& topology, const Endpoint& node) {
  return node.node == topology.self.node ||
         (node.cluster_port != 0 && (node.online || node.draining));
}

void update_primaries(const NodeContext& context, Primaries& primaries, const Topology& topology) {
  const state::ShardMap* map = newest_map(context);
  if (map == nullptr || !topology.self.node) return;
  std::vector<Primaries::Candidate> candidates;
  for (const Endpoint& node : topology.members) {
    if (!is_candidate(topology, node)) continue;
    candidates.push_back(
        {node.node, fmt::format("{}:{}", node.host, node.cluster_port), !node.online});
  }
  const auto leader_of = [&context](GroupId group) {
    return group == state::control_group
               ? context.view().leader()
               : context.administration().shards()->group_status(group).leader;
  };
  primaries.update(*map, std::move(candidates), leader_of, topology.self.node,
                   context.now().monotonic);
}

void update_primaries_if_due(const NodeContext& context, Primaries& primaries) {
  const state::ShardMap* map = newest_map(context);
  if (map != nullptr && primaries.is_due(*map, context.now().monotonic))
    update_primaries(context, primaries, Topology(context));
}

std::string cluster_port_error(const NodeContext& context, const Primaries& primaries,
                               const Client& client, const state::CommandDefinition& command,
                               Words words) {
  if (primaries.version() == 0 || is_local(command)) return {};
  const state::Request request = state::innermost_request(context.commands(), {&command, words});
  if (request.command == nullptr) return {};
  // It would swap only the groups that are shown here.
  if (request.command->quota == state::QuotaUse::swapped_databases)
    return "ERR SWAPDB is not allowed in cluster mode: send it to the ordinary port";
  if (!can_be_redirected(client)) return {};
  const Words args = request.words.subspan(request.command->name_words);
  const Primaries::Candidate* target = nullptr;
  uint16_t first_slot = 0;
  const node::Catalog* control = context.view().catalog();
  for (const state::ArgumentRun& run : state::keys_of_request(*request.command, args).keys) {
    for (size_t i = 0; i < run.count; ++i) {
      const std::string_view key = args[run.first + i * run.step];
      const uint16_t slot = state::key_slot(key);
      // A client knows no prefix rules, and would learn nothing from a redirection.
      if (control != nullptr && control->data().keyspace.prefix_rules() != nullptr &&
          control->data().keyspace.slot_of(key) != slot)
        return {};
      const Primaries::Candidate* primary = primaries.elsewhere(slot, context.now().monotonic);
      if (primary == nullptr || (target != nullptr && primary != target)) return {};
      if (std::exchange(target, primary) == nullptr) first_slot = slot;
    }
  }
  if (target == nullptr || !has_recent_map(context)) return {};
  return fmt::format("MOVED {} {}", first_slot, target->address);
}

}  // namespace coterie::server
