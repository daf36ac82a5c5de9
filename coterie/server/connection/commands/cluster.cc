// CLUSTER, SENTINEL and FAILOVER: the nodes as the shards of a Redis Cluster, and as one primary
// with its replicas, of which every node is a Sentinel too. See topology.h.
#include <algorithm>
#include <functional>

#include <fmt/format.h>

#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/commands/keys_in_slot.h"
#include "coterie/server/connection/primaries/primaries.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::AclCategory;
using enum state::CommandTip;
using state::CommandDefinition;
using Function = Outcome (*)(LocalCall&);

template <void (*describe)(const Services&, const Topology&, ReplyBuilder&)>
Outcome about_primary(LocalCall& call) {
  return call.services.failovers().reply_about_primary(
      call, std::bind_front(describe, std::cref(call.services)));
}

// --- FAILOVER. It runs on all nodes (other_nodes.h), and the leader acts.

struct FailoverRequest {
  std::string to;  // host:port; empty: any
  bool has_timeout = false;
  bool force = false;
};

// Returns an error, or nothing.
std::string_view parse_failover(Words words, FailoverRequest& request) {
  if (words.size() == 2 && same_word(words[1], "abort"))
    return "ERR a failover cannot be aborted: it ends by itself within a second";
  for (size_t i = 1; i < words.size(); ++i) {
    if (same_word(words[i], "to") && i + 2 < words.size() && request.to.empty()) {
      request.to = fmt::format("{}:{}", words[i + 1], words[i + 2]);
      i += 2;
    } else if (same_word(words[i], "timeout") && i + 1 < words.size() && !request.has_timeout) {
      if (state::parse_integer(words[++i]).value_or(0) <= 0)
        return "ERR FAILOVER timeout must be greater than 0";
      request.has_timeout = true;
    } else if (!same_word(words[i], "force") || std::exchange(request.force, true)) {
      return syntax_error;
    }
  }
  if (request.force && (request.to.empty() || !request.has_timeout))
    return "ERR FAILOVER with force option requires both a timeout and target HOST and IP.";
  return {};
}

Reply fail_over(Services& services, Words words) {
  FailoverRequest request;
  if (const auto error = parse_failover(words, request); !error.empty()) return reply_error(error);
  const Topology topology(services);
  const std::vector<Endpoint>& replicas = topology.replicas;
  if (std::none_of(replicas.begin(), replicas.end(), std::mem_fn(&Endpoint::online)))
    return reply_error("ERR FAILOVER requires connected replicas.");
  if (!topology.primary.online) return reply_error("ERR FAILOVER already in progress.");
  NodeId to;
  for (const Endpoint& replica : replicas) {
    if (replica.address() != request.to) continue;
    if (!replica.online) return reply_error("ERR FAILOVER target replica is not online.");
    to = replica.node;
  }
  if (!request.to.empty() && !to)
    return reply_error("ERR FAILOVER target HOST and PORT is not a replica.");
  if (services.administration().transfer_leadership(to)) return reply_ok();
  return reply_error("ERR the leader has not confirmed the failover: send FAILOVER to it");
}

Outcome run_failover(LocalCall& call) {
  return call.raw(fail_over(call.services, call.words).view());
}

// As if the client had sent these words.
Outcome run_as_failover(LocalCall& call, const std::vector<std::string_view>& words) {
  call.services.other_nodes().answer(call.client, *command_table().find(words), words,
                                     fail_over(call.services, words));
  return Outcome::done;
}

// --- CLUSTER

template <Function function>
Outcome as_cluster(LocalCall& call) {
  const Personality personality = personality_for(call.services, call.client);
  if (personality == Personality::any || personality == Personality::cluster) return function(call);
  return call.refuse("ERR This instance has cluster support disabled");
}

// Empty means: where the client has connected to.
std::string_view host_for_cluster(const Endpoint& node) {
  return node.as_connected ? std::string_view() : node.host;
}

// What a client is shown.
struct ShownCluster {
  struct Shard {
    std::vector<Endpoint> nodes;  // the primary first
    state::SlotRanges slots;
  };

  ShownCluster(const Services& services, const Topology& topology)
      : self(topology.self.node), epoch(topology.epoch), serves(topology.primary.online) {
    if (!topology.sharded) {
      shards.push_back({topology.all(), {{0, state::slots - 1}}});
      return;
    }
    update_primaries(services, services.primaries(), topology);
    const Primaries& primaries = services.primaries();
    epoch = static_cast<int64_t>(primaries.version());
    serves = primaries.any_group_is_led();
    for (Endpoint node : topology.members) {
      if (!is_candidate(topology, node)) continue;
      node.online = true;  // one that drains has no slots, unless all do
      shards.push_back({{node}, primaries.slots_at(node.node)});
    }
  }

  std::string line(const Shard& shard, const Endpoint& node) const {
    const Endpoint& primary = shard.nodes.front();
    const bool is_primary = node.node == primary.node, own = node.node == self;
    std::string text =
        fmt::format("{} {}:{}@{} {}{}{} {} 0 0 {} {}", node.id, host_for_cluster(node), node.port,
                    node.peer_port, own ? "myself," : "", is_primary ? "master" : "slave",
                    node.online ? "" : ",fail", is_primary ? "-" : primary.id, epoch,
                    node.online || own ? "connected" : "disconnected");
    if (!is_primary) return text;
    for (const auto [first, last] : shard.slots)
      text += first == last ? fmt::format(" {}", first) : fmt::format(" {}-{}", first, last);
    return text;
  }

  std::vector<Shard> shards;
  NodeId self;
  int64_t epoch;
  bool serves;
};

void describe_slots(const Services& services, const Topology& topology, ReplyBuilder& reply) {
  ShownCluster cluster(services, topology);
  // On this error clients ask another node.
  if (!cluster.serves) return reply.error("CLUSTERDOWN The cluster is down");
  std::vector<std::pair<state::SlotRange, const ShownCluster::Shard*>> ranges;
  for (ShownCluster::Shard& shard : cluster.shards) {
    std::erase_if(shard.nodes, [](const Endpoint& node) { return !node.online; });
    for (const state::SlotRange& range : shard.slots) ranges.emplace_back(range, &shard);
  }
  std::ranges::sort(ranges, {}, [](const auto& one) { return one.first.first; });
  reply.array(ranges.size());
  for (const auto& [range, shard] : ranges) {
    reply.array(2 + shard->nodes.size());
    reply.integer(range.first);
    reply.integer(range.last);
    for (const Endpoint& node : shard->nodes) {
      reply.array(4);
      reply.bulk(host_for_cluster(node));
      reply.integer(node.port);
      reply.bulk(node.id);
      reply.map(0);
    }
  }
}

void describe_shards(const Services& services, const Topology& topology, ReplyBuilder& reply) {
  const ShownCluster cluster(services, topology);
  reply.array(cluster.shards.size());
  for (const ShownCluster::Shard& shard : cluster.shards) {
    reply.map(2);
    reply.bulk("slots");
    reply.array(2 * shard.slots.size());
    for (const state::SlotRange& range : shard.slots) {
      reply.integer(range.first);
      reply.integer(range.last);
    }
    reply.bulk("nodes");
    reply.array(shard.nodes.size());
    for (const Endpoint& node : shard.nodes) {
      reply.map(7);
      reply_field(reply, "id", node.id);
      reply_field(reply, "port", node.port);
      reply_field(reply, "ip", host_for_cluster(node));
      reply_field(reply, "endpoint", host_for_cluster(node));
      reply_field(reply, "role", node.node == shard.nodes.front().node ? "master" : "replica");
      reply_field(reply, "replication-offset", node.offset);
      reply_field(reply, "health", node.online ? "online" : "fail");
    }
  }
}

void describe_nodes(const Services& services, const Topology& topology, ReplyBuilder& reply) {
  const ShownCluster cluster(services, topology);
  std::string text;
  for (const ShownCluster::Shard& shard : cluster.shards) {
    for (const Endpoint& node : shard.nodes) text += cluster.line(shard, node) + "\n";
  }
  reply.raw(resp::reply_text(text).view());
}

void describe_cluster(const Services& services, const Topology& topology, ReplyBuilder& reply) {
  const ShownCluster cluster(services, topology);
  const unsigned served = cluster.serves ? state::slots : 0;
  size_t nodes = 0, with_slots = 0;
  for (const ShownCluster::Shard& shard : cluster.shards) {
    nodes += shard.nodes.size();
    with_slots += shard.slots.empty() ? 0 : 1;
  }
  const std::string text = fmt::format(
      "cluster_state:{}\r\ncluster_slots_assigned:{}\r\ncluster_slots_ok:{}\r\n"
      "cluster_slots_pfail:0\r\ncluster_slots_fail:{}\r\ncluster_known_nodes:{}\r\n"
      "cluster_size:{}\r\ncluster_current_epoch:{}\r\ncluster_my_epoch:{}\r\n",
      served > 0 ? "ok" : "fail", state::slots, served, state::slots - served, nodes, with_slots,
      cluster.epoch, cluster.epoch);
  reply.raw(resp::reply_text(text).view());
}

Outcome run_cluster_replicas(LocalCall& call) {
  const ShownCluster cluster(call.services, Topology(call.services, &call.client));
  const std::string_view id = call.words[2];
  for (const ShownCluster::Shard& shard : cluster.shards) {
    const auto found = std::ranges::find(shard.nodes, id, &Endpoint::id);
    if (found == shard.nodes.end()) continue;
    if (found != shard.nodes.begin()) return call.refuse("ERR The specified node is not a master");
    call.reply.array(shard.nodes.size() - 1);
    for (const Endpoint& replica : std::span(shard.nodes).subspan(1))
      call.reply.bulk(cluster.line(shard, replica));
    return Outcome::done;
  }
  return call.refuse(fmt::format("ERR Unknown node {}", id.substr(0, 128)));
}

Outcome run_myid(LocalCall& call) { return call.bulk(Topology(call.services).self.id); }

Outcome run_cluster_myshardid(LocalCall& call) {
  const Topology topology(call.services, &call.client);
  return call.bulk(topology.sharded ? topology.self.id : topology.shard_id);
}

Outcome run_cluster_keyslot(LocalCall& call) {
  const node::Catalog* state = call.services.view().catalog();
  const std::string_view key = call.words[2];
  return call.integer(state != nullptr ? state->data().keyspace.slot_of(key)
                                       : state::key_slot(key));
}

constexpr auto local_keys_in_slot =
    LocalCommand(as_cluster<run_cluster_keys_in_slot>).queued_by(queue_keys_in_slot);

Outcome run_cluster_failover(LocalCall& call) {
  // FORCE and TAKEOVER would do without the primary, or without a majority.
  if (call.words.size() > 2)
    return call.refuse("ERR CLUSTER FAILOVER takes no options: only a majority makes a leader");
  const Endpoint self = Topology(call.services).self;
  if (self.node == call.services.view().leader() || Topology(call.services, &call.client).sharded)
    return call.refuse("ERR You should send CLUSTER FAILOVER to a replica");
  return run_as_failover(call, {"failover", "to", self.host, std::to_string(self.port)});
}

Outcome run_asking(LocalCall& call) { return call.ok(); }

// --- SENTINEL

bool is_our_name(const LocalCall& call) {
  return call.words[2] == call.services.settings().sentinel_name;
}

template <Function function>
Outcome as_sentinel(LocalCall& call) {
  const Personality personality = personality_for(call.services, call.client);
  if (personality == Personality::any || personality == Personality::sentinel)
    return function(call);
  return call.refuse(unknown_command_error(call.words));
}

template <Function function>
Outcome by_name(LocalCall& call) {
  return is_our_name(call) ? function(call) : call.refuse("ERR No such master with that name");
}

using NodeFields = std::vector<std::pair<std::string_view, std::string>>;

void describe_instance(const std::string& name, const Endpoint& node, const std::string& role,
                       const NodeFields& more, ReplyBuilder& reply) {
  NodeFields fields = {{"name", name},
                       {"ip", node.host},
                       {"port", std::to_string(node.port)},
                       {"runid", node.id},
                       {"flags", node.online ? role : "s_down," + role + ",disconnected"}};
  fields.insert(fields.end(), more.begin(), more.end());
  reply.map(fields.size());
  for (const auto& [field, value] : fields) reply_field(reply, field, value);
}

void describe_master(const Services& services, const Topology& topology, ReplyBuilder& reply) {
  if (is_in_standby(services)) return reply.error("ERR No such master: this cluster is a standby");
  describe_instance(services.settings().sentinel_name, topology.primary, "master",
                    {{"role-reported", "master"},
                     {"config-epoch", std::to_string(topology.epoch)},
                     {"num-slaves", std::to_string(topology.replicas.size())},
                     {"num-other-sentinels", std::to_string(topology.replicas.size())},
                     {"quorum", std::to_string(topology.majority)}},
                    reply);
}

void describe_masters(const Services& services, const Topology& topology, ReplyBuilder& reply) {
  if (is_in_standby(services)) return reply.array(0);
  reply.array(1);
  describe_master(services, topology, reply);
}

void describe_address(const Services& services, const Topology& topology, ReplyBuilder& reply) {
  // Clients then ask another node, or another cluster.
  if (!topology.primary.online || is_in_standby(services)) return reply.null_array();
  reply.array(2);
  reply.bulk(topology.primary.host);
  reply.bulk(std::to_string(topology.primary.port));
}

void describe_replicas(const Services& /*services*/, const Topology& topology,
                       ReplyBuilder& reply) {
  reply.array(topology.replicas.size());
  for (const Endpoint& node : topology.replicas) {
    describe_instance(
        node.address(), node, "slave",
        {{"role-reported", "slave"},
         {"master-link-status", node.online && topology.primary.online ? "ok" : "err"},
         {"master-host", topology.primary.host},
         {"master-port", std::to_string(topology.primary.port)},
         {"slave-repl-offset", std::to_string(node.offset)}},
        reply);
  }
}

Outcome run_sentinel_sentinels(LocalCall& call) {
  const Topology topology(call.services, &call.client);
  std::vector<Endpoint> others = topology.all();
  std::erase_if(others, [&](const Endpoint& node) { return node.node == topology.self.node; });
  call.reply.array(others.size());
  for (const Endpoint& node : others) describe_instance(node.id, node, "sentinel", {}, call.reply);
  return Outcome::done;
}

Outcome run_sentinel_address(LocalCall& call) {
  if (is_our_name(call)) return about_primary<describe_address>(call);
  call.reply.null_array();
  return Outcome::done;
}

Outcome run_sentinel_ckquorum(LocalCall& call) {
  const Topology topology(call.services, &call.client);
  size_t usable = 1;
  for (const Endpoint& node : topology.members)
    usable += (node.online || node.draining) && node.node != topology.self.node ? 1 : 0;
  if (usable < topology.majority) {
    return call.refuse(
        fmt::format("NOQUORUM {} usable Sentinels. A majority is {}", usable, topology.majority));
  }
  call.reply.simple(fmt::format(
      "OK {} usable Sentinels. Quorum and failover authorization can be reached", usable));
  return Outcome::done;
}

Outcome run_sentinel_failover(LocalCall& call) { return run_as_failover(call, {"failover"}); }

constexpr CommandDefinition cluster_subcommands[] = {
    {.name = "cluster|countkeysinslot",
     .arity = 3,
     .flags = flag_stale,
     .summary = "The number of keys in a slot.",
     .arguments = "<slot>",
     .local = &local_keys_in_slot},
    {.name = "cluster|failover",
     .arity = -2,
     .flags = flag_admin | flag_stale | flag_refused_in_multi,
     .audit = state::Audit::with_arguments,
     .summary = "Make this node the leader.",
     .local = &runs<as_cluster<run_cluster_failover>>},
    {.name = "cluster|getkeysinslot",
     .arity = 4,
     .flags = flag_stale,
     .tips = tip_nondeterministic_output,
     .summary = "Keys of a slot.",
     .arguments = "<slot> <count>",
     .local = &local_keys_in_slot},
    {.name = "cluster|info",
     .arity = 2,
     .flags = flag_stale,
     .tips = tip_nondeterministic_output,
     .summary = "Whether the slots are served.",
     .local = &runs<as_cluster<about_primary<describe_cluster>>>},
    {.name = "cluster|keyslot",
     .arity = 3,
     .flags = flag_stale,
     .summary = "The slot of a key.",
     .arguments = "<key>",
     .local = &runs<as_cluster<run_cluster_keyslot>>},
    {.name = "cluster|myid",
     .arity = 2,
     .flags = flag_stale,
     .summary = "The id of this node.",
     .local = &runs<as_cluster<run_myid>>},
    {.name = "cluster|myshardid",
     .arity = 2,
     .flags = flag_stale,
     .tips = tip_nondeterministic_output,
     .summary = "The id of the shard.",
     .local = &runs<as_cluster<run_cluster_myshardid>>},
    {.name = "cluster|nodes",
     .arity = 2,
     .flags = flag_stale,
     .tips = tip_nondeterministic_output,
     .summary = "All nodes, a line for each.",
     .local = &runs<as_cluster<about_primary<describe_nodes>>>},
    {.name = "cluster|replicas",
     .arity = 3,
     .flags = flag_admin | flag_stale,
     .tips = tip_nondeterministic_output,
     .audit = state::Audit::never,
     .summary = "The replicas of the primary, as NODES shows them.",
     .arguments = "<node-id>",
     .local = &runs<as_cluster<run_cluster_replicas>>},
    {.name = "cluster|shards",
     .arity = 2,
     .flags = flag_stale,
     .tips = tip_nondeterministic_output,
     .summary = "The shards with their slots and nodes.",
     .local = &runs<as_cluster<about_primary<describe_shards>>>},
    {.name = "cluster|slaves",
     .arity = 3,
     .flags = flag_admin | flag_stale,
     .tips = tip_nondeterministic_output,
     .audit = state::Audit::never,
     .local = &runs<as_cluster<run_cluster_replicas>>},
    {.name = "cluster|slots",
     .arity = 2,
     .flags = flag_stale,
     .tips = tip_nondeterministic_output,
     .summary = "The ranges of slots, each with its primary and the replicas that are online.",
     .local = &runs<as_cluster<about_primary<describe_slots>>>},
    state::help_of("cluster|help"),
};

// An application asks this to find the primary, so `-@dangerous` and `-@admin` must leave it.
constexpr CommandDefinition query(CommandDefinition command) {
  command.categories = acl_connection;
  command.audit = state::Audit::never;
  return command;
}

constexpr CommandDefinition sentinel_subcommands[] = {
    query({.name = "sentinel|ckquorum",
           .arity = 3,
           .summary = "Whether this node reaches a majority.",
           .arguments = "<name>",
           .local = &runs<as_sentinel<by_name<run_sentinel_ckquorum>>>}),
    {.name = "sentinel|failover",
     .arity = 3,
     .flags = flag_admin | flag_refused_in_multi,
     .summary = "Hand leadership to another node.",
     .arguments = "<name>",
     .local = &runs<as_sentinel<by_name<run_sentinel_failover>>>},
    query({.name = "sentinel|get-master-addr-by-name",
           .arity = 3,
           .summary = "Host and port of the leader.",
           .arguments = "<name>",
           .local = &runs<as_sentinel<run_sentinel_address>>}),
    query({.name = "sentinel|master",
           .arity = 3,
           .summary = "The leader.",
           .arguments = "<name>",
           .local = &runs<as_sentinel<by_name<about_primary<describe_master>>>>}),
    query({.name = "sentinel|masters",
           .arity = 2,
           .summary = "The same, as a list of one.",
           .local = &runs<as_sentinel<about_primary<describe_masters>>>}),
    query({.name = "sentinel|myid",
           .arity = 2,
           .summary = "The id of this node.",
           .local = &runs<as_sentinel<run_myid>>}),
    query({.name = "sentinel|replicas",
           .arity = 3,
           .summary = "The nodes that do not lead.",
           .arguments = "<name>",
           .local = &runs<as_sentinel<by_name<about_primary<describe_replicas>>>>}),
    query({.name = "sentinel|sentinels",
           .arity = 3,
           .summary = "The other nodes.",
           .arguments = "<name>",
           .local = &runs<as_sentinel<by_name<run_sentinel_sentinels>>>}),
    query({.name = "sentinel|slaves",
           .arity = 3,
           .local = &runs<as_sentinel<by_name<about_primary<describe_replicas>>>>}),
    state::help_of("sentinel|help"),
};

constexpr auto local_failover = LocalCommand(run_failover).merged_by(merge_rules::outcomes);

constexpr CommandDefinition cluster_definitions[] = {
    {.number = 1602,
     .name = "cluster",
     .arity = -2,
     .kind = state::CommandClass::cluster,
     .family = state::Family::server,
     .summary = "The nodes as a Redis Cluster.",
     .arguments = "SLOTS | SHARDS | NODES | INFO | KEYSLOT key | MYID | FAILOVER | ...",
     .subcommands = cluster_subcommands},
    {.number = 1603,
     .name = "asking",
     .arity = 1,
     .flags = flag_fast,
     .family = state::Family::server,
     .categories = acl_connection,
     .summary = "Accepted; every node serves every slot.",
     .local = &runs<as_cluster<run_asking>>},
    {.number = 1604,
     .name = "sentinel",
     .arity = -2,
     .flags = flag_of_sentinel,
     .kind = state::CommandClass::cluster,
     .family = state::Family::server,
     .audit = state::Audit::never,
     .summary = "The nodes as a Sentinel describes them.",
     .arguments = "MASTERS | GET-MASTER-ADDR-BY-NAME name | REPLICAS name | SENTINELS name | ...",
     .subcommands = sentinel_subcommands},
    {.number = 1605,
     .name = "failover",
     .arity = -1,
     .flags = flag_admin | flag_noscript | flag_stale | flag_refused_in_multi,
     .kind = state::CommandClass::cluster,
     .family = state::Family::server,
     .audit = state::Audit::with_arguments,
     .summary = "Hands leadership to another node.",
     .arguments = "[TO host port [FORCE]] [TIMEOUT milliseconds]",
     .local = &local_failover},
};

}  // namespace

std::span<const CommandDefinition> cluster_commands() { return cluster_definitions; }

}  // namespace coterie::server
