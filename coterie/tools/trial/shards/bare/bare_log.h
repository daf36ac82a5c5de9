// A state that is given its entries directly, as a leader would write them. A copy shares its memory.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/server/state/requests/effects.h"
#include "coterie/server/state/state.h"

namespace coterie::trial {

Payload bare_command(uint16_t number, uint8_t db, const std::vector<std::string>& args);
Payload bare_command(uint8_t db, const std::vector<std::string>& words);  // REQUIRES: it is known

class BareLog {
 public:
  explicit BareLog(int64_t now_ms) : now_ms_(now_ms) {}

  const state::State& state() const { return state_; }

  SessionId open_session(NodeId node);
  state::ApplyEffects close_session(SessionId session);
  uint64_t next_number(SessionId session) const;
  // The effects include those of the entries that accept its reservations for waiting clients.
  state::ApplyEffects run(SessionId session, const Payload& command);
  state::ApplyEffects stamp(int64_t now_ms);

  // A restart from a snapshot. The first call freezes the state. The second writes and loads the snapshot of that
  // copy, applies the entries since then once more, and goes on with the result. It returns what differs.
  void freeze();
  bool is_frozen() const { return frozen_.has_value(); }
  std::optional<std::string> reload(size_t piece_bytes);

 private:
  struct Frozen {
    state::State state;
    uint64_t digest = 0;
    std::vector<std::pair<Entry, uint64_t>> later = {};  // with a hash of the replies
  };

  state::ApplyEffects append(EntryKind kind, std::string_view body);
  state::ApplyEffects append_request(SessionId session, const Payload& command);

  state::State state_;
  int64_t now_ms_;
  std::optional<Frozen> frozen_;
};

}  // namespace coterie::trial
