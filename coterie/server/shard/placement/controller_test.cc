// What the controller waits for, on a MemoryCluster with the groups 2 and 3 on the nodes 1 to 3 of four.
#include "coterie/server/shard/placement/controller.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"

namespace coterie::shard {
namespace {

class Controlled : public ::testing::Test {
 protected:
  Controlled() {
    change([](state::ShardMap& next) {
      next.replace_after_seconds = 5;
      for (state::GroupRecord* group : {&next.groups[1], &next.groups[2]}) {
        group->nodes = group->members = {NodeId(1), NodeId(2), NodeId(3)};
        group->identity.low = 1;
      }
    });
  }

  const state::ShardMap& map() { return *cluster_.node().map(); }
  void change(const std::function<void(state::ShardMap&)>& edit) {
    state::ShardMap next = map();
    edit(next);
    ++next.version;
    send_operation(cluster_.node(), state::control_group, state::SetMap{next}, [](const Reply&) {});
    cluster_.settle();
  }
  void run_for(Duration time) {
    for (Duration passed; passed < time; passed = passed + milliseconds(250)) {
      controller_.turn();
      cluster_.pass(milliseconds(250));
    }
  }
  state::Locked::Outcome lock_all(Attempt& attempt, GroupId group) {
    std::map<GroupId, state::Lock> locks;
    locks[group].all = true;
    auto outcome = state::Locked::Outcome::aborted;
    attempt.lock(locks, Waiting::in_order,
                 [&](const Attempt::LockResult& result) { outcome = result.outcome; });
    cluster_.settle();
    return outcome;
  }

  MemoryCluster cluster_{1, 2};
  ClusterFacts facts_{.nodes = {{NodeId(1)}, {NodeId(2)}, {NodeId(3)}, {NodeId(4)}}};
  Controller controller_{cluster_.node(), {[this] { return facts_; }, [](std::string_view) {}, {}}};
};

TEST_F(Controlled, AnEmptiedGroupIsDroppedOnlyWithoutTransactions) {
  const GroupId leaving(3);
  change([&](state::ShardMap& next) { next.find(leaving)->leaving = true; });
  run_for(seconds(3));
  ASSERT_NE(map().find(leaving), nullptr);
  cluster_.hand_over(state::SlotRanges(map().find(leaving)->slots), GroupId(2));
  {
    Attempt attempt(cluster_.node().queues->coordinator(), leaving, seconds(1));
    ASSERT_EQ(lock_all(attempt, leaving), state::Locked::Outcome::granted);
    run_for(seconds(5));
    EXPECT_NE(map().find(leaving), nullptr);
  }
  run_for(seconds(5));
  EXPECT_EQ(map().find(leaving), nullptr);
  Attempt late(cluster_.node().queues->coordinator(), leaving, seconds(1));
  EXPECT_EQ(lock_all(late, leaving), state::Locked::Outcome::moved);
}

TEST_F(Controlled, ANodeIsReplacedWhenItHasBeenDownWithoutABreak) {
  NodeFacts& node = facts_.nodes[2];
  for (const bool up : {false, true, false, true}) {
    node.up = up;
    run_for(seconds(4));
  }
  node.up = false;
  node.drained = true;
  run_for(seconds(8));
  EXPECT_THAT(map().groups[1].nodes, ::testing::Contains(node.id));
  node.drained = false;
  run_for(seconds(1));
  EXPECT_THAT(map().groups[1].nodes,
              ::testing::UnorderedElementsAre(NodeId(1), NodeId(2), NodeId(4)));
}

TEST_F(Controlled, AGroupWhoseFounderStaysDownIsFoundedElsewhere) {
  change([](state::ShardMap& next) {
    next.replace_after_seconds = 0;
    next.groups.push_back({.id = next.last_group = GroupId(4),
                           .founders = {NodeId(4)},
                           .nodes = {NodeId(4)},
                           .copies = 1});
  });
  facts_.nodes[3].up = false;
  run_for(seconds(9));
  EXPECT_EQ(map().groups.back().id, GroupId(4));
  run_for(seconds(2));
  EXPECT_EQ(map().groups.back().id, GroupId(5));
  EXPECT_THAT(map().groups.back().founders, ::testing::ElementsAre(NodeId(1)));
}

}  // namespace
}  // namespace coterie::shard
