// The copies of its replicas that a node has frozen for backups, and the messages by
// which the node that serves a backup (cluster_backups.h) asks for them. Any message may be lost, so
// each request can be repeated.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "coterie/server/node/messages/backup_groups.h"
#include "coterie/server/node/messages/backup_piece.h"
#include "coterie/server/node/messages/copy_progress.h"
#include "coterie/server/node/tiering/lost_keys.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/rdb_export.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

// Its wire form is format (docs/formats/shards.md): fields and kinds are only appended.
struct CopyMessage {
  enum class Kind : uint8_t {
    freeze,   // answered with `frozen`, once the replica has applied the lock of `cut`
    read,     // answered with `piece`, or with `lost`
    keep,     // the copy is still needed
    release,  // it is not
    frozen,
    piece,
    lost
  };
  Kind kind = Kind::freeze;
  state::TransactionId cut = {};
  GroupId group = {};
  // Of the piece, from 1 on. For `frozen` the count of keys, and for `lost` 1 if memory was short.
  uint64_t number = 0;
  node::GroupPiece piece = {};      // for `lost`, its data name the keys whose values are damaged
  node::LogPosition position = {};  // for `frozen`
  // For `freeze`. The copy is then read twice: first its pieces are empty, and the last of these has the
  // version of RDB as its digest and the manifest as its data. The further ones hold the keys.
  bool for_rdb = false;
  uint32_t rdb_target = 0;  // rdb::Target::number()
};

void send_copy_message(NodeGroups& groups, NodeId to, const CopyMessage& message);

class BackupCopies {
 public:
  // A copy that nobody has asked about for so long is dropped.
  static constexpr Duration idle_limit = seconds(30);

  BackupCopies(NodeGroups& groups, size_t piece_bytes_max)
      : groups_(groups), piece_bytes_max_(piece_bytes_max) {}

  // Whether this node's replica is at a place in its log where the transaction holds its locks. A group
  // that is alone needs none.
  bool can_freeze(GroupId group, const state::TransactionId& cut) const;
  void serve(NodeId from, const CopyMessage& request);
  void turn(Instant now);
  Instant next_deadline() const;
  size_t size() const { return copies_.size(); }
  std::vector<node::CopyProgress> progress() const;

 private:
  struct Copy {
    std::optional<node::BackupCopy> source;  // none of these two: it was dropped for its memory
    std::optional<state::RdbKeys> rdb;
    state::ReadAhead rdb_values;
    std::shared_ptr<state::StoredValues> values;
    Payload unsent;  // of `rdb`, which writes a string at once, however large
    node::LogPosition position;
    node::FrozenCopies::Handle registration;  // until it is read or dropped
    uint64_t applied_bytes = 0;               // by its replica, at the last piece
    uint64_t keys = 0;
    uint64_t sent_bytes = 0;
    uint64_t pieces = 0;  // that were made
    node::GroupPiece newest;
    Instant asked_at;
    node::LostKeys lost_keys;
  };

  void freeze_replica(const CopyMessage& request);
  size_t next_piece_bytes(Copy& copy, NodeId reader) const;
  void make_piece(Copy& copy, size_t piece_bytes) const;

  NodeGroups& groups_;
  const size_t piece_bytes_max_;
  std::map<std::pair<state::TransactionId, GroupId>, Copy> copies_;
};

}  // namespace coterie::shard
