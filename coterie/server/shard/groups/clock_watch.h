// Asks for a reset of log time when a group that this node leads has stayed ahead of the clocks
// (server/state/time_reset.h). The request goes through the control group, because all groups must be reset together.
// The watch also passes such a request on to the data groups that this node leads.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::shard {

class Groups;

class ClockWatch {
 public:
  static constexpr Duration usual_patience = seconds(5);

  using SendCatalog = std::function<void(GroupId)>;
  // Call this in every turn. A leader whose log time is ahead has a turn at least every second.
  void look(Groups& groups, const SendCatalog& send_catalog);
  // As NodeView::clock_step_known_at().
  Instant step_known_at(Now now) const;

 private:
  void pass_reset_on(const Groups& groups, const SendCatalog& send_catalog);

  std::map<GroupId, uint64_t>
      known_resets_;                  // TimeResets::asked, as each group was last seen to have it
  int64_t wall_lead_ms_ = INT64_MIN;  // wall clock minus monotonic clock, last turn
  Instant step_known_at_{0};
  Instant look_at_{INT64_MIN};
  std::optional<Instant> ahead_since_;
  Instant asked_at_{INT64_MIN / 2};
  Duration patience_ = usual_patience;
};

}  // namespace coterie::shard
