// What a node is started with. Its control group runs with these options, and those of its data groups
// are derived from them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "coterie/server/log/log.h"
#include "coterie/server/node/messages/allocator.h"
#include "coterie/server/node/replica/replica.h"

namespace coterie::node {

inline constexpr Duration usual_distant_from = milliseconds(1);

// An empty node gets no data from a peer that has a safeguard which it lacks. Each bit is a
// server::Safeguard. One that the node has no use for, or was told to drop, is in neither set.
struct NodeSafeguards {
  uint32_t has = 0;
  uint32_t lacks = 0;
  bool demands_secret = false;  // of its peers: see net/peers/peer_secret.h

  bool operator==(const NodeSafeguards&) const = default;
};

struct NodeOptions {
  NodeId node{1};
  std::map<NodeId, std::string> named;  // --cluster: this node and others, with peer addresses
  // As this node's settings state it. Empty: it listens where the roster says, once there is one,
  // or else at the default, if that is not empty.
  std::string peer_address;
  std::string default_peer_address;
  bool joins = false;  // it waits to be added to a cluster, and never founds one alone
  // How long it waits for a claim (claims.h) before it founds a cluster alone. None: it neither makes
  // claims nor heeds them.
  std::optional<Duration> claim_patience;
  NodeSafeguards safeguards;
  bool accepts_damaged_backlog = false;  // of EVENTUAL; otherwise that stops the start
  bool accepts_differences = false;      // see Divergence::dispute()
  // Is to call shut_down(). Empty: the node does that itself, and then stops its world.
  std::function<void()> on_removed;
  std::string resp_address;  // where this node serves clients, as others should know it
  std::string http_address;
  int64_t process_id = 0;
  std::function<MemoryUse()> memory_use;  // of the process; empty: there is none
  Allocator* allocator = nullptr;         // outlives the node; null: it has no governor
  store::LogOptions log;
  ReplicaOptions replica;  // its raft.group, node, replica and seed are filled in here
  Duration hello_interval = seconds(1);
  uint64_t fingerprint = 0;   // state::behaviour_fingerprint(); 0: none is compared
  std::string zone;           // empty: it has none
  uint16_t cluster_port = 0;  // as in MemberStatus
  bool may_found = true;      // false: its group exists, even if all named nodes are empty
  // Around a broken link (peer_paths.h), and for clients around this node (shard/reach_watch.h).
  // Simulations that need a link to stay cut leave it off.
  bool asks_for_detours = false;
  // The round trip at which a peer counts as distant (links/latencies.h). None: it measures none.
  std::optional<Duration> distant_from;
  // Draws the time that a message to or from one of its groups takes. Empty: it takes none.
  std::function<Duration()> local_delay;
};

}  // namespace coterie::node
