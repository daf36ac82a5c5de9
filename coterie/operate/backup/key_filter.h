// Keeps most keys of a backup out of memory while its log is replayed for a few. The result is exact only if the
// log uses none of the omitted keys, and only a replay can tell which it uses. So a first replay learns their
// names, and a second one keeps them. If that is not exact either, a third keeps all keys.
//
// It omits nothing of a cluster with shards, search indexes or an eviction policy, where every key matters. The
// digests of the backup cannot be compared once a key is omitted.
#pragma once

#include <bitset>
#include <cstdint>
#include <functional>
#include <string_view>

#include <boost/unordered/unordered_flat_set.hpp>

#include "coterie/server/state/keyspace/omitted_records.h"
#include "coterie/server/state/state.h"

namespace coterie::backup {

class KeyFilter final : public state::OmittedRecords {
 public:
  using Wants = std::function<bool(uint8_t db, std::string_view key)>;

  // Keys are omitted once the state has `kept_bytes`, so that a small backup needs only one replay.
  KeyFilter(Wants wants, uint64_t kept_bytes) : wants_(std::move(wants)), kept_bytes_(kept_bytes) {}

  // After each replay. True: its result and its errors mean nothing, and another one must follow.
  bool asks_for_another_replay();

  // The rest is for the replay.
  bool has_omitted() const { return thinned_.any(); }
  bool omits(const state::StateData& state, uint8_t db, const state::Record& record) override;
  // Only what happens during `apply` counts. False: there is no point in going on.
  // REQUIRES: has_omitted()
  bool watch(const state::State& state, const std::function<void()>& apply);

 private:
  enum class Replay : uint8_t { learning, sparing, whole };

  void misses(uint8_t db, std::string_view key) override;
  void uses_all(uint8_t db) override { needs_all_ |= is_watching_ && thinned_[db]; }

  const Wants wants_;
  const uint64_t kept_bytes_;
  Replay replay_ = Replay::learning;
  boost::unordered_flat_set<uint64_t> used_;  // hashes of the keys that the log has missed
  int64_t end_ms_ = INT64_MIN;                // of the log: keys that expire by then are kept

  // Of the current replay.
  std::bitset<state::databases> thinned_;
  int64_t first_deadline_ms_ = INT64_MAX;  // of an omitted record
  bool is_watching_ = false, needs_more_ = false, needs_all_ = false;
};

}  // namespace coterie::backup
