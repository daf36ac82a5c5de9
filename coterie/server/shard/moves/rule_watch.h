// Tells the Mover of a node what is to be done about the prefix rules: the next step of a change, and which of
// the groups that it leads have other rules than the control group. Rules differ only after a loss of data.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "coterie/server/shard/groups/groups.h"
#include "coterie/server/shard/moves/batch_plan.h"

namespace coterie::shard {

class RuleWatch {
 public:
  explicit RuleWatch(const Groups& groups) : groups_(groups) {}  // `groups` outlives the watch

  void turn(Instant now);  // call first in each turn. REQUIRES: groups.map() != nullptr

  const std::optional<state::PrefixWork>& work() const { return work_; }
  bool is_idle() const { return !work_ && differing_.empty(); }
  // Whether the group has a step to take, instead of moving slots.
  bool concerns(GroupId group) const;
  // None: that step has to wait. REQUIRES: concerns(group), and `replica` is that group's
  std::optional<BatchPlan> plan(GroupId group, const state::StateData& replica,
                                const BatchLimits& limits) const;

 private:
  struct Difference {
    std::pair<uint64_t, uint64_t> versions;  // of the group and of the control group
    bool lasts = false;  // the difference is more than a step that is still to be applied
  };

  void compare_rules(const state::StateData& control);
  bool has_missed_steps(GroupId group) const;

  const Groups& groups_;
  uint64_t map_version_ = 0;
  std::optional<state::PrefixWork> work_;
  GroupId source_;  // of the next step; 0: slots move first
  Instant compare_at_{INT64_MIN};
  std::map<GroupId, Difference> differing_;
};

}  // namespace coterie::shard
