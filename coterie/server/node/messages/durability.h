// The copies of a node's data: on other nodes, in snapshots and in backups. Tickets and replies are
// those of gateway.h.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/reply.h"
#include "coterie/base/time.h"
#include "coterie/server/node/messages/gateway.h"

namespace coterie::node {

struct ReplicasWanted {
  int64_t others = 0;   // nodes
  bool synced = false;  // on those; else written is enough
  bool synced_here = false;
  std::optional<Duration> timeout = {};
};

inline constexpr size_t backup_readers_max = 8;             // on one node
inline constexpr Duration backup_idle_limit = seconds(60);  // then a reader loses its place

// Of a program that backs up the cluster (shard/backups/cluster_backups.h).
struct BackupRequest {
  enum class Kind : uint8_t {
    snapshot,
    log,
    next,  // a further piece
    // Only of a sharded cluster.
    point,
    group_log,
    rdb
  };
  Kind kind = Kind::next;
  Index first = {};  // of the log; 0: the entry after the newest
  Index last = {};   // these two: of a group_log
  GroupId group = {};
  bool is_new = false;  // a point has a higher index in the control group than any before
  std::vector<GroupId> left_out = {};  // of a snapshot
  uint32_t rdb_target = 0;             // state::rdb::Target::number()
};

// The reply with a piece of an RDB file is one of these bytes, and then the piece.
inline constexpr char rdb_goes_on = '+', rdb_ends = '.';

// What Durability::count_replicas answers if no copy is known.
inline Reply no_replicas(bool synced) {
  return Payload::copy_of(synced ? "*2\r\n:0\r\n:0\r\n" : ":0\r\n");
}

class Durability {
 public:
  virtual ~Durability() = default;

  // How many other nodes are known to have written all that is applied here, as WAIT answers; or
  // whether this one and how many others have synced it, as WAITAOF does.
  virtual Reply count_replicas(bool synced) const = 0;
  // The same reply when they are enough, or the time is over. 0: there is nothing to wait for.
  virtual Ticket await_replicas(const ReplicasWanted& wanted) = 0;
  // Answered when a snapshot with all that is applied now is durable. It is made even if the ticket
  // is cancelled. None: the node is in no cluster yet.
  virtual std::optional<Ticket> save() = 0;
  // Has all nodes erase the data that are deleted by now. Answered when they have begun, or with `waits`
  // when they have finished. It goes on even if the ticket is cancelled.
  virtual Ticket erase(bool waits) = 0;
  // Answered with a piece of a backup (backup_piece.h). `reader` names the connection, which has one
  // request under way at a time. 0: the node is in no cluster yet.
  virtual Ticket read_backup(uint64_t reader, const BackupRequest& request) = 0;
  // Releases what is held for the reader.
  virtual void end_backup(uint64_t reader) = 0;
  // Registers the frozen copy of an RDB file while the result is held. `drop` is called when the node
  // needs the memory (frozen/frozen_copies.h). REQUIRES: the node is in a cluster
  virtual std::shared_ptr<const void> register_export(std::function<void()> drop) = 0;
};

}  // namespace coterie::node
