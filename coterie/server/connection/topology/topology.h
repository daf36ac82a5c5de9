// The nodes as clients of Redis Cluster and Sentinel know them: the leader is the primary of the one
// shard, and the others are its replicas. That only leads clients to the shortest way: every node
// serves every key, so nobody is redirected, and a client with an outdated view loses nothing.
//
// The cluster port shows the same until the cluster is sharded. From then on it shows every node as a
// primary without replicas, and redirects (server/connection/primaries/primaries.h).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/reply.h"
#include "coterie/server/connection/context/node_context.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::server {

class Client;
class Primaries;

struct Endpoint {
  NodeId node;
  std::string id;    // 40 hex digits, the same for the life of the cluster
  std::string host;  // without the brackets of IPv6
  int64_t port = 0;
  int64_t peer_port = 0;
  int64_t offset = 0;         // an index of the log; 0: not known here
  bool online = false;        // a replica that is draining is not, so that clients avoid it
  bool as_connected = false;  // it has no address to announce: `host` is where the client connected
  bool draining = false;      // and would be online otherwise
  int64_t cluster_port = 0;   // 0: it has none

  std::string address() const { return host + ":" + std::to_string(port); }
};

// As this node sees it now.
struct Topology {
  // A node that listens on all addresses and announces none is named by its host in --cluster. If
  // that does not help either, this node is named as `asker` has reached it. An asker at the
  // cluster port is given the cluster ports.
  explicit Topology(const NodeContext& context, const Client* asker = nullptr);

  Endpoint self;
  Endpoint primary;  // without a leader: this node, and not online
  // Without the nodes that were not heard since this one started: their addresses are not known.
  std::vector<Endpoint> replicas;
  std::vector<Endpoint> members;  // the same nodes by id, each with its own state
  bool sharded = false;           // the asker is to be shown the Primaries
  std::string shard_id;
  int64_t epoch = 0;  // the term
  size_t majority = 1;

  std::vector<Endpoint> all() const;  // the primary first
};

// Whether the cluster is a standby. It then names no primary, and each node calls itself a replica, except to
// Cluster clients, which could not read without a primary.
bool is_in_standby(const NodeContext& context);

// At the cluster port it is `cluster`, and otherwise Settings::personality.
Personality personality_for(const NodeContext& context, const Client& asker);

// Another node, or a Redis that follows this one.
struct ShownReplica {
  std::string host;
  int64_t port = 0;
  bool online = true;  // otherwise it is getting a full copy
  int64_t offset = 0;  // an index of the log
  int64_t lag_s = 0;
};

// What a node says of itself in INFO, HELLO and ROLE. It depends on the personality.
std::string_view mode_name(const NodeContext& context,
                           const Client& asker);  // standalone | cluster
bool appears_as_replica(const NodeContext& context, const Client& asker);
std::string replication_info(const NodeContext& context, const Client& asker,
                             std::span<const ShownReplica> followers);  // that section's lines
void reply_role(const NodeContext& context, const Client& asker,
                std::span<const ShownReplica> followers, ReplyBuilder& reply);

// Keep `primaries` up to date. They do nothing unless the cluster is sharded.
void update_primaries(const NodeContext& context, Primaries& primaries, const Topology& topology);
void update_primaries_if_due(const NodeContext& context, Primaries& primaries);
bool has_recent_map(const NodeContext& context);  // see Primaries::map_age_max
// Whether the cluster port shows this node as a primary.
bool is_candidate(const Topology& topology, const Endpoint& node);
// The error for a request at the cluster port, such as MOVED. Empty: it is served here.
std::string cluster_port_error(const NodeContext& context, const Primaries& primaries,
                               const Client& client, const state::CommandDefinition& command,
                               std::span<const std::string_view> words);

// Why a node with Settings::successor serves no data.
std::string successor_text(const std::pair<std::string, uint16_t>& successor);

}  // namespace coterie::server
