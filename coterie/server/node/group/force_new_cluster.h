// Recovery from one surviving replica, when a majority of a cluster's disks is lost and an operator
// decides to go on with it. A ForceNewCluster says what this directory holds; and when the loss is
// accepted, it makes this replica the whole cluster:
//
//   - under a new cluster identity, so that it never mixes with members that were only away. Those
//     can still form a majority of the old cluster among themselves;
//   - with a revision above all that the old cluster can have used (server/state/data/revision_skip.h);
//   - by an entry behind its log that names it as the only member, in a new term.
//
// All entries of its log count from then on, committed or not: what it holds may have been
// acknowledged. The other nodes return with empty directories and are taken in as after any loss of
// a disk.
//
// In a sharded cluster it works on one group, whose record then names the identities that it replaces. By
// these the other nodes know to give their replicas of that group up, and to keep the rest.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"
#include "coterie/server/log/log.h"
#include "coterie/server/raft/message.h"
#include "coterie/server/world/block_codec.h"
#include "coterie/server/world/world.h"

namespace coterie::node {

// Only the directories of a sharded cluster have this file (server/shard/groups/map_file.h).
inline constexpr std::string_view shard_map_file = "shards";

struct DirectoryReport {
  NodeId node;
  ClusterId cluster;
  ReplicaId replica;
  Term term;  // if it is lost, the highest that is seen
  Index snapshot, last;
  Term last_term;
  bool damaged = false;         // its log has a hole: it holds less than it once acknowledged
  bool lost_term = false;       // its term and vote are lost
  std::string members;          // "1 2 3", as of the newest membership in its log
  int64_t clock_behind_ms = 0;  // how far this machine's clock is behind the log's last entry
};

// The newest membership that a directory holds. REQUIRES: it belongs to a cluster.
raft::Membership newest_membership(const store::Recovery& recovery,
                                   const store::ReplicaIdentity& identity);

class ForceNewCluster final : public world::Process {
 public:
  using Done = std::function<void(Result<void>)>;

  // `keys`: those of the directory, if it is encrypted. `codec`: for compressed snapshots.
  explicit ForceNewCluster(world::World& world, std::shared_ptr<const store::Keyring> keys = {},
                           const world::BlockCodec* codec = nullptr);
  ~ForceNewCluster() override;
  // Works on this data group instead of the control group. Before look(); `files` outlive it.
  void choose(GroupId group, world::Disk& files);

  // Reads the directory; changes nothing. Before the first turn.
  Result<DirectoryReport> look();
  // Has force() take the requests of this entry out of the log (skip_entry.h), and returns how many
  // there are of each command. REQUIRES: look() has succeeded.
  Result<std::map<std::string, uint64_t>> skip(Index index);
  // Makes this replica the cluster; `done` when that is durable. REQUIRES: look() has succeeded.
  void force(Done done);
  ClusterId new_cluster() const { return identity_.cluster; }
  Revision revision_floor() const { return revision_floor_; }  // new tokens are above it

  void on_frame(NodeId, Payload) override {}
  void on_link(NodeId, world::LinkChange) override {}
  void on_wake() override {}
  void end_turn() override;

 private:
  Result<void> open();
  void write_identity();
  raft::Membership new_membership() const;
  void write_membership();

  world::World& world_;
  GroupId group_{1};
  world::Disk* files_ = &world_.disk();
  bool is_sharded_ = false;
  std::vector<ClusterId> replaces_;
  std::shared_ptr<const store::Keyring> keys_;
  const world::BlockCodec* codec_;
  std::unique_ptr<store::Log> log_;
  store::Recovery recovery_;
  store::ReplicaIdentity identity_;
  Revision revision_floor_;
  std::vector<Entry> rewritten_;  // the end of the log, from the skipped entry on
  Done done_;
};

}  // namespace coterie::node
