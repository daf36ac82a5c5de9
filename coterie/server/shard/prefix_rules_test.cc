// Prefix rules and the measuring of load, on whole simulated nodes.
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/sharding/slot_keys.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::shard {
namespace {

class PrefixRule : public ::testing::Test {
 protected:
  using Kind = node::ShardChange::Kind;
  static constexpr int keys = 40;

  PrefixRule() {
    std::vector<std::string> fill{"mset"};
    for (int i = 0; i < keys; ++i) fill.insert(fill.end(), {key(i), "0"});
    cluster.ask(fill);
  }
  static std::string key(int number) { return "q:" + std::to_string(number); }
  int gathered() {
    return std::atoi(cluster.ask({numbered(state::number::keys_in_slot), "{q:}"}).c_str() + 1);
  }
  // Without the rule it is in another group than with it.
  std::string distant_key(const std::string& name) {
    const std::vector<GroupId> owners = state::slot_owners(*cluster.node(1).shards()->map());
    std::string found = "q:" + name;
    while (owners[state::key_slot(found)] == owners[state::key_slot("q:")]) found += "x";
    return found;
  }

  NodeCluster cluster{for_shards()};
  const node::ShardChange add{.kind = Kind::add_prefix, .tag = "q:"};
  const node::ShardChange drop{.kind = Kind::drop_prefix, .tag = "q:"};
};

TEST_F(PrefixRule, ThatIsOlderThanTheShardsHoldsInEveryLaterGroup) {
  cluster.change(add);
  EXPECT_TRUE(cluster.settles_after({.count = 2}));
  EXPECT_TRUE(cluster.settles_after({.count = 1, .pinned_only = true}));
  EXPECT_TRUE(cluster.settles_after({.kind = Kind::pin, .group = GroupId(4), .tag = "q:"}));
  EXPECT_EQ(gathered(), keys);
  EXPECT_EQ(cluster.ask({"incr", key(3)}), ":1\r\n");
  const state::State& newest = *node::live_state(cluster.node(1).groups().find(GroupId(4)));
  EXPECT_EQ(state::version_of(newest.data().keyspace.prefix_rules()),
            1u);  // one step within one group
  EXPECT_NE(cluster.ask(1, [&](auto& node) { return node.shards()->change(drop); })
                .find("unpin it first"),
            std::string::npos);
}

TEST_F(PrefixRule, LosesNoWriteWhileItComesAndGoes) {
  EXPECT_TRUE(cluster.settles_after({.count = 3}));
  bool stops = false;
  int running = 8;
  std::function<void(int, int)> raise = [&](int number, int expected) {
    cluster.post(1 + number % 3, 10 + number, {"incr", key(number)},
                 [&, number, expected](const std::string& reply) {
                   EXPECT_EQ(reply, ":" + std::to_string(expected) + "\r\n");
                   if (stops || HasFailure()) return void(--running);
                   cluster.simulation.after(milliseconds(1),
                                            [&, number, expected] { raise(number, expected + 1); });
                 });
  };
  for (int number = 0; number < running; ++number) raise(number, 1);
  EXPECT_TRUE(cluster.settles_after(add));
  EXPECT_EQ(gathered(), keys);
  EXPECT_TRUE(cluster.settles_after(drop));
  EXPECT_EQ(gathered(), 0);
  stops = true;
  EXPECT_TRUE(cluster.run_until([&] { return running == 0; }));
  EXPECT_EQ(cluster.ask({"dbsize"}), ":41\r\n");
}

TEST_F(PrefixRule, AScanMissesNoKey) {
  EXPECT_TRUE(cluster.settles_after({.count = 2}));
  for (const node::ShardChange& asked : {add, drop, add}) {
    std::set<std::string> found;
    std::string cursor = "0";
    do {
      const auto page = state::ReplyValue::parse(cluster.ask({"scan", cursor, "count", "10"}));
      for (const auto& one : page.elements.at(1).elements) found.insert(one.text);
      cursor = page.elements[0].text;
      EXPECT_TRUE(found.size() < 10 || cluster.settles_after(asked));
    } while (cursor != "0");
    EXPECT_EQ(found.size(), size_t{keys + 1});
  }
}

TEST_F(PrefixRule, WaitersWatchesAndOnceFollowTheirKeys) {
  EXPECT_TRUE(cluster.settles_after({.count = 2}));
  const std::string list = distant_key("list"), stream = distant_key("stream"),
                    gone = distant_key("gone"), counter = distant_key("counter");
  cluster.ask({"eval", "return redis.call('xgroup', 'create', KEYS[1], 'g', '$', 'mkstream')", "1",
               stream});
  std::string popped, read;
  cluster.post(2, 7, {"blpop", list, "0"}, [&](const std::string& reply) { popped = reply; });
  cluster.post(3, 8, {"xreadgroup", "group", "g", "c", "block", "0", "streams", stream, ">"},
               [&](const std::string& reply) { read = reply; });
  EXPECT_EQ(cluster.ask({"once", "me", "1", "incr", counter}), ":1\r\n");
  const auto seen = state::ReplyValue::parse(
      cluster.ask({numbered(state::number::revisions), gone, counter, distant_key("quiet")}));
  const auto watch = [&](const std::string& name, size_t position) {
    const auto number = static_cast<uint64_t>(std::stoll(seen.elements.at(position).text));
    return cluster.ask(
        {numbered(state::number::exec), state::encode_guards({{0, name, number}}), ""});
  };
  cluster.ask({"set", gone, "x"});
  cluster.ask({"del", gone});
  EXPECT_TRUE(cluster.settles_after(add));
  EXPECT_EQ(watch(gone, 0), "*-1\r\n");
  EXPECT_EQ(watch(counter, 1), "*0\r\n");
  EXPECT_EQ(watch(distant_key("quiet"), 2), "*0\r\n");
  EXPECT_EQ(cluster.ask({"once", "me", "1", "incr", counter}), ":1\r\n");
  EXPECT_EQ(popped + read, "");
  cluster.ask({"rpush", list, "job"});
  cluster.ask({"xadd", stream, "*", "job", "1"});
  EXPECT_TRUE(cluster.run_until([&] {
    return popped.find("job") != popped.npos && read.find("job") != read.npos;
  })) << popped
      << read;
}

TEST_F(PrefixRule, TheLoadOfAllNodesCountsForItsSlot) {
  cluster.change(add);
  EXPECT_TRUE(cluster.settles_after({.count = 2}));
  for (int i = 0; i < 60; ++i) cluster.post(2 + i % 2, 5, {"mget", key(i), key(i + 1), "other"});
  const auto load = [&](std::string_view name) {
    return cluster.node(1).shards()->loads().at(state::key_slot(name));
  };
  cluster.simulation.run_for(seconds(3));
  EXPECT_NEAR(load("q:"), 9, 1.5);
  EXPECT_NEAR(load("other"), load("q:") / 2, 0.01);
}

}  // namespace
}  // namespace coterie::shard
