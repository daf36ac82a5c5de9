// Keeps a leader without peers from writing an entry that needs a damaged value, since it could never get past
// that entry (state/lost_values.h). It reads the hashes whose fields expire, and the keys that scripts declare,
// before their entry is written. While it knows of damage, it also tries each entry with a script on a copy.
#pragma once

#include <cstdint>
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
  void expect(const state::State& state, std::string_view blocks);
  // Whether requests must wait before they are proposed. `last`: of the log.
  bool delays_requests(const state::State& state, Index last);
  // Returns the entry to propose in place of this one. `is_only_voter`: there may be learners.
  Entry amend(const state::State& state, Entry entry, bool is_only_voter);
  // As State::next_deadline_ms(), but a lost hash does not ask for one entry after the other.
  int64_t next_deadline_ms(const state::State& state) const;
  void end_turn();

 private:
  bool guards_scripts(const state::State& state) const;
  // The arguments of expire_hashes_number. None: the entry does without.
  std::optional<std::vector<std::string>> readable_hashes(const state::State& state,
                                                          const Entry& entry);

  const ValueStore& store_;
  state::WantedValues declared_, expiring_;
  bool are_due_hashes_lost_ = false;  // all of them, at the last entry
};

}  // namespace coterie::node
