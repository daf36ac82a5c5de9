// A node reads from its own replica of a group only while that is quicker than a timeout.
#include "coterie/server/shard/groups/groups_test_util.h"

namespace coterie::shard {
namespace {

TEST(ReadsOfALaggingReplica, AreGivenBackInTime) {
  testing::GroupsCluster cluster(3);
  const NodeId follower(3);
  cluster.options.replica.request_timeout = milliseconds(600);
  cluster.restart(follower.value);
  ASSERT_TRUE(cluster.founds({1, 2, 3}));
  cluster.give_catalog();
  const DataGroup& replica = *cluster.at(3)->groups.replicas().all().at(cluster.group);
  ASSERT_TRUE(cluster.run_until([&] {
    return replica.can_read(1) &&
           replica.keeps_up(cluster.simulation.node(follower).now().monotonic + milliseconds(50));
  }));

  cluster.simulation.block(follower, NodeId(1));  // so it learns no further read index
  const auto answer = cluster.send_get(3, true);
  cluster.run_until([&] { return answer->has_value(); }, milliseconds(300));
  EXPECT_EQ(answer->value_or("no answer"), state::encode_answer(state::RoutedOutcome{}).text());
}

}  // namespace
}  // namespace coterie::shard
