// What each replica has on its disk, durably, at this moment: term and vote, the entries of its
// log, what its snapshots say of themselves. It is read from the bytes that have taken effect on
// the simulated disks, synced and under the names that count, and from nothing that a node says of
// itself. So a promise can be checked when it is given, and need not wait for the crash that breaks
// it.
//
// What a disk loses by a fault that loses data (a flipped bit, a wipe) stays in here until the
// replica has noticed and cut its log: before that it could not know.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/base/ids.h"
#include "coterie/server/log/segment_format.h"
#include "coterie/server/raft/message.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie::trial {

class StoredReplicas {
 public:
  // `keys`, if given, open encrypted segments and outlive this.
  explicit StoredReplicas(const store::Keyring* keys) : keys_(keys) {}

  // Called with all that takes effect on a disk, from when it is new. The names of one replica's files
  // share a `prefix`.
  void took_effect(NodeId node, const sim::SimDisk& disk, const std::string& prefix,
                   sim::DiskEffect effect);

  // The entry at this index, of this term, or a snapshot that has its effect, with all before it.
  bool holds(const ReplicaId& replica, Index index, Term term) const;
  // As either of the file's two copies alone would tell it; none: there is no such replica.
  std::optional<HardState> hard_state(const ReplicaId& replica) const;

  // The snapshots that have got their names since the last call, as their headers have it.
  std::vector<raft::SnapshotPoint> take_snapshots(const ReplicaId& replica);
  // A node whose next start would find no log, though it has had one; 0: none.
  NodeId without_log() const { return without_log_; }

 private:
  struct Slot {
    Term term;
    store::LogEnd place;  // of its record
  };
  struct Stored {
    HardState hard_state;
    Index first{1};  // of the entries
    std::deque<Slot> entries;
    uint32_t newest_segment = 0;  // with a record
    std::set<uint32_t> removed_segments;
    std::set<Index> snapshots;

    Index snapshot() const { return snapshots.empty() ? Index() : *snapshots.rbegin(); }
  };
  struct Written {
    uint64_t offset = 0;
    std::string bytes;
  };
  struct Directory {
    NodeId node;
    const sim::SimDisk* disk = nullptr;
    std::string prefix;
    ReplicaId replica;  // whose it is; zero: nobody's yet
    // Batches written to a segment, by its name, since the disk's last crash: of what the process
    // before had not synced nobody can say that a sync will help (server/log/log_make_durable.cc).
    std::map<std::string, Written> unsynced;
    uint64_t crashes = 0;
    std::map<uint32_t, store::DataKey> segment_keys;  // from the headers that were written

    std::string path(std::string_view name) const { return prefix + std::string(name); }
    std::string content(std::string_view name) const { return disk->content(path(name)); }
    bool exists(std::string_view name) const { return disk->exists(path(name)); }
    bool all_synced(std::string_view name) const { return disk->all_synced(path(name)); }
  };

  void wrote(Directory& directory, const sim::DiskEffect& effect);
  void renamed(Directory& directory, std::string_view to);
  void reused(Directory& directory, std::string_view from, std::string_view to);
  void removed(Directory& directory, std::string_view name);
  void read_identity(Directory& directory);
  void read_state(Directory& directory);
  void read_up_to_cut(Directory& directory, const store::LogEnd& cut);
  void read_snapshot(const Directory& directory, std::string_view name);
  static void put(Stored& stored, Index index, const Slot& entry);
  void read_key(Directory& directory, std::string_view header) const;
  static void read_records(Stored& stored, uint32_t segment, const store::DataKey& key,
                           const Written& written);

  const store::Keyring* keys_;
  std::map<std::pair<NodeId, std::string>, Directory> directories_;
  std::map<ReplicaId, Stored> replicas_;
  std::map<ReplicaId, std::vector<raft::SnapshotPoint>> new_snapshots_;
  NodeId without_log_;
};

}  // namespace coterie::trial
