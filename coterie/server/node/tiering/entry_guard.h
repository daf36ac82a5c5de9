// Keeps a leader without peers from writing an entry that needs a damaged value, since it could never get past
// that entry (state/lost_values.h). It reads the hashes whose fields expire, and the values that requests name,
// before their entry is written. An entry that may use further values is first tried on a copy of the state.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/server/node/tiering/value_store.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

class EntryGuard {
 public:
  explicit EntryGuard(const ValueStore& store) : store_(store) {}  // `store` outlives it

  // For blocks of requests that are going to be proposed.
  void expect(const state::State& state, const Payload& blocks);
  // How many of the queued bytes of requests may be proposed now; UINT64_MAX if the guard does not limit them.
  // `last`: of the log.
  uint64_t room_bytes(const state::State& state, Index last, uint64_t queued_bytes);
  // Returns the entry to propose in place of this one. `is_only_voter`: there may be learners.
  Entry amend(const state::State& state, Entry entry, bool is_only_voter);
  bool holds_up_indexing(const state::State& state) const;
  // As State::next_deadline_ms(), but a lost value does not ask for one entry after the other.
  int64_t next_deadline_ms(const state::State& state) const;
  uint64_t tries() const { return tries_; }

 private:
  struct Expected {
    Payload blocks;
    std::optional<state::WantedValues> values = {};  // none: they are not being read yet
  };

  bool is_on_duty(const state::State& state) const;
  // The arguments of stop_calls_number. None: the entry does without.
  std::optional<std::vector<std::string>> stopped_steps(const state::State& state,
                                                        const Entry& entry);
  // The arguments of expire_hashes_number. None: the entry does without.
  std::optional<std::vector<std::string>> readable_hashes(const state::State& state,
                                                          const Entry& entry);

  const ValueStore& store_;
  std::deque<Expected> expected_;  // until they are applied, the oldest first
  uint64_t expected_bytes_ = 0, tries_ = 0;
  state::WantedValues expiring_;
  bool are_due_hashes_lost_ = false;  // all of them, at the last entry
};

}  // namespace coterie::node
