// A node reads from its own replica of a group only while that is quicker than a timeout.
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/shard/groups/groups_test_util.h"
#include "coterie/server/state/sharding/catalog.h"

namespace coterie::shard {
namespace {

TEST(ReadsOfALaggingReplica, AreGivenBackInTime) {
  testing::GroupsCluster cluster(3);
  const NodeId follower(3);
  cluster.options.replica.request_timeout = milliseconds(600);
  cluster.simulation.crash(follower);
  cluster.simulation.start(follower);
  cluster.add_group({1, 2, 3});
  ASSERT_TRUE(cluster.settles_on({1, 2, 3}));
  const state::StateData& control = node::live_state(cluster.at(1)->control)->data();
  const state::Operation catalog =
      state::SetCatalog{cluster.group, 1, state::encode_catalog(control)};
  cluster.await(cluster.send(1, cluster.group,
                             *state::command_by_number(state::number::shard_operation),
                             {state::encode(catalog).text()}));
  const DataGroup& replica = *cluster.at(3)->groups.replicas().all().at(cluster.group);
  ASSERT_TRUE(cluster.run_until([&] {
    return replica.can_read(1) &&
           replica.keeps_up(cluster.simulation.node(follower).now().monotonic + milliseconds(50));
  }));

  cluster.simulation.block(follower, NodeId(1));  // so it learns no further read index
  const auto answer = std::make_shared<std::optional<std::string>>();
  cluster.simulation.poke(follower, [&] {
    const std::string_view key = "key";
    cluster.at(3)->groups.read(
        cluster.group,
        {.command = state::find_command("get"), .args = {&key, 1}, .at_any_replica = true},
        [answer](const Reply& reply) { *answer = reply.text(); });
  });
  cluster.run_until([&] { return answer->has_value(); }, milliseconds(300));
  EXPECT_EQ(answer->value_or("no answer"), state::encode_answer(state::RoutedOutcome{}).text());
}

}  // namespace
}  // namespace coterie::shard
