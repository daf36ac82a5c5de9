// ONCE, FENCE and messages in the groups of their keys. {b} is in group 2, and {a} in group 3.
#include <gmock/gmock.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/server/state/sharding/name_sender.h"

namespace coterie::shard {
namespace {

class NamesInGroups : public ::testing::Test {
 protected:
  using Words = MemoryCluster::Words;
  static constexpr const char* reaches_out =
      "local count = redis.call('incr', KEYS[1]) redis.call('incr', ARGV[1]) return count";
  static constexpr const char* sealed = "-ERR Function not found\r\n";

  static Words seal(const std::string& number) {
    return {"once", "me", number, "fcall", "coterie_no_such_function", "0"};
  }

  MemoryCluster cluster{1, 2};
};

TEST_F(NamesInGroups, TakeOneEntryWithoutTheControlGroup) {
  cluster.down = state::control_group;
  const std::string script = "redis.call('publish', '{b}', 'm') return redis.call('incr', KEYS[1])";
  EXPECT_EQ(cluster.run({"eval", script, "1", "{a}"}), ":1\r\n");
  const uint64_t before = cluster.entries();
  EXPECT_EQ(cluster.run({"once", "me", "1", "incr", "{a}"}), ":2\r\n");
  EXPECT_EQ(cluster.run({"once", "me", "1", "incr", "{a}"}), ":2\r\n");
  EXPECT_EQ(cluster.run({"once", "me", "2", "fence", "{a}r", "5", "eval", script, "1", "{a}"}),
            ":3\r\n");
  EXPECT_EQ(
      cluster.exec({{"once", "me", "3", "eval", script, "1", "{a}"}, {"publish", "{b}", "m"}}),
      "*2\r\n:4\r\n:0\r\n");
  EXPECT_EQ(cluster.run({"spublish", "{b}", "m"}), ":0\r\n");
  EXPECT_EQ(cluster.entries() - before, 5u);
  EXPECT_EQ(cluster.run({"eval", script, "2", "{a}", "{b}"}), ":5\r\n");
  EXPECT_EQ(cluster.published.size(), 6u);
  EXPECT_THAT(cluster.run({"fence", "{a}r", "4", "incr", "{b}"}),
              ::testing::StartsWith("-STALETOKEN 4 is below 5"));
}

TEST_F(NamesInGroups, AllIsUndoneWhenAScriptLeavesItsGroup) {
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(cluster.run({"once", "me", "1", "eval", reaches_out, "1", "{a}", "{b}"}), ":1\r\n");
  EXPECT_EQ(cluster.exec({{"once", "me", "2", "incr", "{a}"},
                          {"publish", "news", "m"},
                          {"fence", "{a}r", "1", "incr", "{a}"},
                          {"fence", "{a}r", "2", "eval", reaches_out, "1", "{a}", "{b}"}}),
            "*4\r\n:2\r\n:0\r\n:3\r\n:4\r\n");
  EXPECT_EQ(cluster.exec({{"onerror", "rollback"},
                          {"incr", "{a}"},
                          {"eval_ro", "return redis.call('get', '{b}')", "1", "{a}"}}),
            "*3\r\n+OK\r\n:5\r\n$1\r\n2\r\n");
  EXPECT_EQ(cluster.published.size(), 1u);
  cluster.expect_clean();
}

TEST_F(NamesInGroups, ACommandOfATransactionIsKnownWhenItIsRepeatedAlone) {
  const std::vector<Words> commands{{"once", "me", "1", "incr", "{a}"},
                                    {"once", "me", "2", "incr", "{b}"},
                                    {"once", "me", "3", "publish", "{b}", "m"}};
  for (int i = 0; i < 2; ++i) EXPECT_EQ(cluster.exec(commands), "*3\r\n:1\r\n:1\r\n:0\r\n");
  EXPECT_EQ(cluster.run(commands[0]) + cluster.run(commands[1]), ":1\r\n:1\r\n");
  cluster.run(commands[2]);
  EXPECT_EQ(cluster.published.size(), 1u);
}

TEST_F(NamesInGroups, AnotherCommandIsRefusedInOneGroupAndAcrossGroups) {
  const Words alone{"once", "me", "1", "incr", "{a}"};
  const Words across{"once", "me", "2", "eval", reaches_out, "2", "{a}", "{b}", "{b}"};
  EXPECT_EQ(cluster.run(alone), ":1\r\n");
  EXPECT_EQ(cluster.run(across), ":2\r\n");
  for (Words other : {alone, across}) {
    other[2] = other[2] == "1" ? "2" : "1";
    EXPECT_THAT(cluster.run(other), ::testing::StartsWith("-ONCEREUSED"));
  }
  EXPECT_EQ(cluster.run(alone) + cluster.run(across), ":1\r\n:2\r\n");
}

TEST_F(NamesInGroups, ASealAndItsWriteAgreeWhicheverComesFirst) {
  int executed = 0;
  for (int steps = 0; steps < 60; ++steps) {
    const std::string number = std::to_string(steps),
                      key = (steps % 2 == 0 ? "{a}" : "{b}") + number;
    const auto write =
        cluster.submit({"once", "me", number, "eval", reaches_out, "2", key, "{a}", "{b}"}, 1, 2);
    for (int i = 0; i < steps / 8; ++i) cluster.step();
    const std::string reply = cluster.run(seal(number));
    ASSERT_EQ(cluster.await(write), reply);
    ASSERT_EQ(cluster.run({"exists", key}), reply == sealed ? ":0\r\n" : ":1\r\n");
    executed += reply == sealed ? 0 : 1;
  }
  EXPECT_GT(executed, 0);
  EXPECT_LT(executed, 60);
}

TEST_F(NamesInGroups, ASealThatIsMergedDuringATransactionGivesWay) {
  const Words write{"once", "me", "1", "mset", "{a}", "1", "{b}", "1"};
  const auto ticket = cluster.submit(write, 1, 2);
  while (!cluster.state(GroupId(3)).data().shard->locks.holds_any()) ASSERT_TRUE(cluster.step());
  cluster.paused = NodeId(2);
  state::StateData other;
  other.once.keep("me", 1, Payload::copy_of(sealed), 0);
  state::NameSender sender;
  sender.begin_iteration(other);
  send_operation(cluster.node(), GroupId(3), state::MergeNames{sender.next(1'000)},
                 [](const Reply&) {});
  cluster.settle();
  cluster.paused = {};
  EXPECT_EQ(cluster.await(ticket), "+OK\r\n");
  EXPECT_EQ(cluster.run(seal("1")), "+OK\r\n");
}

TEST_F(NamesInGroups, ASealHoldsInAGroupThatWasDown) {
  EXPECT_EQ(cluster.run({"once", "me", "1", "incr", "{b}"}), ":1\r\n");
  cluster.down = GroupId(3);
  for (int i = 0; i < 3; ++i) cluster.pass(seconds(1));
  EXPECT_EQ(cluster.run(seal("1")), ":1\r\n");
  EXPECT_THAT(cluster.run(seal("2")), ::testing::StartsWith("-ONCEEXPIRED"));
  EXPECT_EQ(cluster.run({"once", "me", "3", "incr", "{b}"}), ":2\r\n");
  cluster.down = {};
  EXPECT_EQ(cluster.run({"once", "me", "4", "incr", "{a}"}), ":1\r\n");
  EXPECT_THAT(cluster.run({"once", "me", "2", "incr", "{a}"}),
              ::testing::StartsWith("-ONCEEXPIRED"));
}

}  // namespace
}  // namespace coterie::shard
