// Serves snapshots of a sharded cluster to the programs that back it up. Each reader gets a cut (cut.h).
// Its frozen copies then pass through this node, one group after the other and one piece for each
// request, so nothing piles up here. The replies are those of node/replica/backup_readers.h, and their
// data those of node/messages/backup_groups.h.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "coterie/server/node/messages/backup_piece.h"
#include "coterie/server/shard/backups/cut.h"

namespace coterie::shard {

class ClusterBackups {
 public:
  // `groups` and `coordinator` outlive it. No piece has much more than `piece_bytes_max`.
  ClusterBackups(Groups& groups, Coordinator& coordinator, const RouterOptions& options,
                 size_t piece_bytes_max);

  // As Durability::read_backup for a snapshot and for its next piece, and as Durability::end_backup.
  void begin(node::Ticket ticket, uint64_t reader, ClusterId cluster);
  void next(node::Ticket ticket, uint64_t reader);  // REQUIRES: serves(reader)
  void end(uint64_t reader) { readers_.erase(reader); }
  bool serves(uint64_t reader) const { return readers_.contains(reader); }

  void turn();
  Instant next_deadline() const;
  std::vector<std::pair<node::Ticket, Reply>> take_answers() { return std::exchange(answers_, {}); }
  size_t frozen_copies() const { return copies_.size(); }  // on this node, for any reader

 private:
  struct Reader {
    std::unique_ptr<Cut> cut;  // null: all pieces were sent
    node::BackupPiece about;
    node::Ticket ticket = 0;  // of the request that waits; 0: none does
    GroupId group;            // that is being read; 0: the cut is not made yet
    uint64_t pieces = 0;      // of that group, that were sent
    Instant ask_at = Instant::never();
    Instant deadline = Instant::never();  // of the piece, or else of the reader's patience
    bool failed = false;
  };

  void on_message(NodeId from, const Payload& bytes);
  void on_piece(Reader& reader, const CopyMessage& message);
  void drive(Reader& reader, Instant now);
  void send_list(Reader& reader);
  void ask_holder(Reader& reader);
  void answer(Reader& reader, std::string_view data);
  void refuse(Reader& reader, std::string_view error);

  Groups& groups_;
  Coordinator& coordinator_;
  const RouterOptions options_;
  FrozenCopies copies_;
  std::map<uint64_t, Reader> readers_;
  std::vector<std::pair<node::Ticket, Reply>> answers_;
};

}  // namespace coterie::shard
