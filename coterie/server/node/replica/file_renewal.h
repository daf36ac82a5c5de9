// Replaces a replica's segments and snapshots: those that are not under the current master key, and all of
// them when deleted data are erased. No file is converted. The log moves on to a new segment, a whole
// snapshot is made behind the first entry there, and compaction removes the rest. A crash therefore leaves
// nothing that a start does not meet anyway.
//
// At the end the removals are made durable. Only then may the operator destroy an old key: a loss
// of power could otherwise bring back a file that needs it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "coterie/server/log/log.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/replica/group_io.h"
#include "coterie/server/node/snapshots/snapshots.h"

namespace coterie::node {

class FileRenewal {
 public:
  // All three outlive it.
  FileRenewal(GroupIo& io, store::Log& log, const Snapshots& snapshots);

  // After Log::set_keys().
  void keys_changed();
  // Replaces all files that there are now. Readers of the log get some time to finish them.
  void outdate_all(Instant now);
  bool is_done() const { return done_; }

  // `master_keys` gives the key of each file that is not the log's, and goes by itself in time.
  void also_wait_for(std::function<std::vector<store::KeyId>()> master_keys) {
    others_.push_back(std::move(master_keys));
  }

  // Does what can be done now. True: the replica should have an entry written, any entry.
  // `first_unread`: by a follower or a backup that is reading the log.
  bool step(Index applied, Index first_unread, bool damaged, Instant now);
  bool is_outdated(const store::SnapshotFile& snapshot) const;  // it, or a file that it builds on
  bool wants_snapshot() const { return wants_snapshot_; }
  Instant next_deadline() const { return done_ ? Instant::never() : look_at_; }
  EncryptionStatus status() const;

 private:
  void begin();
  std::vector<store::KeyId> other_files() const;
  void remove_the_rest();
  void make_removals_durable();
  void end_removal(bool succeeded);

  GroupIo& io_;
  store::Log& log_;
  const Snapshots& snapshots_;
  store::KeyId key_ = 0;
  std::map<Index, store::KeyId> old_snapshots_;  // finished or not, perhaps removed already
  std::vector<std::string> leftovers_;           // what the start has found, and has not read
  std::vector<std::function<std::vector<store::KeyId>()>> others_;
  bool done_ = false;
  bool has_current_key_ = false;  // all files do, for good
  bool had_old_files_ = false;
  bool wants_snapshot_ = false;
  Instant look_at_{0};
  Instant spares_readers_until_{INT64_MIN};

  // The last step, which takes several operations of the disk.
  struct Removal {
    size_t pending = 0;
    bool failed = false;
    bool outdated = false;  // further files have become old meanwhile
  };
  std::shared_ptr<Removal> removal_;  // null: it is not under way
  bool removal_failed_ = false;
};

}  // namespace coterie::node
