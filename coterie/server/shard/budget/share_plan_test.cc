// Plans for usage polls that are hard to bring about in a cluster.
#include "coterie/server/shard/budget/share_plan.h"

#include <gtest/gtest.h>

namespace coterie::shard {
namespace {

class SharePlan : public ::testing::Test {
 protected:
  SharePlan() {
    usage_poll_.groups[first] = {{.working = 10, .owned = {{0, 99}}}, true, true};
    usage_poll_.groups[second] = {{.working = 10, .owned = {{100, state::slots - 1}}}, true, true};
    usage_poll_.nodes = {{1'000, {first, second}}};
  }
  state::BudgetReport& report(GroupId group) { return usage_poll_.groups[group].report; }

  static constexpr GroupId first{2}, second{3};
  UsagePoll usage_poll_;
};

TEST_F(SharePlan, EvictsNothingForKeysThatAreChangingHands) {
  report(second).owned = {{0, state::slots - 1}};
  for (const GroupId group : {first, second}) {
    report(group).own = 400;
    report(group).maxmemory = 700;
    report(group).evictable = true;
    report(group).samples = {{.bytes = 400}};
  }
  auto plan = plan_shares(usage_poll_);
  EXPECT_EQ(plan.at(first).evict_until + plan.at(second).evict_until, 0u);
  report(first).owned = {{0, 0}};
  report(second).owned = {{1, state::slots - 1}};
  report(second).prefix_rules = 1;
  plan = plan_shares(usage_poll_);
  EXPECT_EQ(plan.at(first).evict_until + plan.at(second).evict_until, 0u);
}

TEST_F(SharePlan, LeavesASilentGroupItsPartOfTheNode) {
  report(second).own = 200;
  report(second).budget.shares.node = {.limit = 1'000};
  usage_poll_.groups[second].answered = false;
  const auto plan = plan_shares(usage_poll_);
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
  const auto plan = plan_shares(usage_poll_);
  EXPECT_EQ(plan.at(first).node.limit, 1'000u);
  EXPECT_EQ(plan.at(first).evict_until + plan.at(second).evict_until, 200u);
}

TEST_F(SharePlan, GoesByTheFullestNodeOfAGroup) {
  report(second).own = 900;
  usage_poll_.nodes.push_back({500, {first}});
  const state::BudgetShare share = plan_shares(usage_poll_).at(first).node;
  EXPECT_EQ(share.limit - share.elsewhere, 100u);
  EXPECT_LE(share.grant, 50u);
}

}  // namespace
}  // namespace coterie::shard
