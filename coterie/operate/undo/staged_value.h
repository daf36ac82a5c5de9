// A value that is too large for a batch is built in parts under another name, and then renamed, so that clients
// never see half of it. That name begins with the key and has its slot, so the key's permissions and quotas apply.
// It has a time to live, so a restore that is killed leaves nothing behind.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/operate/undo/live_cluster.h"

namespace coterie::undo {

// The payload for RESTORE. REQUIRES: the value has not expired by then
std::string dump_of(const state::Value& value, int64_t now_ms);

// Except for discard(), all functions are for an attempt of LiveCluster::retry().
class StagedValue {
 public:
  StagedValue(LiveCluster& cluster, std::string key) : cluster_(cluster), key_(std::move(key)) {}

  // Watches the staged value. False: it is not whole, and must be built.
  Result<bool> watch();
  // Begins anew, under a new name. REQUIRES: no key is watched, and the record has not expired by then
  Result<void> build(const state::Record& record, int64_t now_ms);
  // REQUIRES: watch() has returned true
  Result<void> add_rename(int64_t deadline_ms, Transaction& transaction) const;
  void discard();  // if it can

 private:
  Result<void> add_part(std::span<const std::string_view> words);
  Result<void> end_parts();

  LiveCluster& cluster_;
  const std::string key_;
  std::string name_;
  std::optional<Transaction> parts_;
  size_t parts_bytes_ = 0;
  bool exists_ = false, is_whole_ = false;
};

}  // namespace coterie::undo
