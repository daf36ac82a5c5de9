// Sharded clusters under load that stay at the feature level of 0.5, and that go from there to the newest.
#include <gmock/gmock.h>

#include "coterie/base/features.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/shard/groups/node_groups.h"

namespace coterie::shard::testing {
namespace {

// Four nodes and two groups. Each node has a client that knows the one right reply to each of its requests.
class UpgradedShards : public ::testing::TestWithParam<uint64_t> {
 protected:
  static constexpr uint16_t released = first_level_of(Feature::baseline);
  using Exchange = std::pair<std::vector<std::string>, std::string>;

  void SetUp() override {
    cluster.options.replica.feature_level = feature_level_known;
    for (const NodeId id : cluster.simulation.nodes()) {
      cluster.restart(id.value);
      hold_level(id.value, released);
    }
    cluster.simulation.run_for(seconds(3));
    ASSERT_TRUE(cluster.settles_after({.count = 2}));
    for (uint64_t id = 1; id <= 4; ++id) go_on(id);
  }
  void hold_level(uint64_t id, uint16_t level) {
    cluster.node(id).set_parameters({.feature_level_max = level});
  }

  // A reply must begin as given. Retries and stale tokens come a whole round after their first use.
  static Exchange exchange(uint64_t id, uint64_t step) {
    const std::string name = std::to_string(id), a = "{a}" + name, b = "{b}" + name;
    const std::string round = std::to_string(step / 8 + 1), next = std::to_string(step / 8 + 2);
    const std::string bulk = "$" + std::to_string(round.size()) + "\r\n" + round + "\r\n";
    const Exchange once{{"once", name, round, "incr", a + "once"}, ":" + round + "\r"};
    const Exchange all[] = {
        once,
        {{"fence", "resource" + name, next, "incr", b + "fenced"}, ":" + round + "\r"},
        {{"mset", a, round, b, round}, "+OK"},
        {{"mget", a, b}, "*2\r\n" + bulk + bulk},
        {{"eval", "return redis.call('incr', KEYS[1]) + redis.call('decr', KEYS[2])", "2", a, b},
         ":" + std::to_string(2 * (step / 8 + 1)) + "\r"},
        {{"publish", "news", round}, ":0"},
        once,
        {{"fence", "resource" + name, round, "incr", b + "fenced"}, "-STALETOKEN"}};
    return all[step % 8];
  }
  void go_on(uint64_t id) {
    const Exchange sent = exchange(id, steps[id]);
    cluster.post(id, 7, sent.first, [this, id, sent](const std::string& reply) {
      ASSERT_THAT(reply, ::testing::StartsWith(sent.second))
          << sent.first[0] << " in step " << steps[id];
      ++steps[id];
      cluster.simulation.after(milliseconds(15), [this, id] { go_on(id); });
    });
  }
  void work_for_two_rounds() {
    const auto before = steps;
    EXPECT_TRUE(cluster.run_until([&] {
      return HasFailure() || std::ranges::all_of(before, [&](const auto& one) {
               return steps[one.first] >= one.second + 16;
             });
    }));
  }
  void begin_to_move(std::string_view key, uint64_t to) {
    const uint16_t slot = state::key_slot(key);
    cluster.change(
        {.kind = node::ShardChange::Kind::move, .group = GroupId(to), .slots = {slot, slot}});
  }
  void expect_level(uint16_t level) {
    for (uint64_t id = 1; id <= 4; ++id) {
      for (const auto& [group, held] : cluster.node(id).held_groups())
        EXPECT_EQ(node::live_state(*held)->feature_level(), level);
    }
  }

  std::map<uint64_t, uint64_t> steps{{1, 0}, {2, 0}, {3, 0}, {4, 0}};  // by node
  NodeCluster cluster{
      for_shards(4, GetParam(), [](auto& options) { options.replica.feature_level = released; })};
};

TEST_P(UpgradedShards, GiveTheSameRepliesBeforeDuringAndAfter) {
  work_for_two_rounds();
  begin_to_move("{b}", 3);
  ASSERT_TRUE(cluster.settles());
  work_for_two_rounds();
  expect_level(released);

  begin_to_move("{a}", 2);
  cluster.simulation.run_for(milliseconds(static_cast<int64_t>(GetParam() * 7 % 60)));
  for (uint64_t id = 1; id <= 4; ++id)
    cluster.simulation.poke(NodeId(id), [this, id] { hold_level(id, 0); });
  ASSERT_TRUE(cluster.settles());
  cluster.simulation.run_for(seconds(1));
  work_for_two_rounds();
  expect_level(feature_level_known);
}

INSTANTIATE_TEST_SUITE_P(Seeds, UpgradedShards, ::testing::Range<uint64_t>(1, 7));

}  // namespace
}  // namespace coterie::shard::testing
