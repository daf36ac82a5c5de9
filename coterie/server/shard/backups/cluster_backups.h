// Serves the programs that back up a cluster, or export a sharded one. A point is a cut (cut.h), and the logs
// between two points come from group_logs.h. For a snapshot or an RDB file, the frozen copies of a cut
// pass through this node, one group after the other and one piece for each request, so nothing piles up
// here. The replies are those of node/messages/backup_piece.h, backup_groups.h and durability.h.
//
// An unsharded cluster has a cut of one group. Its snapshot is sent without a list of groups, and its
// log is read from one cut to the next.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "coterie/server/node/messages/backup_piece.h"
#include "coterie/server/shard/backups/cut.h"
#include "coterie/server/shard/backups/group_logs.h"

namespace coterie::shard {

class ClusterBackups {
 public:
  // All references outlive it. No piece has much more than `piece_bytes_max`.
  ClusterBackups(NodeGroups& groups, Coordinator& coordinator, const RouterOptions& options,
                 size_t piece_bytes_max);

  // As Durability::read_backup and end_backup. REQUIRES: the node is in a cluster
  void read(node::Ticket ticket, uint64_t reader, const node::BackupRequest& request);
  void end(uint64_t reader);

  // True if turn(), next_deadline() and take_answers() have nothing to do. Inline, because a node asks in each turn.
  bool is_idle() const {
    return readers_.empty() && answers_.empty() && copies_.size() == 0 && logs_.is_idle();
  }
  void turn();
  Instant next_deadline() const;
  std::vector<std::pair<node::Ticket, Response>> take_answers();
  size_t frozen_copies() const { return copies_.size(); }  // on this node, for any reader
  std::vector<node::CopyProgress> progress() const { return copies_.progress(); }

 private:
  struct Reader {
    uint64_t id = 0;
    std::unique_ptr<Cut> cut;  // null: all pieces were sent
    node::BackupPiece about;
    node::Ticket ticket = 0;             // of the request that waits; 0: none does
    GroupId group;                       // that is being read; 0: the cut is not made yet
    std::map<GroupId, uint64_t> pieces;  // that were sent
    node::BackupRequest request;         // for the log, `first` moves on with each piece
    std::optional<state::RdbFile> file;  // of an export
    Instant ask_at = Instant::never();
    Instant deadline = Instant::never();  // of the piece, or else of the reader's patience
    Duration own_work;                    // Groups::busy_time() at its last turn
    bool ended = false;
  };

  void begin_cut(Reader& reader);
  void next(node::Ticket ticket, uint64_t id);
  void on_cut_of_one_group(Reader& reader);
  void send_entries(Reader& reader);
  void keep_log(uint64_t id, Index first);
  void on_loss(Reader& reader, NodeId holder, const CopyMessage& message);
  void on_message(NodeId from, const Payload& bytes);
  void on_piece(Reader& reader, const CopyMessage& message);
  void drive(Reader& reader, Instant now);
  void send_first(Reader& reader);
  void on_rdb_piece(Reader& reader, const node::GroupPiece& piece, bool ends_pass);
  std::string refusal_of(const node::BackupRequest& request) const;
  void ask_holder(Reader& reader);
  void answer(Reader& reader, std::string_view data);
  void refuse(Reader& reader, std::string_view error);

  NodeGroups& groups_;
  Coordinator& coordinator_;
  const RouterOptions& options_;
  BackupCopies copies_;
  GroupLogs logs_;
  std::map<uint64_t, Reader> readers_;
  std::vector<std::pair<node::Ticket, Response>> answers_;
};

}  // namespace coterie::shard
