// Plans for surveys that are hard to bring about in a cluster.
#include "coterie/server/shard/budget/share_plan.h"

#include <gtest/gtest.h>

namespace coterie::shard {
namespace {

class SharePlan : public ::testing::Test {
 protected:
  SharePlan() {
    survey_.groups[first] = {{.working = 10, .owned = {{0, 99}}}, true, true};
    survey_.groups[second] = {{.working = 10, .owned = {{100, state::slots - 1}}}, true, true};
    survey_.nodes = {{1'000, {first, second}}};
  }
  state::BudgetReport& report(GroupId group) { return survey_.groups[group].report; }

  static constexpr GroupId first{2}, second{3};
  Survey survey_;
};

TEST_F(SharePlan, EvictsNothingForKeysThatAreChangingHands) {
  report(second).owned = {{0, state::slots - 1}};
  for (const GroupId group : {first, second}) {
    report(group).own = 400;
    report(group).maxmemory = 700;
    report(group).evictable = true;
    report(group).samples = {{.bytes = 400}};
  }
  auto plan = plan_shares(survey_);
  EXPECT_EQ(plan.at(first).evict_until + plan.at(second).evict_until, 0u);
  report(first).owned = {{0, 0}};
  report(second).owned = {{1, state::slots - 1}};
  report(second).prefix_rules = 1;
  plan = plan_shares(survey_);
  EXPECT_EQ(plan.at(first).evict_until + plan.at(second).evict_until, 0u);
}

TEST_F(SharePlan, LeavesASilentGroupItsPartOfTheNode) {
  report(second).own = 200;
  report(second).budget.shares.node = {.limit = 1'000};
  survey_.groups[second].answered = false;
  const auto plan = plan_shares(survey_);
  EXPECT_FALSE(plan.contains(second));
  EXPECT_EQ(plan.at(first).node.elsewhere, 600u);
}

TEST_F(SharePlan, WithTieringANodeKeepsItsCeilingForWhatStaysInMemory) {
  for (const GroupId group : {first, second}) {
    report(group).own = 50'600;
    report(group).beside_ceiling = 50'000;
    report(group).maxmemory = 900'000;
    report(group).has_two_limits = report(group).evictable = true;
    report(group).samples = {{.bytes = 600}};
  }
  const auto plan = plan_shares(survey_);
  EXPECT_EQ(plan.at(first).node.limit, 1'000u);
  EXPECT_EQ(plan.at(first).evict_until + plan.at(second).evict_until, 200u);
}

TEST_F(SharePlan, GoesByTheFullestNodeOfAGroup) {
  report(second).own = 900;
  survey_.nodes.push_back({500, {first}});
  const state::BudgetShare share = plan_shares(survey_).at(first).node;
  EXPECT_EQ(share.limit - share.elsewhere, 100u);
  EXPECT_LE(share.grant, 50u);
}

}  // namespace
}  // namespace coterie::shard
