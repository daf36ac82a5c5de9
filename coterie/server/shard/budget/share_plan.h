// Divides the limits of a cluster among its groups, as a pure function of their reports. maxmemory and each
// quota are shared by all groups, and a node's ceiling by the groups on that node. Half of what is free is
// granted, more to groups that are growing. What is too much is evicted where the coldest keys are.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "coterie/server/state/sharding/budget_report.h"

namespace coterie::shard {

struct SurveyedGroup {
  state::BudgetReport report = {};
  bool answered = false;        // otherwise the report is the last that was heard
  bool claim_is_known = false;  // the group's claim was made before any group was asked
};

struct Survey {
  struct Node {
    uint64_t ceiling = 0;  // 0: not known
    std::vector<GroupId> groups = {};
  };
  std::map<GroupId, SurveyedGroup> groups = {};
  std::vector<Node> nodes = {};
  bool lacks_groups = false;  // some group with slots has never been heard
  bool counts_groups = true;  // the level has BudgetShares::groups_on_node
};

// New shares for the groups that have answered. A group whose shares would hardly change is left out.
std::map<GroupId, state::BudgetShares> plan_shares(const Survey& survey);

// When a group's leader should begin a survey, so that no writer has to wait for one.
enum class SurveyNeed : uint8_t { none, some_time, soon, now };
SurveyNeed need_of_survey(const state::BudgetReport& report);

}  // namespace coterie::shard
