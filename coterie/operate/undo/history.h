// Lists what has changed some keys, from the log in a backup. The changes of one cause that follow each other
// closely are one run, since a mistake is often thousands of commands.
#pragma once

#include <array>
#include <string>
#include <vector>

#include "coterie/operate/backup/log_walk.h"
#include "coterie/operate/undo/change_tracker.h"

namespace coterie::undo {

inline constexpr Duration pause_within_run_max = seconds(2);

struct CauseFilter {
  std::string command = {}, user = {};  // empty: any

  bool is_empty() const { return command.empty() && user.empty(); }
  bool admits(const Cause& cause) const;
};

struct ChangeRun {
  Cause cause;
  std::string chain;
  Index before, after;  // the moments of the chain that enclose it
  int64_t first_ms = 0, last_ms = 0;
  std::string first_key;
  uint64_t keys = 0;
  std::array<uint64_t, 3> effects = {};  // how often each Effect has occurred
};

struct HistoryQuestion {
  Selection selection;
  CauseFilter causes = {};
  backup::Moment since = {}, until = {};  // after the first, and up to the second. Empty: no bound
};

struct History {
  std::vector<ChangeRun> runs;        // the oldest first
  std::vector<std::string> gaps;      // spans for which the backup has no log
  std::vector<std::string> problems;  // parts that could not be read
};

// It replays each chain in the span, one group at a time. Errors as those of backup::walk_log().
Result<History> read_history(object_store::ObjectStore& store,
                             const std::vector<backup::Chain>& chains,
                             const HistoryQuestion& question, const backup::Reading& reading);

}  // namespace coterie::undo
