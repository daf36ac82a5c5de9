// Gets a replica without peers past the entries in its log that need a value which has been damaged since. It tries
// them before they are applied, and has them salvaged (state/salvage.h), or stops the node if the outcome is in doubt.
#pragma once

#include <string_view>

#include "coterie/base/entry.h"
#include "coterie/server/node/tiering/value_store.h"
#include "coterie/server/state/salvage.h"

namespace coterie::node {

class ReplayGuard {
 public:
  // All three outlive it.
  ReplayGuard(const TieringIo& io, const TieringOptions& options, ValueStore& store)
      : io_(io), options_(options), store_(store) {}

  void set_last(Index last) { last_ = last; }  // of the log at the start
  bool covers(const Entry& entry) const { return entry.index <= last_; }
  // For the next entry, which it covers. True: apply it at once, and then call applied(). False: the node stops.
  bool prepare(const state::State& state, const Entry& entry);
  void applied();

  // A checkpoint would hide from the next start that the rest of the replay meets another state.
  bool is_half_way(const state::State& state) const {
    return has_diverged_ && state.applied() <= last_;
  }
  // Later entries must not be replayed on what another salvage makes of the log.
  bool wants_checkpoint() const { return has_diverged_ && saved_ <= last_; }
  void begin_checkpoint(const state::State& state);
  // Whoever has applied the entries before this one as they are, such as a backup, has another state.
  bool breaks_log_at(Index first) const {
    return has_diverged_ && (wants_checkpoint() || first <= saved_);
  }

 private:
  const TieringIo& io_;
  const TieringOptions& options_;
  ValueStore& store_;
  state::Salvage salvage_;
  Index last_, saved_;
  std::string_view accepted_doubt_;
  bool has_diverged_ = false, has_stopped_ = false;
};

}  // namespace coterie::node
