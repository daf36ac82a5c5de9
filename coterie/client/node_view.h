// The status of a node as it reports it, and that of the cluster, merged from all reports: each may
// be wrong or old, so the cluster has a leader only when a majority says so.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/client/redis_url.h"
#include "coterie/server/resp/value.h"

namespace coterie::client {

struct NodeView {
  uint64_t id = 0;
  bool alive = false;  // it has answered; what follows but the addresses is empty otherwise
  int64_t pid = 0;
  std::string role;
  std::optional<uint64_t> leader;
  uint64_t term = 0, commit = 0, applied = 0, last = 0, keys = 0;
  std::string resp, http;
  bool ready = false;
  std::string not_ready_reason;
  bool voter = false;        // of a member, as the node that was asked knows it
  std::string state_digest;  // at `applied`; empty: not asked for
  // The nodes it knows, itself too: id, addresses and voter alone are filled in.
  std::vector<NodeView> members;
  std::string divergence;  // which nodes differ in their data or their builds; empty: none
  // Why a node that is running could not be asked, such as its certificate; empty: no such reason
  std::string refusal{};
  bool counts = true;  // toward the majority: false for a node that was added and does not vote
  std::string zone{};  // empty: it has none
  bool draining = false;
  bool at_cluster_port = false;  // it was asked there
  std::string cluster{};         // its id; empty: the node is in no cluster yet
  std::string peer{};            // of a member: its address for other nodes
  bool connected = true;         // of a member: the node that was asked has a link to it
  std::string shards{};  // the object `shards` of its status, as JSON; empty: it is not sharded
  bool standby = false;  // of a member: it holds data groups, but has no vote in the control group
  bool witness = false;  // of a member: it votes, but serves no clients
  // The fields `standby`, `copied_until_ms` and `jobs` of its status, as a JSON object; empty: it has none
  std::string copies{};
};

struct ClusterView {
  std::vector<NodeView> nodes;  // ordered by id
  std::optional<uint64_t> leader;

  // Somebody is missing or not ready, nodes differ, or no majority agrees on a leader.
  bool degraded() const;
  const NodeView* find(uint64_t id) const;
};

// From the JSON of COTERIE STATUS. Fields that are absent stay empty.
Result<NodeView> parse_view(std::string_view json);

// From the reply to CLUSTER NODES, for users who may not ask for the status. It has only the ids, the
// addresses and the leader, and shows a drained member as not connected. An address without a host
// gets 0.0.0.0. Fault::corrupt: the text is not from a node of Coterie.
Result<NodeView> parse_cluster_nodes(std::string_view lines);
// The same from the reply to CLUSTER SHARDS, which does not say who has sent it: the id is 0.
Result<NodeView> parse_cluster_shards(const resp::Value& reply);

// The leader that more than half of the nodes that count name.
std::optional<uint64_t> agreed_leader(const std::vector<NodeView>& nodes);

// With the digest a node may have to read all its keys.
enum class AskFor { status, status_and_digest };

// Asks one node, within `patience`.
Result<NodeView> ask_node(const RedisUrl& url, Duration patience, AskFor what = AskFor::status);
// Asks the first of `entries` that answers which nodes there are, and then each of them, with the
// login and the TLS settings of that entry. When none answers, the error is the first refusal, or else that of the last entry.
Result<ClusterView> ask_cluster(const std::vector<RedisUrl>& entries, Duration patience,
                                AskFor what = AskFor::status);

}  // namespace coterie::client
