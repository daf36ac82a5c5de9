// The long scripts that one node knows of, for BUSY and SCRIPT KILL. Whoever runs such a script, or
// waits for it, holds its record. None of this is replicated (docs/decisions/0037-long-scripts.md).
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::state {

struct LongScript {
  std::vector<std::string> function_call = {};  // see function_stats.h
  bool holds_up_others = true;                  // false: it reads a frozen copy
  bool can_be_killed = true;                    // by this node, and at this time
  bool killed = false;                          // somebody has asked for that
  bool is_reading = false;                      // it has begun to run on its frozen copy
  Instant since = {};

  bool is_function() const { return !function_call.empty(); }
};

class LongScripts {
 public:
  void set_time(Instant now) { now_ = now; }  // at the beginning of each turn
  // It is known until its last owner drops it.
  void add(const std::shared_ptr<LongScript>& script);

  // The oldest that holds up other clients, or nullptr. Valid within the turn.
  const LongScript* obstacle() { return scripts_.empty() ? nullptr : find_obstacle(); }
  // Likewise the oldest function that has not been killed.
  const LongScript* running_function() const;
  Duration age_of(const LongScript& script) const { return now_ - script.since; }
  bool is_any_reading() const;
  // Kills all scripts, or all functions. The message is a whole error reply.
  Result<void> kill(bool functions);

 private:
  const LongScript* find_obstacle();
  void drop_ended();

  std::vector<std::weak_ptr<LongScript>> scripts_;
  Instant now_ = {};
};

inline constexpr std::string_view not_busy_error = "NOTBUSY No scripts in execution right now.";
// Client libraries recognize both by their beginnings, which are those of Redis.
inline constexpr std::string_view script_killed_error =
    "ERR Script killed by user with SCRIPT KILL... All its changes were undone";
std::string busy_error(bool is_function);

}  // namespace coterie::state
