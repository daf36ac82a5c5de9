// What a node knows about itself at one moment. The server takes readings (server/serve/console/node_monitor.h);
// metrics, history, events and the console are made from them, without any I/O.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/connection/access/protection.h"
#include "coterie/server/connection/statistics/measurements.h"
#include "coterie/server/node/messages/shard_health.h"
#include "coterie/server/node/messages/status.h"
#include "coterie/server/state/changes/view_figures.h"
#include "coterie/server/state/data/memory_limits.h"

namespace coterie::monitor {

struct Validity {
  WallTime from, until;
  bool ends_soon = false;  // the log warns of it
};

// The TLS files of one port.
struct CertificateReading {
  std::string_view port;                   // clients | peers
  Validity own;                            // of the certificate in the chain that expires first
  std::optional<Validity> authority = {};  // of the one that expires last
  uint64_t reloads = 0;
  bool reload_failed = false;
};

// A data group that the node leads.
struct LedGroup {
  GroupId group;
  Index commit;
  std::map<NodeId, Index> followers;  // what is durable at each
};

struct Reading {
  Now now;
  WallTime started;
  std::string version;
  node::NodeStatus status;
  std::shared_ptr<const node::ShardHealth> shards;  // nullptr: the cluster is not sharded
  std::vector<LedGroup> led;
  // It has been ready since its start. Before that, what it reads from the state may be old.
  bool caught_up = false;
  uint64_t elections = 0;  // that it has seen won, after the first leader that it knew
  uint64_t leased_read_batches = 0;

  // See memory_limits.h. A limit of 0 is none.
  uint64_t credit_bytes = 0;
  uint64_t counted_bytes = 0, data_limit_bytes = 0, ceiling_bytes = 0, process_limit_bytes = 0;
  state::MemoryLevel memory_level = state::MemoryLevel::ok;
  state::ViewFigures views;

  Duration processor_time;                       // of the process, since its start
  uint64_t disk_bytes = 0, disk_free_bytes = 0;  // where its data are; 0: not known

  uint64_t clients = 0, clients_max = 0;
  server::Counters counters;
  uint64_t hits = 0, misses = 0, expired = 0, evicted = 0;  // of keys
  std::vector<CertificateReading> certificates;
  server::Protections protections;
};

// Compared with this node's clock. 0: it is not ahead.
inline int64_t log_time_ahead_ms(const Reading& reading) {
  return std::max<int64_t>(reading.status.log_time.ms - reading.now.wall.ms, 0);
}

// The link to it is up, and it has spoken within the last seconds. True of the node itself.
inline bool is_reachable(const node::MemberStatus& member) {
  return member.connected && !member.silent;
}

struct Voters {
  size_t all = 0, reachable = 0;
};

inline Voters count_voters(const node::NodeStatus& status) {
  Voters voters;
  for (const node::MemberStatus& member : status.members) {
    voters.all += member.voter ? 1 : 0;
    voters.reachable += member.voter && is_reachable(member) ? 1 : 0;
  }
  return voters;
}

// nullptr: it is no member.
inline const node::MemberStatus* find_member(const node::NodeStatus& status, NodeId node) {
  const auto found = std::ranges::find(status.members, node, &node::MemberStatus::node);
  return found == status.members.end() ? nullptr : &*found;
}

}  // namespace coterie::monitor
