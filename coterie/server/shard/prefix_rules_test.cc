// Prefix rules and the measuring of load, on whole simulated nodes.
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/shard/sharded_node_test_util.h"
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
    cluster.run(fill);
  }
  static std::string key(int number) { return "q:" + std::to_string(number); }
  void change(const node::ShardChange& asked) {
    cluster.change(asked);
    EXPECT_TRUE(cluster.settles());
  }
  std::string run_internal(uint16_t number, const std::vector<std::string_view>& args) {
    return cluster.await([&](node::Node& node) {
      return node.router().write({1}, *state::command_by_number(number), 0, args, {});
    });
  }
  int gathered() {
    return std::atoi(run_internal(state::number::keys_in_slot, {"{q:}"}).c_str() + 1);
  }
  // Without the rule it is in another group than with it.
  std::string distant_key(const std::string& name) {
    const std::vector<GroupId> owners = state::slot_owners(*cluster.at(1).node->shards()->map());
    std::string found = "q:" + name;
    while (owners[state::key_slot(found)] == owners[state::key_slot("q:")]) found += "x";
    return found;
  }
  void send(uint64_t node, uint64_t connection, const std::vector<std::string>& words,
            const testing::ShardedProcess::Then& then) {
    cluster.simulation.poke(NodeId(node),
                            [=, this] { cluster.at(node).write(connection, words, then); });
  }

  testing::ShardedProcesses cluster{3, 1};
  const node::ShardChange add{.kind = Kind::add_prefix, .tag = "q:"};
  const node::ShardChange drop{.kind = Kind::drop_prefix, .tag = "q:"};
};

TEST_F(PrefixRule, ThatIsOlderThanTheShardsHoldsInEveryLaterGroup) {
  cluster.change(add);
  change({.count = 2});
  change({.count = 1, .pinned_only = true});
  change({.kind = Kind::pin, .group = GroupId(4), .tag = "q:"});
  EXPECT_EQ(gathered(), keys);
  EXPECT_EQ(cluster.run({"incr", key(3)}), ":1\r\n");
  const state::State& newest = *node::live_state(cluster.at(1).node->groups().find(GroupId(4)));
  EXPECT_EQ(state::version_of(newest.data().keyspace.prefix_rules()),
            1u);  // one step within one group
  EXPECT_NE(
      cluster.await([&](auto& node) { return node.shards()->change(drop); }).find("unpin it first"),
      std::string::npos);
}

TEST_F(PrefixRule, LosesNoWriteWhileItComesAndGoes) {
  change({.count = 3});
  bool stops = false;
  int running = 8;
  std::function<void(int, int)> raise = [&](int number, int expected) {
    send(1 + number % 3, 10 + number, {"incr", key(number)},
         [&, number, expected](const std::string& reply) {
           EXPECT_EQ(reply, ":" + std::to_string(expected) + "\r\n");
           if (stops || HasFailure()) return void(--running);
           cluster.simulation.after(milliseconds(1),
                                    [&, number, expected] { raise(number, expected + 1); });
         });
  };
  for (int number = 0; number < running; ++number) raise(number, 1);
  change(add);
  EXPECT_EQ(gathered(), keys);
  change(drop);
  EXPECT_EQ(gathered(), 0);
  stops = true;
  EXPECT_TRUE(cluster.until([&] { return running == 0; }));
  EXPECT_EQ(cluster.run({"dbsize"}), ":41\r\n");
}

TEST_F(PrefixRule, AScanMissesNoKey) {
  change({.count = 2});
  for (const node::ShardChange& asked : {add, drop, add}) {
    std::set<std::string> found;
    std::string cursor = "0";
    do {
      const auto page = state::ReplyValue::parse(cluster.run({"scan", cursor, "count", "10"}));
      for (const auto& one : page.elements.at(1).elements) found.insert(one.text);
      cursor = page.elements[0].text;
      if (found.size() >= 10) change(asked);
    } while (cursor != "0");
    EXPECT_EQ(found.size(), size_t{keys + 1});
  }
}

TEST_F(PrefixRule, WaitersWatchesAndOnceFollowTheirKeys) {
  change({.count = 2});
  const std::string list = distant_key("list"), stream = distant_key("stream"),
                    gone = distant_key("gone"), counter = distant_key("counter");
  cluster.run({"eval", "return redis.call('xgroup', 'create', KEYS[1], 'g', '$', 'mkstream')", "1",
               stream});
  std::string popped, read;
  send(2, 7, {"blpop", list, "0"}, [&](const std::string& reply) { popped = reply; });
  send(3, 8, {"xreadgroup", "group", "g", "c", "block", "0", "streams", stream, ">"},
       [&](const std::string& reply) { read = reply; });
  EXPECT_EQ(cluster.run({"once", "me", "1", "incr", counter}), ":1\r\n");
  const auto seen = state::ReplyValue::parse(
      run_internal(state::number::revisions, {gone, counter, distant_key("quiet")}));
  const auto watch = [&](const std::string& name, size_t position) {
    const auto number = static_cast<uint64_t>(std::stoll(seen.elements.at(position).text));
    return run_internal(state::number::exec, {state::encode_guards({{0, name, number}}), ""});
  };
  cluster.run({"set", gone, "x"});
  cluster.run({"del", gone});
  change(add);
  EXPECT_EQ(watch(gone, 0), "*-1\r\n");
  EXPECT_EQ(watch(counter, 1), "*0\r\n");
  EXPECT_EQ(watch(distant_key("quiet"), 2), "*0\r\n");
  EXPECT_EQ(cluster.run({"once", "me", "1", "incr", counter}), ":1\r\n");
  EXPECT_EQ(popped + read, "");
  cluster.run({"rpush", list, "job"});
  cluster.run({"xadd", stream, "*", "job", "1"});
  EXPECT_TRUE(cluster.until([&] {
    return popped.find("job") != popped.npos && read.find("job") != read.npos;
  })) << popped
      << read;
}

TEST_F(PrefixRule, TheLoadOfAllNodesCountsForItsSlot) {
  cluster.change(add);
  change({.count = 2});
  for (int i = 0; i < 60; ++i)
    send(2 + i % 2, 5, {"mget", key(i), key(i + 1), "other"}, [](const std::string&) {});
  const auto load = [&](std::string_view name) {
    return cluster.at(1).node->shards()->loads().at(state::key_slot(name));
  };
  cluster.simulation.run_for(seconds(3));
  EXPECT_NEAR(load("q:"), 9, 1.5);
  EXPECT_NEAR(load("other"), load("q:") / 2, 0.01);
}

}  // namespace
}  // namespace coterie::shard
