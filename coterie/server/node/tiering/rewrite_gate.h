// Keeps changed values from filling memory when the disk cannot take them (state/rewrite_budget.h). An entry
// that would change more than fits waits, while a snapshot and compaction free the old copies of earlier
// changes. If that gains nothing, the entry is applied as long as memory has room.
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/base/entry.h"
#include "coterie/server/node/tiering/value_store.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

class RewriteGate {
 public:
  // All three outlive it.
  RewriteGate(const TieringIo& io, const TieringOptions& options, const ValueStore& store)
      : io_(io), options_(options), store_(store) {}

  // `share_bytes`: the replica's memory for changed values and the cache. `part`: its part of the node's values.
  void end_turn(uint64_t share_bytes, double part, Instant now);
  bool holds(const Entry& next, const state::State& state);
  bool is_holding() const { return is_holding_; }  // the last answer was yes
  bool expects_room() const;                       // it is holding, and that should end by itself
  void forget_entry() { is_holding_ = false; }
  // For an entry that this replica proposes. None: it needs no limit.
  std::optional<uint64_t> limit_for_entry(const state::State& state);
  // While room is scarce, only as many entries may be under way as share it.
  bool delays_proposals(uint64_t unapplied_entries) const;

 private:
  uint64_t part_of(uint64_t bytes) const;
  uint64_t room_bytes();  // this replica's part of what the disk has left

  const TieringIo& io_;
  const TieringOptions& options_;
  const ValueStore& store_;
  uint64_t share_bytes_ = 0;
  double part_ = 1;
  Instant now_{0};

  std::optional<uint64_t> room_until_;  // by ValueFiles::appended()
  Instant measured_at_{0};
  Index estimated_;
  uint64_t estimate_bytes_ = 0;

  bool is_holding_ = false, is_short_ = false, has_complained_ = false, is_scarce_ = false;
  uint64_t appended_ = 0;
  Instant progress_at_{0};  // when room last sufficed, or values were written
};

}  // namespace coterie::node
