// A script in the log gets only `script-steps-at-once`. If it needs more, its whole request is undone
// and set aside. The leader then tries the request on a copy (script_speculation.h), and puts it into the log
// again behind an ending, which says how its scripts end. So no replica has to know when a kill arrived.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/requests/effects.h"

namespace coterie::state {

inline constexpr uint16_t script_ending_number = 1390;

// The scripts of a request are counted from 1.
struct ScriptEnding {
  SessionId session;
  uint64_t steps_max = 0;  // of each script before the stopped one. Later ones may only be short
  uint64_t stopped = 0;    // this script fails without being run; 0: none does
  bool killed = false;     // false: it has exceeded `steps_max`

  static std::optional<ScriptEnding> decode(const CommandView& command);
  // Appends its own block, and one with the request.
  void encode_with(const SetAsideRequest& request, PayloadBuilder& body) const;
};

// What the scripts of a request have done so far.
struct ScriptTally {
  uint64_t begun = 0;
  uint64_t most_steps = 0;                      // of any that has ended
  uint64_t first_overrun = 0;                   // the first that has run out of steps; 0: none has
  std::vector<std::string> function_call = {};  // of the long one; see function_stats.h
};

// The terms on which the scripts of one entry run, request by request.
class ScriptTerms {
 public:
  // For the next request.
  void impose(const ScriptEnding& ending) { next_ = ending; }
  // One without a session is part of another, or is executed speculatively, and cannot be set aside.
  void begin_request(SessionId session) {
    ending_.reset();
    if (next_) ending_.swap(next_);
    may_set_aside_ = session && !ending_;
    is_set_aside_ = false;
    tally() = {};
  }

  struct Grant {
    uint64_t steps = 0;
    bool sets_aside = false;  // if the steps run out
    bool stopped = false;
    bool killed = false;
  };
  // For the next script, which could otherwise use `budget` steps.
  Grant grant(uint64_t budget, uint64_t at_once);
  void note(const Grant& grant, uint64_t steps, bool ran_out);
  void note_long_call(std::vector<std::string> call) { tally().function_call = std::move(call); }

  bool may_set_aside() const { return may_set_aside_; }
  bool is_set_aside() const { return is_set_aside_; }
  // The caller has seen to it that the request is sent again.
  void end_set_aside() { is_set_aside_ = false; }
  const ScriptTally& of_last_request() const { return of_last_; }
  const ScriptTally& under_ending() const { return under_ending_; }

 private:
  ScriptTally& tally() { return ending_ ? under_ending_ : of_last_; }

  std::optional<ScriptEnding> ending_, next_;
  bool may_set_aside_ = false, is_set_aside_ = false;
  ScriptTally of_last_, under_ending_;
};

}  // namespace coterie::state
