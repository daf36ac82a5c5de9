// COTERIE IMPORT into a simulated sharded cluster. The tags {a} and {b} are in different groups.
#include <sstream>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/state/data/import_record.h"

namespace coterie::shard::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class ShardedImport : public ::testing::Test {
 protected:
  using Words = std::vector<std::string>;
  static constexpr const char* no_failures = "*2\r\n:0\r\n$0\r\n\r\n";

  void SetUp() override {
    cluster.ask({"flushall"});
    ASSERT_TRUE(cluster.settles_after({.count = 2}));
    ASSERT_THAT(ask({"begin", "me", "redis", "restart"}), HasSubstr("shared\r\n:0"));
  }
  static Words importing(Words words) {
    words.insert(words.begin(), numbered(state::import_number));
    return words;
  }
  std::string ask(const Words& words) { return cluster.ask(importing(words)); }
  static Words step(int number, const Words& commands) {
    Words all{"step", "me", std::to_string(number), fmt::format("after {}", number)};
    for (const std::string& command : commands) {
      std::istringstream text(command);
      const Words words(std::istream_iterator<std::string>(text), {});
      all.insert(all.end(), {"0", std::to_string(words.size())});
      all.insert(all.end(), words.begin(), words.end());
    }
    return all;
  }

  NodeCluster cluster{for_shards()};
};

TEST_F(ShardedImport, TakesEachStepOnceWhileNodesCrashAndSlotsMove) {
  constexpr int steps = 12;
  cluster.change({.count = 1});
  for (int number = 1; number <= steps; ++number) {
    const Words words = step(number, {"incr {a}n", "incr {b}n"});
    cluster.post(2, 2, importing(words));
    if (number % 2 == 0) {
      cluster.simulation.run_for(milliseconds(number));
      cluster.restart(2);
    }
    std::string reply;
    for (int tries = 0; tries < 5 && reply != no_failures; ++tries) reply = ask(words);
    ASSERT_EQ(reply, no_failures);
  }
  ASSERT_TRUE(cluster.settles());
  EXPECT_EQ(cluster.ask({"mget", "{a}n", "{b}n"}), "*2\r\n$2\r\n12\r\n$2\r\n12\r\n");
  EXPECT_THAT(ask(step(steps + 2, {})), StartsWith("-IMPORTGAP"));
  EXPECT_THAT(ask({"begin", "next", "redis", "resume"}),
              ::testing::AllOf(HasSubstr("after 12"), HasSubstr("keys\r\n:2\r"),
                               HasSubstr("shared\r\n:0")));
  EXPECT_THAT(ask(step(steps + 1, {})), StartsWith("-IMPORTLOST"));
}

TEST_F(ShardedImport, ANewOwnerIsToldOfEveryStepThatCounts) {
  for (int round = 0; round < 12; ++round) {
    ask({"begin", "me", "redis", "restart"});
    const std::string key = fmt::format("key{}", round);
    cluster.post(2, 2, importing(step(1, {"incr " + key})));
    cluster.simulation.run_for(milliseconds(1) * round / 4);
    const bool counts =
        ask({"begin", "next", "redis", "resume"}).find("after 1") != std::string::npos;
    cluster.simulation.run_for(milliseconds(200));
    EXPECT_EQ(cluster.ask({"exists", key}), counts ? ":1\r\n" : ":0\r\n") << round;
    EXPECT_THAT(ask({"step", "next", "2", ""}), StartsWith("-IMPORTGAP")) << round;
  }
}

TEST_F(ShardedImport, StepsSeeExpiredKeysAlsoAfterTheirSlotsHaveMoved) {
  const std::string large(5'000, 'v');
  ASSERT_EQ(ask(step(1, {"set {a}small 1 px 5", "set {a}large " + large + " px 5",
                         "rpush {a}list x " + large, "pexpire {a}list 5", "set {b}gone 1 px 5"})),
            no_failures);
  ASSERT_TRUE(cluster.settles_after({.count = 1}));
  EXPECT_EQ(cluster.ask({"exists", "{a}small", "{a}large", "{b}gone"}), ":0\r\n");
  EXPECT_EQ(ask(step(2, {"incr {a}small", "rename {a}small {b}small", "persist {b}small",
                         "rename {a}large {b}large", "persist {b}large",
                         "lmove {a}list {b}list left left"})),
            no_failures);
  EXPECT_EQ(cluster.ask({"get", "{b}small"}), "$1\r\n2\r\n");
  EXPECT_EQ(cluster.ask({"strlen", "{b}large"}), ":5000\r\n");
  EXPECT_EQ(cluster.ask({"lpop", "{b}list"}), "$1\r\nx\r\n");
  EXPECT_EQ(ask({"end", "me"}), "+OK\r\n");
  cluster.simulation.run_for(seconds(1));
  ask({"begin", "me", "redis", "restart"});
  EXPECT_THAT(ask(step(1, {"rename {b}gone {a}back"})), HasSubstr("no such key"));
  EXPECT_THAT(ask({"status"}), HasSubstr("failed\r\n:1"));
}

TEST_F(ShardedImport, OneThatIsAloneBarsWritersInAllGroupsUntilItEnds) {
  ask({"end", "me"});
  ask({"begin", "me", "redis", "restart", "alone"});
  ASSERT_EQ(ask(step(1, {"mset {a}n 1 {b}n 2"})), no_failures);
  ASSERT_TRUE(cluster.settles_after({.count = 1}));
  for (const Words& write : {Words{"incr", "{b}n"}, Words{"mset", "{a}n", "7", "{b}n", "7"},
                             Words{"rename", "{a}n", "{b}n"}, Words{"flushall"}})
    EXPECT_THAT(cluster.ask(write), StartsWith("-READONLY an import")) << write[0];
  EXPECT_EQ(ask(step(2, {"incr {b}n"})), no_failures);
  EXPECT_EQ(ask({"end"}), "+OK\r\n");
  EXPECT_EQ(cluster.ask({"incr", "{a}n"}) + cluster.ask({"incr", "{b}n"}), ":2\r\n:4\r\n");
}

TEST_F(ShardedImport, NoticesTheWritesOfOthers) {
  int number = 0;
  for (const Words& write : {Words{"incr", "{b}own"}, Words{"mset", "{a}own", "1", "{b}own", "1"},
                             Words{"rename", "{a}n", "{b}own"}}) {
    ASSERT_EQ(ask(step(++number, {"flushall", "mset {a}n 1 {b}n 2"})), no_failures);
    cluster.ask({"mget", "{a}n", "{b}n"});
    EXPECT_THAT(ask({"status"}), HasSubstr("shared\r\n:0"));
    cluster.ask(write);
    cluster.simulation.run_for(milliseconds(50));
    EXPECT_THAT(ask({"status"}), HasSubstr("shared\r\n:1")) << write[0];
  }
}

}  // namespace
}  // namespace coterie::shard::testing
