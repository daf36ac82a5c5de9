// Replays entries that need a value which was lost after they had been logged, on a replica that has no peer to ask
// (docs/decisions/0097-files-that-a-start-needs.md). A command that meets such a value is left out, and each key
// that it writes gets the unknown value (values/stored_value.h). So does whatever is computed from these keys later.
//
// From then on the state is not quite the one that the entries met: revisions and sizes may differ. Wherever that
// could change another key, the outcome is in doubt, and the operator has to accept it.
#pragma once

#include <cstdint>
#include <set>
#include <string_view>
#include <vector>

#include "coterie/server/state/state.h"

namespace coterie::state {

class Salvage {
 public:
  struct Outlook {
    bool is_possible = true;
    std::string_view doubt = {};  // empty: all keys will be right or unknown
  };

  // Tries the state's next entry on copies. To apply it accordingly, StoredValues::salvage must point here.
  // REQUIRES: it does, and the state has these stored values
  Outlook prepare(const State& state, const Entry& entry);
  bool has_diverged() const { return progress_.has_diverged; }

  // The rest is for applying that entry.
  const std::vector<uint64_t>& stopped_steps() const { return steps_; }
  bool counts_steps() const { return counts_steps_; }  // as Feature::lone_lost_values does
  void begin_entry(StateData& state) const;
  void run(Execution& x, void (*handler)(Execution&));
  void after_request(const StateData& state, const CommandView& request);
  void note_doubt(std::string_view reason);  // only once it has diverged. `reason` is a literal

 private:
  // Each try begins with that of the entry before.
  struct Progress {
    bool has_diverged = false;
    uint64_t unknown_bytes = 0;  // by which the size of the data may be off
    std::string_view doubt = {};
    uint64_t commands = 0;  // of this entry, without the calls of scripts
    bool is_in_command = false, has_left_out = false;
    uint64_t broken_off = 0;  // the first of those commands that has met a lost value
  };

  void run_call(Execution& x, void (*handler)(Execution&));
  bool is_left_out(const Execution& x) const;
  void leave_out(Execution& x);

  Progress progress_;
  std::vector<uint64_t> steps_;
  std::set<uint64_t> left_out_;
  bool counts_steps_ = true, limits_rewrites_ = false, ends_feeds_ = false;
};

}  // namespace coterie::state
