// A model of Redis follows a simulated cluster through random commands and faults.
#include <gmock/gmock.h>

#include "coterie/server/connection/sync_clients/sync_clients.h"
#include "coterie/server/connection/testing/followed_cluster.h"
#include "coterie/server/state/testing/large_values.h"
#include "coterie/server/state/testing/random_log.h"

namespace coterie::server {
namespace {

using ::testing::StartsWith;

using state::patterns_of_large_values;
using state::words_of_pattern;

constexpr const char* bulk_patterns[] = {"SUNIONSTORE union S union", "ZUNIONSTORE sum 2 Z S",
                                         "ZREMRANGEBYRANK sum 5 #",   "ZMPOP 1 sum MAX COUNT #",
                                         "COPY L copy REPLACE",       "MOVE copy 8",
                                         "SORT L ALPHA STORE copy",   "BITOP NOT bits T",
                                         "PEXPIRE union 30",          "RENAME union copy"};

struct FollowerTrial : FollowedCluster {
  explicit FollowerTrial(uint64_t seed) : FollowedCluster(seed), log(seed) {
    follower.drops = [this](const auto&) { return has_faults && random.chance(0.1); };
  }

  void write_something() {
    const auto key = [&] { return std::string(1, "LHSZTXVJB"[random.below(9)]); };
    const auto& patterns = patterns_of_large_values;
    if (random.chance(0.1)) commit(log.next(newest));
    if (random.chance(0.5)) write(streams.next_of_redis_8("0"), 7);
    if (random.chance(0.5))
      write(words_of_pattern(patterns[random.below(std::size(patterns))], random), 7);
    if (random.chance(0.02)) write({"PEXPIRE", key(), random.chance(0.1) ? "50" : "9000000"}, 7);
    if (random.chance(0.02)) write({"PERSIST", key()}, 7);
    if (random.chance(0.003)) write({"RENAME", key(), "other"}, 7);
    if (random.chance(0.003)) write({"COPY", "X", "X", "DB", "8", "REPLACE"}, 7);
    if (random.chance(0.003)) write({"SWAPDB", "7", "8"});
    // A long name keeps the set from being packed.
    if (random.chance(0.02))
      write({"VADD", "V", "VALUES", "3", "1", "2", "3", std::string(200, 'v'), "SETATTR",
             '"' + key() + '"'},
            7);
    if (random.chance(0.001)) write({"FLUSHDB"}, 8);
    if (random.chance(0.05))
      write(words_of_pattern(bulk_patterns[random.below(std::size(bulk_patterns))], random), 7);
  }

  void step_with_faults() {
    const size_t node = random.below(3);
    if (random.chance(0.002)) restart(node);
    if (random.chance(0.002)) install_snapshot(node);
    if (random.chance(0.002)) nodes[node]->gateway.pressure = node::MemoryPressure::critical;
    step(node, random.below(20), random.chance(0.02) ? "-TIMEOUT\r\n" : "+OK\r\n");
    nodes[node]->gateway.pressure = node::MemoryPressure::none;
    if (!follower.link || random.chance(0.015)) connect(node);
    follower.receive(random.below(random.chance(0.5) ? 40 : 40'000));
  }

  bool has_faults = true;
  state::RandomLog log;
  state::RedisStreamMaker streams{random};
};

TEST(Followers, HoldTheDataOfEachRoundWhateverFails) {
  std::set<std::string> executed;
  for (uint64_t seed = 1; seed <= 6 && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    FollowerTrial trial(seed);
    for (int step = 0; step < 3'000 && !HasFailure(); ++step) {
      trial.write_something();
      trial.step_with_faults();
    }
    trial.has_faults = false;
    trial.now.monotonic =
        trial.now.monotonic + seconds(70);  // a node may have refused it for so long
    trial.step(0);
    trial.connect(0);
    EXPECT_THAT(trial.await_follower(), ::testing::AnyOf("+OK\r\n", StartsWith("-INCOMPLETE")));
    const int64_t now_ms = trial.newest.now_ms();
    EXPECT_TRUE(visible_data(trial.follower.data(), now_ms) ==
                visible_data(trial.newest.data(), now_ms));
    EXPECT_GT(trial.follower.resumptions, trial.follower.full_copies);
    for (const auto& [name, count] : trial.follower.executed) executed.insert(name);
  }
  for (const char* name :
       {"BITOP",    "COPY", "MOVE",       "SORT",  "SUNIONSTORE", "SWAPDB", "ZUNIONSTORE",
        "FUNCTION", "HDEL", "HPEXPIREAT", "LPUSH", "LSET",        "LTRIM",  "RPUSH",
        "SETRANGE", "SREM", "VREM",       "XACK",  "XCLAIM",      "XDEL",   "ZREM"})
    EXPECT_TRUE(HasFailure() || executed.contains(name)) << name;
}

TEST(Followers, GetOnlyTheChangesOfLargeValuesAlsoFromAnotherNode) {
  FollowedCluster cluster(1);
  const auto write_all = [&](std::initializer_list<const char*> patterns) {
    for (const char* one : patterns) cluster.write(words_of_pattern(one, cluster.random));
  };
  cluster.connect(0);
  ASSERT_EQ(cluster.await_follower(), "+OK\r\n");
  for (int i = 0; i < 200; ++i) {
    write_all({"RPUSH L ... #", "HSET H ... ## #", "SADD S ... m##", "ZADD Z ... # ##",
               "XADD X * ... f #", "SETRANGE T #000 x", "VADD V VALUES 2 # 1 a##",
               "VADD V VALUES 2 # 1 b##", "VADD V VALUES 2 # 1 c##"});
  }
  ASSERT_EQ(cluster.await_follower(), "+OK\r\n");
  const uint64_t offset = cluster.follower.offset;
  cluster.restart(0);
  write_all({"LPUSH L x", "RPOP L", "LSET L 20000 y", "HSET H f 1", "SADD S m", "ZPOPMIN Z",
             "XADD X MAXLEN 190 * f 1", "XGROUP CREATE X g 0",
             "XREADGROUP GROUP g c COUNT 1 STREAMS X >", "SETBIT T 99 1", "VADD V VALUES 2 1 1 v"});
  cluster.connect(1);
  ASSERT_EQ(cluster.await_follower(), "+OK\r\n");
  EXPECT_EQ(cluster.follower.full_copies, 1u);
  EXPECT_LT(cluster.follower.offset - offset, 3'000u);
}

// It has only what comes unasked, for longer than a transaction asks for.
TEST(Followers, CannotProveADroppedTransactionByWaiting) {
  FollowedCluster cluster(1);
  cluster.connect(0);
  ASSERT_EQ(cluster.await_follower(), "+OK\r\n");
  cluster.follower.receive(SIZE_MAX);
  uint64_t transactions = 0;
  cluster.follower.drops = [&](const auto&) { return ++transactions == 1; };
  cluster.write({"SET", "k", "v"});
  EXPECT_THAT(cluster.await_follower(0), StartsWith("-TRYAGAIN 127.0.0.1:6379 has not caught up"));
  EXPECT_EQ(cluster.await_follower(), "+OK\r\n");
  EXPECT_EQ(cluster.follower.data().keyspace.records(), 1u);
  EXPECT_EQ(transactions, 2u);
  EXPECT_EQ(cluster.follower.full_copies, 1u);
}

TEST(Followers, ThatDropATransactionAndLoseTheirLinkAreRepairedByAnotherNode) {
  FollowedCluster cluster(1);
  cluster.connect(0);
  ASSERT_EQ(cluster.await_follower(), "+OK\r\n");
  uint64_t transactions = 0;
  cluster.follower.drops = [&](const auto&) { return ++transactions == 1; };
  cluster.write({"SET", "k", "v"});
  while (transactions == 0) cluster.step(0), cluster.follower.receive(SIZE_MAX);
  cluster.connect(1);
  EXPECT_EQ(cluster.await_follower(), "+OK\r\n");
  EXPECT_EQ(cluster.follower.data().keyspace.records(), 1u);
  EXPECT_EQ(cluster.follower.full_copies, 1u);
}

TEST(Followers, ThatStandStillNeedNoFullCopy) {
  FollowedCluster cluster(1);
  cluster.connect(0);
  ASSERT_EQ(cluster.await_follower(), "+OK\r\n");
  cluster.follower.drops = [&, is_first = true](const auto&) mutable {
    if (std::exchange(is_first, false)) cluster.now.monotonic = cluster.now.monotonic + seconds(15);
    cluster.nodes[0]->hub.turn(cluster.now);
    return false;
  };
  cluster.write({"SET", "k", "v"});
  EXPECT_EQ(cluster.await_follower(), "+OK\r\n");
  EXPECT_EQ(cluster.follower.executed["SET"], 2u);
  EXPECT_EQ(cluster.follower.full_copies, 1u);
}

TEST(Followers, ThatDoNotReadHoldLittleAndAreForgottenWhenMemoryIsShort) {
  FollowedCluster cluster(1);
  cluster.connect(0);
  ASSERT_EQ(cluster.await_follower(), "+OK\r\n");
  cluster.write({"SET", "k", std::string(5'000'000, 'x')});
  EXPECT_THAT(cluster.await_follower(0), StartsWith("-TRYAGAIN 127.0.0.1:6379 has not caught up"));
  EXPECT_LT(cluster.follower.link->connection().output_bytes(), 300'000u);
  for (auto& one : cluster.nodes) one->gateway.pressure = node::MemoryPressure::high;
  EXPECT_THAT(cluster.await_follower(0), StartsWith("-TRYAGAIN a follower has left"));
  cluster.now.monotonic = cluster.now.monotonic + seconds(11);
  cluster.step(0);
  for (auto& one : cluster.nodes) EXPECT_TRUE(one->hub.followers().marks().empty());
}

}  // namespace
}  // namespace coterie::server
