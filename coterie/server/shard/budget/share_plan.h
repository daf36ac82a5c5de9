// Divides the limits of a cluster among its groups, as a pure function of their reports. maxmemory and each
// quota are shared by all groups, and a node's ceiling by the groups on that node. Half of what is free is
// granted, more to groups that are growing. What is too much is evicted where the coldest keys are.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "coterie/server/state/sharding/budget_report.h"

namespace coterie::shard {

struct PolledGroup {
  state::BudgetReport report = {};
  bool answered = false;        // otherwise the report is the last that was heard
  bool claim_is_known = false;  // the group's claim was made before any group was asked
};

struct UsagePoll {
  struct Node {
    uint64_t ceiling = 0;  // 0: not known
    std::vector<GroupId> groups = {};
  };
  std::map<GroupId, PolledGroup> groups = {};
  std::vector<Node> nodes = {};
  bool lacks_groups = false;  // some group with slots has never been heard
  bool counts_groups = true;  // the level has BudgetShares::groups_on_node
};

// New shares for the groups that have answered. A group whose shares would hardly change is left out.
std::map<GroupId, state::BudgetShares> plan_shares(const UsagePoll& usage_poll);

// When a group's leader should begin a usage poll, so that no writer has to wait for one.
enum class PollNeed : uint8_t { none, some_time, soon, now };
PollNeed need_of_poll(const state::BudgetReport& report);

}  // namespace coterie::shard
