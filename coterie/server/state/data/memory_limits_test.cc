// The limits of memory_limits.h, as requests meet them.
#include "coterie/server/state/data/memory_limits.h"

#include <gmock/gmock.h>

#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;
using Words = LogDriver::Words;

constexpr uint64_t mib = 1 << 20;

class MemoryLimits : public ::testing::Test {
 protected:
  MemoryLimits() { log.acknowledge_all = true; }

  std::string run(const Words& words) { return log.run(session, words); }
  void set_maxmemory(uint64_t bytes) {
    ASSERT_EQ(run({"#8", "maxmemory", std::to_string(bytes)}), "+OK\r\n");
  }
  void set_ceiling(uint64_t bytes) {
    log.apply(block_of({}, {encoded({"#12", std::to_string(bytes)})}));
  }
  std::string transaction(const std::vector<Words>& commands) {
    std::string queued;
    for (const Words& words : commands) queued += encoded(words);
    return run({"#5", encode_guards({}), queued});
  }
  // All in one entry. Returns how many were answered OOM.
  size_t refused_of_pipeline(const std::vector<Words>& commands) {
    std::vector<std::string> block;
    block.reserve(commands.size());
    for (const Words& words : commands) block.push_back(encoded(words));
    const uint64_t last = log.last(session);
    log.apply(
        block_of({.session = session, .first_number = last + 1, .acknowledged = last}, block));
    return static_cast<size_t>(std::ranges::count_if(log.effects.replies, [](const auto& one) {
      return one.reply.view().starts_with("-OOM ");
    }));
  }
  // Each makes a key of 1 MiB from a few bytes.
  static std::vector<Words> bitmaps(int count) {
    std::vector<Words> commands;
    commands.reserve(static_cast<size_t>(count));
    for (int i = 0; i < count; ++i)
      commands.push_back({"SETBIT", "k" + std::to_string(i), std::to_string(8 * mib - 1), "1"});
    return commands;
  }
  uint64_t counted() const { return counted_bytes(log.state.data()); }

  LogDriver log;
  SessionId session = log.open(1);
};

TEST_F(MemoryLimits, APipelineIsRefusedFromTheCommandThatFindsTheLimitExceeded) {
  set_maxmemory(3 * mib);
  EXPECT_EQ(refused_of_pipeline(bitmaps(32)), 29u);
  EXPECT_EQ(run({"GETBIT", "k0", "5"}), ":0\r\n");
  EXPECT_EQ(run({"DEL", "k0"}), ":1\r\n");
  EXPECT_EQ(run({"SET", "a", "1"}), "+OK\r\n");
}

TEST(MemoryLimitsOfLevel4, AreThoseOfTheLeadersDecisionAlone) {
  LogDriver log;
  log.feature_level = 4;
  const SessionId session = log.open(1);
  log.run(session, {"#8", "maxmemory", "2000"});
  log.apply(block_of({}, {encoded({"#12", "2000"})}));
  EXPECT_EQ(log.state.settings().memory_ceiling, 0u);
  for (const char* key : {"a", "b", "c"})
    EXPECT_EQ(log.run(session, {"SETBIT", key, "100000", "1"}), ":0\r\n");
}

TEST_F(MemoryLimits, ATransactionMayFinishBeyondTheLimitButNotGrowWithoutBound) {
  set_maxmemory(4 * mib);
  EXPECT_THAT(transaction(bitmaps(32)), HasSubstr(":0\r\n-OOM command not allowed"));
  EXPECT_LT(counted(), 7 * mib);
  EXPECT_THAT(transaction({{"SET", "a", "1"}}), StartsWith("-EXECABORT"));

  run({"FLUSHALL"});
  set_maxmemory(counted() + 10);
  EXPECT_EQ(transaction({{"SET", "a", "1"}, {"SET", "b", "1"}}), "*2\r\n+OK\r\n+OK\r\n");
}

TEST_F(MemoryLimits, ATransactionThatRollsBackLeavesNothing) {
  set_maxmemory(4 * mib);
  std::vector<Words> commands = bitmaps(32);
  commands.insert(commands.begin(), {"ONERROR", "ROLLBACK"});
  EXPECT_THAT(transaction(commands), HasSubstr("failed: OOM"));
  EXPECT_EQ(log.state.keys(), 0u);
}

TEST_F(MemoryLimits, AScriptThatOutgrowsTheLimitIsUndoneEvenIfItCatchesErrors) {
  set_maxmemory(4 * mib);
  for (const std::string flags : {"", "#!lua flags=allow-oom\n"}) {
    EXPECT_THAT(run({"EVAL", flags + "for i=1,32 do redis.pcall('setbit',i,8388607,1) end", "0"}),
                StartsWith("-OOM "));
    EXPECT_EQ(log.state.keys(), 0u);
  }
}

TEST_F(MemoryLimits, TheCeilingHoldsWithoutMaxmemoryAndComesThroughASnapshot) {
  set_ceiling(8 * mib);
  Random random(1);
  log.state = *load(snapshot_of(log.state, random), random);
  EXPECT_EQ(refused_of_pipeline(bitmaps(32)), 24u);
  EXPECT_THAT(run({"ONCE", "c", "1", "SET", "a", "1"}), HasSubstr("memory ceiling"));
  EXPECT_EQ(run({"DEL", "k0"}), ":1\r\n");
  EXPECT_EQ(run({"ONCE", "c", "1", "SET", "a", "1"}), "+OK\r\n");
}

TEST_F(MemoryLimits, WritesThatOutrunEvictionEndAtTheCeiling) {
  set_ceiling(8 * mib);
  run({"#8", "maxmemory", "2mb", "maxmemory-policy", "allkeys-lru"});
  EXPECT_EQ(refused_of_pipeline(bitmaps(6)), 0u);
  EXPECT_GT(refused_of_pipeline(bitmaps(32)), 0u);
  EXPECT_LT(counted(), 12 * mib);
}

TEST_F(MemoryLimits, OneCommandMayNotAddMoreThanThereIsRoomFor) {
  set_ceiling(8 * mib);
  for (int i = 0; i < 7; ++i) run({"SADD", "s", std::string(mib, static_cast<char>('a' + i))});
  EXPECT_THAT(run({"COPY", "s", "t"}), StartsWith("-OOM "));
  EXPECT_THAT(run({"SUNIONSTORE", "t", "s"}), StartsWith("-OOM "));
  EXPECT_THAT(run({"RENAME", "s", std::string(4 * mib, 'n')}), StartsWith("-OOM "));
  EXPECT_EQ(run({"SUNIONSTORE", "s", "s"}), ":7\r\n");
  EXPECT_EQ(log.state.keys(), 1u);
}

TEST_F(MemoryLimits, ATooLargeReplyIsRefusedAloneAndTheRestOfItsTransactionIsAnswered) {
  set_ceiling(16 * mib);
  run({"SADD", "s", std::string(mib, 'm')});
  run({"SET", "big", std::string(3 * mib, 'v')});
  const std::string refused =
      "-ERR the reply is too large: more than [0-9]+ bytes. Nothing was changed[^\r]*\r\n";
  for (const char* count : {"-100000", "-9223372036854775807"}) {
    EXPECT_THAT(transaction({{"SET", "a", "1"}, {"SRANDMEMBER", "s", count}, {"INCR", "a"}}),
                ::testing::MatchesRegex("\\*3\r\n\\+OK\r\n" + refused + ":2\r\n"));
  }
  const std::string reply = transaction({{"GET", "big"}, {"GET", "big"}, {"INCR", "a"}});
  EXPECT_THAT(reply.substr(3 * mib), HasSubstr("v\r\n-ERR the reply is too large"));
  EXPECT_TRUE(reply.ends_with(":3\r\n"));
}

TEST_F(MemoryLimits, APopWhoseReplyIsTooLargeTakesNothing) {
  set_ceiling(16 * mib);
  for (int i = 0; i < 5; ++i) run({"RPUSH", "l", std::string(mib, 'e')});
  const Revision revision = log.state.revision();
  for (const Words& pop :
       {Words{"LPOP", "l", "5"}, Words{"BLMPOP", "0", "1", "l", "LEFT", "COUNT", "9"}})
    EXPECT_THAT(run(pop), HasSubstr("Nothing was changed"));
  EXPECT_EQ(log.state.revision(), revision);
  EXPECT_EQ(run({"LLEN", "l"}), ":5\r\n");
  EXPECT_TRUE(run({"LPOP", "l", "3"}).starts_with("*3\r\n"));
}

TEST_F(MemoryLimits, OneWriteThatWakesManyReadersKeepsABoundedSumOfReplies) {
  set_ceiling(16 * mib);
  log.acknowledge_all = false;
  for (int i = 0; i < 100; ++i) run({"XREAD", "BLOCK", "0", "STREAMS", "x", "$"});
  run({"XADD", "x", "*", "f", std::string(mib, 'v')});
  EXPECT_EQ(log.effects.replies.size(), 101u);
  EXPECT_LT(log.state.session(session)->kept_bytes, 6 * mib);
}

TEST_F(MemoryLimits, WhatOneEntryMakesAndDropsDoesNotPileUp) {
  set_ceiling(8 * mib);
  Words members{"SADD", "s"};
  for (int i = 0; i < 20'000; ++i) members.push_back(std::to_string(i) + std::string(50, 'm'));
  run(members);
  reclaim_all();
  transaction(std::vector<Words>(20, {"SINTERCARD", "1", "s"}));
  EXPECT_EQ(reclaim_backlog(), 0u);

  run({"SUNIONSTORE", "t", "s"});
  transaction({{"DEL", "t"}});
  const size_t of_one_set = reclaim_backlog();
  EXPECT_GT(of_one_set, 0u);
  std::vector<Words> commands;
  for (int i = 0; i < 20; ++i)
    commands.insert(commands.end(), {{"SUNIONSTORE", "t", "s"}, {"DEL", "t"}});
  transaction(commands);
  EXPECT_LE(reclaim_backlog(), 2 * of_one_set);
}

TEST_F(MemoryLimits, LargeRequestsWaitOnlyWhileThereIsRoomForThem) {
  set_ceiling(16 * mib);
  const Words large{"BLPOP", std::string(mib / 2, 'k'), "0"};
  for (int i = 0; i < 3; ++i) EXPECT_EQ(run(large), "");
  EXPECT_THAT(run(large), StartsWith("-OOM "));
  EXPECT_EQ(run({"BLPOP", "small", "0"}), "");
}

TEST_F(MemoryLimits, TheRepliesThatOnceKeepsFitTheCeiling) {
  set_ceiling(32 * mib);
  run({"SET", "k", std::string(mib, 'v')});
  for (int i = 0; i < 20; ++i) run({"ONCE", std::to_string(i), "1", "GET", "k"});
  EXPECT_THAT(run({"ONCE", "0", "1", "GET", "k"}).substr(0, 20), StartsWith("-ONCEEXPIRED"));
  EXPECT_THAT(run({"ONCE", "19", "1", "GET", "k"}).substr(0, 20), StartsWith("$1048576"));
}

TEST_F(MemoryLimits, AScriptMayNotPublishWithoutBound) {
  set_ceiling(16 * mib);
  const std::string script = "for i=1,tonumber(ARGV[1]) do redis.call('publish','c',ARGV[2]) end";
  EXPECT_THAT(run({"EVAL", script, "0", "1000", std::string(100'000, 'm')}), StartsWith("-OOM "));
  EXPECT_TRUE(log.effects.published.empty());
  EXPECT_THAT(run({"EVAL", script, "0", "10", std::string(100'000, 'm')}), Not(StartsWith("-")));
  EXPECT_EQ(log.effects.published.size(), 10u);
}

// Entries are refused by these numbers, and scripts pay by them and can store them.
TEST(MemoryEstimate, OfEachTypeNeverChanges) {
  LogDriver log;
  const SessionId session = log.open(1);
  const auto add = [&](const Words& words) {
    const auto before = static_cast<int64_t>(log.state.memory_bytes());
    EXPECT_THAT(log.run(session, words), Not(StartsWith("-")));
    Random random(1);
    EXPECT_EQ(load(snapshot_of(log.state, random), random)->memory_bytes(),
              log.state.memory_bytes());
    return static_cast<int64_t>(log.state.memory_bytes()) - before;
  };
  const std::string text_15(15, 't'), text_16(16, 't'), text_200(200, 't');
  EXPECT_EQ(add({"SET", "a", text_15}), 64);
  EXPECT_EQ(add({"SET", text_16, text_16}), 64 + 24 + 24);
  EXPECT_EQ(add({"EXPIRE", "a", "100"}), 32);
  EXPECT_EQ(add({"RPUSH", "l", "abc", "12345"}), 64 + 8 + 2 * 16);
  EXPECT_EQ(add({"RPUSH", "l", text_200}), 200 + 16);
  EXPECT_EQ(add({"SADD", "s", "abc", "12345"}), 64 + 8 + 2 * 24);
  EXPECT_EQ(add({"HSET", "h", "abc", "12345"}), 64 + 8 + 40);
  EXPECT_EQ(add({"HEXPIRE", "h", "100", "FIELDS", "1", "abc"}), 40);
  EXPECT_EQ(add({"ZADD", "z", "1", "abc"}), 64 + 3 + 8);
  EXPECT_EQ(add({"ZADD", "y", "1", std::string(64, 'm')}), 64 + 64 + 8);
  EXPECT_EQ(add({"ZADD", "w", "1", std::string(65, 'm')}), 64 + 65 + 64);
  Words many{"ZADD", "v"};
  for (int i = 100; i < 228; ++i) many.insert(many.end(), {"1", std::to_string(i)});
  EXPECT_EQ(add(many), 64 + 128 * (3 + 8));
  EXPECT_EQ(add({"ZADD", "v", "1", "228"}), 3 + 64 + 128 * (64 - 8));
  EXPECT_EQ(add({"XADD", "x", "1-1", "f", "v"}), 290);
  EXPECT_EQ(add({"XGROUP", "CREATE", "x", "g", "0"}), 81);
  EXPECT_EQ(add({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "x", ">"}), 129);
  EXPECT_EQ(add({"XADD", "i", "IDMP", "p", "m", "*", "f", "v"}), 460);
}

}  // namespace
}  // namespace coterie::state
