// The keys that a history lists, or that a restore brings back.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "coterie/server/state/data/state_data.h"

namespace coterie::undo {

// A restore builds a large value under the key's name with this and a number behind it.
inline constexpr std::string_view unfinished_value_mark = ":coterie-restoring:";

// The list in which restores note the keys that they have written (restore_notes.h).
inline constexpr std::string_view restore_notes_key = "coterie:restored";

struct Selection {
  uint8_t db = 0;
  std::string prefix = {};
  bool is_one_key = false;  // `prefix` is its whole name

  // Never a key in which a standby or a restore keeps its work.
  bool has(std::string_view key) const;
  // Also those that have expired and are still stored. `visit` must not change the state.
  void visit(const state::StateData& state,
             const std::function<void(const state::Record&)>& visit) const;
};

}  // namespace coterie::undo
