// Replaces the files that are not under the current master key: after encryption is switched on or
// off, and after a rotation. No file is converted. The log moves on to a new segment, a snapshot is
// made behind the first entry there, and compaction removes the rest. A crash therefore leaves
// nothing that a start does not meet anyway.
//
// At the end the removals are made durable. Only then may the operator destroy the old key: a loss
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

class Reencryption {
 public:
  // All three outlive it. REQUIRES: log.keys()
  Reencryption(GroupIo& io, store::Log& log, const Snapshots& snapshots);

  // After Log::set_keys().
  void keys_changed();

  // `master_keys` gives the key of each file that is not the log's, and goes by itself in time.
  void also_wait_for(std::function<std::vector<store::KeyId>()> master_keys) {
    others_.push_back(std::move(master_keys));
  }

  // Does what can be done now. True: the replica should have an entry written, any entry.
  bool step(Index applied, bool damaged, Instant now);
  bool wants_snapshot() const { return wants_snapshot_; }
  Instant next_deadline() const { return done_ ? Instant::never() : look_at_; }
  EncryptionStatus status() const;

 private:
  void note_old_snapshots();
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
  bool had_old_files_ = false;
  bool wants_snapshot_ = false;
  Instant look_at_{0};

  // The last step, which takes several operations of the disk.
  struct Removal {
    size_t pending = 0;
    bool failed = false;
    bool outdated = false;  // the key has changed meanwhile
  };
  std::shared_ptr<Removal> removal_;  // null: it is not under way
  bool removal_failed_ = false;
};

}  // namespace coterie::node
