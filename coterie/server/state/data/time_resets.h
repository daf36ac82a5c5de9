// What a group remembers in order to set its log time back after the clocks were ahead, and what it
// needs afterwards (server/state/time_reset.h). All of this is format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/base/ids.h"

namespace coterie::state {

// An entry has moved log time forward by more than span_ms_least.
struct TimeLeap {
  static constexpr int64_t span_ms_least = 60'000;

  int64_t span_ms = 0;
  Revision before = {};  // keys up to this revision got their deadlines before the leap

  bool operator==(const TimeLeap&) const = default;
};

struct TimeResets {
  uint64_t asked = 0;    // ever
  uint64_t done = 0;     // of them
  uint64_t catalog = 0;  // of a sharded cluster: the first version that has `asked`
  int64_t total_ms = 0;  // by which log time has been set back
  // The floor of revisions (revision_skip.h) is that of a time so far ahead of log time.
  int64_t revision_lead_ms = 0;
  std::vector<TimeLeap> leaps = {};  // since the last reset; each is shorter than the one before
  // From feature level 19 on: by how much log time is ahead of the clocks of a majority, as the leader has
  // last noted it, and the revision when it first did. 0: it is not.
  int64_t ahead_ms = 0;
  Revision ahead_since = {};

  static constexpr size_t wire_fields_min = 6;

  bool pending() const { return done < asked; }
  bool operator==(const TimeResets&) const = default;
};

}  // namespace coterie::state
