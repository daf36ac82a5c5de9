// What scripts and large values cost across groups, and that a speculation which has stopped goes on rightly.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"

namespace coterie::shard {
namespace {

// "b" is in group 2, "c" in 3, "d" in 4, and "a" and "e" in 5. Node 2 has no replicas of those.
class LongScripts : public ::testing::Test {
 protected:
  using Command = MemoryCluster::Words;
  LongScripts() { cluster_.node(2).has_replicas = false; }

  const RouterCounters& counters(uint64_t at = 2) { return cluster_.node(at).queues->counters(); }
  std::string run(const Command& words) { return cluster_.await(cluster_.submit(words, 1, 2)); }
  static Command script(const std::string& source) { return {"eval", source, "2", "a", "b"}; }
  // Too costly to be repeated.
  static Command costly(const std::string& source) {
    return script("for i = 1, 6e6 do end " + source);
  }
  static std::string drain(int jobs) {
    return fmt::format(
        "local sum = 0 for i = 1, {} do local job = redis.call('lpop', KEYS[1]) "
        "redis.call('rpush', KEYS[2], job) sum = sum + job end return sum",
        jobs);
  }
  // The numbers from 1 on, and an element that makes the list too large to be worth fetching.
  void fill(const std::string& list, size_t jobs) {
    Command words{"rpush", list};
    for (size_t i = 1; i <= jobs; ++i) words.push_back(std::to_string(i));
    words.emplace_back(jobs * 5'000, 'x');
    cluster_.run(words);
  }
  void fill_board(const std::string& key) {
    cluster_.run({"zadd", key, "1", "x", "2", "y", "3", std::string(100'000, 'z')});
  }
  void step_until_tried(uint64_t steps) {
    while (counters().tried_steps < steps) ASSERT_TRUE(cluster_.step());
  }
  std::string run_while_time_passes(const Command& words) {
    return cluster_.await_while_time_passes(cluster_.submit(words, 1, 2));
  }
  void TearDown() override {
    cluster_.expect_clean();
    for (uint64_t group = 1; group <= 5; ++group)
      EXPECT_EQ(cluster_.state(GroupId(group)).speculation_copies(), 0u);
  }

  MemoryCluster cluster_{1, 4};
};

TEST_F(LongScripts, DrainAListAtTheCostOfWhatTheyMove) {
  fill("a", 300);
  EXPECT_EQ(run(script(drain(300))), ":45150\r\n");
  EXPECT_EQ(counters().tried_steps, 300u);
  EXPECT_LT(counters().speculations, 30u);
  EXPECT_EQ(counters().fetched_bytes, 0u);
}

TEST_F(LongScripts, RunOnceBesideAReplica) {
  fill("a", 300);
  EXPECT_EQ(cluster_.run(script(drain(300))), ":45150\r\n");
  EXPECT_EQ(counters(1).speculations, 1u);
}

TEST_F(LongScripts, DeleteByPatternAtTheCostOfOneScan) {
  Command keys{"mset"};
  for (int i = 0; i < 1'000; ++i) keys.insert(keys.end(), {fmt::format("k{}", i), ""});
  cluster_.run(keys);
  EXPECT_EQ(run(script("local at, n = '0', 0 repeat "
                       "local found = redis.call('scan', at, 'MATCH', 'k*00') at = found[1] "
                       "for _, key in ipairs(found[2]) do n = n + redis.call('del', key) end "
                       "until at == '0' return n")),
            ":9\r\n");
  EXPECT_LT(counters().tried_steps, 200u);
  EXPECT_EQ(run({"dbsize"}), ":991\r\n");
}

TEST_F(LongScripts, SendIndependentStepsTogether) {
  fill("a", 300);
  const node::Ticket ticket =
      cluster_.submit(script("for i = 1, 1000 do redis.call('rpush', 'a', i) end return 1"), 1, 2);
  for (int calls = 0; cluster_.step(); ++calls) ASSERT_LT(calls, 20);
  EXPECT_EQ(cluster_.reply(ticket), ":1\r\n");
}

TEST_F(LongScripts, LeaveNoGuessInTheOwnersCopy) {
  fill("a", 10);
  EXPECT_EQ(run(script("if not redis.call('lpop', 'a') then return redis.call('lpush', 'a', 0) end "
                       "return redis.call('lpop', 'a')")),
            state::bulk("2"));
}

TEST_F(LongScripts, GoOnWhenTheOwnerHasLostItsCopy) {
  fill("a", 100);
  const node::Ticket ticket = cluster_.submit(script(drain(100)), 1, 2);
  step_until_tried(50);
  EXPECT_EQ(cluster_.state(GroupId(5)).speculation_copies(), 1u);
  cluster_.log(GroupId(5)).state.drop_speculation_copies();
  EXPECT_EQ(cluster_.await(ticket), ":5050\r\n");
  EXPECT_EQ(counters().tried_steps, 150u);
}

TEST_F(LongScripts, SeeWhatWasWrittenToAKeyBeforeTheyLockedIt) {
  fill("a", 100);
  fill("e", 10);
  const node::Ticket ticket = cluster_.submit(
      costly("for i = 1, 50 do redis.call('lpop', 'a') end return redis.call('lpop', 'e')"), 1, 2);
  step_until_tried(1);
  cluster_.submit({"lpush", "e", "new"});
  EXPECT_EQ(cluster_.await(ticket), state::bulk("new"));
}

TEST_F(LongScripts, AreMoreThanCanWaitAtOnce) {
  constexpr uint64_t clients = ParkedFibers::speculations_max + 4;
  for (uint64_t i = 1; i <= clients; ++i) fill(fmt::format("{{a}}{}", i), 10 + i);
  std::map<uint64_t, node::Ticket> tickets;
  for (uint64_t i = 1; i <= clients; ++i) {
    const std::string source = "for i = 1, 5e5 do end " + drain(static_cast<int>(10 + i));
    tickets[10 + i] = cluster_.submit(
        {"eval", source, "2", fmt::format("{{a}}{}", i), fmt::format("{{b}}{}", i)}, i, 2);
  }
  for (const auto& [jobs, ticket] : tickets)
    EXPECT_EQ(cluster_.await(ticket), fmt::format(":{}\r\n", jobs * (jobs + 1) / 2));
  EXPECT_GT(counters().speculations, clients);
}

TEST_F(LongScripts, AreAbandonedWithTheirNodeEvenWithinPcall) {
  fill("a", 100);
  cluster_.submit(costly("while true do pcall(redis.call, 'lpop', 'a') end"), 1, 2);
  step_until_tried(5);
  cluster_.kill(2);
  EXPECT_EQ(cluster_.run(script("return redis.call('llen', 'a')")), ":101\r\n");
}

TEST_F(LongScripts, HaveStackForTheDeepestNesting) {
  fill("a", 10);
  EXPECT_EQ(run(script("local n local function deeper() "
                       "if not pcall(string.gsub, 'x', 'x', deeper) and not n then "
                       "cjson.encode(cjson.decode(('['):rep(1000) .. (']'):rep(1000))) "
                       "n = redis.call('llen', 'a') end end deeper() return n")),
            ":11\r\n");
}

TEST_F(LongScripts, ContinueAfterLockingAnotherKey) {
  cluster_.run({"set", "c", "d"});
  EXPECT_EQ(run_while_time_passes(costly("return redis.call('incr', redis.call('get', 'c'))")),
            ":1\r\n");
  EXPECT_EQ(counters().speculations, 1u);
}

TEST_F(LongScripts, SeeAllKeysAtOneTime) {
  for (int i = 0; i < 8; ++i)
    cluster_.run({"set", fmt::format("k{}", i), fmt::format("k{}", i + 1), "PX", "100000"});
  const std::string follow =
      "local key, left = 'k0', redis.call('pttl', 'k0') for i = 1, 7 do "
      "key = redis.call('get', key) end return left - redis.call('pttl', key)";
  EXPECT_EQ(run_while_time_passes(script(follow)), ":0\r\n");
  EXPECT_EQ(run_while_time_passes(costly(follow)), ":0\r\n");
}

TEST_F(LongScripts, DoNotFindAKeyThatTheyHaveFlushed) {
  cluster_.run({"set", "c", "old"});
  EXPECT_EQ(cluster_.run(script("redis.call('flushall') return redis.call('exists', 'c')")),
            ":0\r\n");
}

TEST_F(LongScripts, KeepALateKeyWhenTheyAreUndone) {
  cluster_.run({"set", "c", "old"});
  cluster_.run({"#8", "script-steps-max", "1000000"});
  const Command undone = script(
      "for i = 1, 100 do redis.call('incr', 'k' .. i) end "
      "redis.call('set', 'c', 'new') while true do end");
  EXPECT_THAT(cluster_.exec({{"dbsize"}, undone, script("return redis.call('get', 'c')")}),
              ::testing::EndsWith(state::bulk("old")));
}

TEST_F(LongScripts, OutlastTheRequestTimeoutButNotTwoMinutes) {
  fill("a", 300);
  const auto with_slow_rounds = [&](int jobs) {
    const node::Ticket ticket = cluster_.submit(script(drain(jobs)), 1, 2);
    while (cluster_.reply(ticket).empty()) {
      cluster_.step();
      if (counters().tried_steps > 0) cluster_.advance_clock(milliseconds(300));
    }
    return cluster_.reply(ticket);
  };
  EXPECT_EQ(with_slow_rounds(100), ":5050\r\n");
  fill("e", 1'000);
  cluster_.run({"rename", "e", "a"});
  EXPECT_THAT(with_slow_rounds(1'000), ::testing::HasSubstr("more than two minutes"));
}

TEST_F(LongScripts, AreNotRestartedWhileNodesAreBusy) {
  const node::Ticket ticket = cluster_.submit(script("return redis.call('incr', 'a')"), 1, 2);
  cluster_.step();
  cluster_.busy_for = seconds(100);
  cluster_.advance_clock(seconds(100));
  EXPECT_EQ(cluster_.await(ticket), ":1\r\n");
  EXPECT_EQ(counters().restarts, 0u);
}

TEST_F(LongScripts, KeepTheirLocksWhileTheirNodeIsBusy) {
  fill("a", 10);
  const node::Ticket ticket = cluster_.submit(script(drain(10)), 1, 2);
  step_until_tried(1);
  cluster_.paused = NodeId(2);
  for (int i = 1; i <= 100; ++i) {
    cluster_.busy_for = seconds(i);
    cluster_.pass(seconds(1));
  }
  cluster_.paused = {};
  EXPECT_EQ(cluster_.await(ticket), ":55\r\n");
  EXPECT_EQ(counters().restarts, 0u);
}

class LargeValues : public LongScripts {};

TEST_F(LargeValues, StayWithTheirOwnerIfOnlyAPartIsNeeded) {
  fill_board("a");
  fill_board("e");
  cluster_.run({"zadd", "c", "5", "y"});
  EXPECT_EQ(run({"zrangestore", "b", "a", "0", "1"}), ":2\r\n");
  EXPECT_EQ(run({"zintercard", "2", "c", "a"}), ":1\r\n");
  EXPECT_EQ(run({"zinterstore", "d", "3", "a", "c", "e"}), ":1\r\n");
  EXPECT_EQ(run({"zcount", "d", "9", "9"}), ":1\r\n");
  EXPECT_EQ(run({"sort", "a", "ALPHA", "LIMIT", "0", "1", "STORE", "b"}), ":1\r\n");
  EXPECT_LT(counters().fetched_bytes, 1'000u);
}

TEST_F(LargeValues, AreNotFetchedToBeOverwritten) {
  fill_board("a");
  fill_board("e");
  cluster_.run({"set", "b", "small"});
  EXPECT_EQ(run({"renamenx", "b", "a"}), ":0\r\n");
  EXPECT_EQ(run({"copy", "b", "a", "DB", "1"}), ":1\r\n");
  EXPECT_EQ(run({"rename", "b", "a"}), "+OK\r\n");
  EXPECT_EQ(run({"get", "a"}), state::bulk("small"));
  EXPECT_EQ(run({"sunionstore", "e", "c"}), ":0\r\n");
  EXPECT_EQ(run({"exists", "e"}), ":0\r\n");
  EXPECT_LT(counters().fetched_bytes, 1'000u);
}

TEST_F(LargeValues, AreLentWithTheChangesOfTheirTransaction) {
  fill_board("a");
  fill_board("b");
  EXPECT_EQ(run(script("redis.call('zadd', 'a', 1, 'new') redis.call('zadd', 'b', 1, 'new') "
                       "return redis.call('zintercard', 2, 'a', 'b')")),
            ":4\r\n");
}

TEST_F(LargeValues, AreCombinedAsFarAsTheResultFitsIntoAnEntry) {
  for (const char* key : {"a", "b"}) cluster_.run({"sadd", key, "x", std::string(23u << 20, *key)});
  EXPECT_EQ(run({"sinterstore", "c", "a", "b"}), ":1\r\n");
  EXPECT_THAT(run({"sunionstore", "c", "a", "b"}), ::testing::HasSubstr("44 MiB would be sent"));
  EXPECT_EQ(run({"scard", "c"}), ":1\r\n");
}

TEST_F(LargeValues, AreFetchedOnlyAsFarAsMemoryAllows) {
  for (const char* key : {"a", "b"}) cluster_.run({"setrange", key, "40000000", "x"});
  cluster_.set_ceiling(state::control_group, 200'000'000);
  EXPECT_THAT(run({"bitop", "or", "c", "a", "b"}), ::testing::HasSubstr("32 MiB would be fetched"));
  EXPECT_EQ(run({"exists", "c"}), ":0\r\n");
}

}  // namespace
}  // namespace coterie::shard
