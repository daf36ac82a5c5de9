// Works through the value files in the background, one at a time. It empties those that are mostly unused,
// damaged, outdated or under an old key, by moving their values to the newest file, and then removes them.
// Otherwise it scrubs: it slowly reads all values, so that damage is found while the peers still have good copies.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "coterie/server/log/file_check.h"
#include "coterie/server/node/tiering/value_store.h"

namespace coterie::node {

class FileCare {
 public:
  // All three outlive it.
  FileCare(const TieringIo& io, const TieringOptions& options, ValueStore& store)
      : io_(io), options_(options), store_(store) {}

  // `is_tight`: the disk is nearly full.
  void turn(bool is_tight, Instant now);
  Instant next_deadline() const;
  bool is_moving() const { return job_ && job_->moves; }

 private:
  struct Job {
    uint32_t file = 0;
    bool moves = false;
    std::vector<store::IndexEntry> entries = {};
    size_t next = 0;
    size_t singly_until = 0;  // a read of several has failed
  };

  void look(bool is_tight, Instant now);
  ValueFile* file_to_empty(bool is_tight, Instant now);
  ValueFile* file_to_scrub(Instant now);
  void begin(ValueFile& file, bool moves);
  void take_index(ValueFile& file, const Result<Payload>& index);
  void read_next(Instant now);
  void take_records(size_t end, const Result<Payload>& bytes);
  state::StoredValue* value_at(const store::IndexEntry& entry) const;  // nullptr: it is unused

  const TieringIo& io_;
  const TieringOptions& options_;
  ValueStore& store_;
  std::optional<Job> job_;
  std::optional<Job> paused_scrub_;
  unsigned reads_ = 0;  // under way
  Instant look_at_{0};
  Instant scrub_at_ = Instant::never();
  uint32_t scrubbed_ = 0;              // the last file of this round
  std::map<uint32_t, Instant> stuck_;  // files that could not be emptied, and when to try again
};

// Without its header, a start would lose all values of a file. FileCare empties one that fails.
void list_header_checks(ValueStore& values, store::FileChecks& checks);

}  // namespace coterie::node
