// Asks for a reset of log time when a group that this node leads has stayed ahead of the clocks
// (server/state/time_reset.h). It goes through the control group, because all groups must be reset together.
#pragma once

#include <cstdint>
#include <optional>

#include "coterie/base/time.h"

namespace coterie::shard {

class Groups;

class ClockWatch {
 public:
  static constexpr Duration usual_patience = seconds(5);

  // In every turn. A leader has at least one in each second while its log time is ahead.
  void look(Groups& groups);
  // As NodeView::clock_step_known_at().
  Instant step_known_at(Now now) const;

 private:
  int64_t wall_lead_ms_ = INT64_MIN;  // over the monotonic clock, in the last turn
  Instant step_known_at_{0};
  Instant look_at_{INT64_MIN};
  std::optional<Instant> ahead_since_;
  Instant asked_at_{INT64_MIN / 2};
  Duration patience_ = usual_patience;
};

}  // namespace coterie::shard
