// The limits of memory_limits.h, as requests meet them.
#include "coterie/server/state/data/memory_limits.h"

#include <gmock/gmock.h>

#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/state_data.h"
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
  // All in one entry. Returns how many were answered OOM.
  size_t refused_of_pipeline(const std::vector<Words>& commands) {
    std::vector<std::string> block;
    block.reserve(commands.size());
    for (const Words& words : commands) block.push_back(encoded(words));
    return log.run_together(block, "-OOM ");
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

  SessionDriver log;
  SessionId& session = log.session;
};

TEST_F(MemoryLimits, APipelineIsRefusedFromTheCommandThatFindsTheLimitExceeded) {
  set_maxmemory(3 * mib);
  EXPECT_EQ(refused_of_pipeline(bitmaps(32)), 29u);
  EXPECT_EQ(run({"GETBIT", "k0", "5"}), ":0\r\n");
  EXPECT_EQ(run({"DEL", "k0"}), ":1\r\n");
  EXPECT_EQ(run({"SET", "a", "1"}), "+OK\r\n");
}

TEST(MemoryLimitsOfLevel4, AreThoseOfTheLeadersDecisionAlone) {
  SessionDriver log(4);
  log.run({"#8", "maxmemory", "2000"});
  log.set_ceiling(2'000);
  EXPECT_EQ(log.state.settings().memory_ceiling, 0u);
  for (const char* key : {"a", "b", "c"})
    EXPECT_EQ(log.run({"SETBIT", key, "100000", "1"}), ":0\r\n");
}

TEST_F(MemoryLimits, ATransactionMayFinishBeyondTheLimitButNotGrowWithoutBound) {
  set_maxmemory(4 * mib);
  EXPECT_THAT(log.exec(bitmaps(32)), HasSubstr(":0\r\n-OOM command not allowed"));
  EXPECT_LT(counted(), 7 * mib);
  EXPECT_THAT(log.exec({{"SET", "a", "1"}}), StartsWith("-EXECABORT"));

  run({"FLUSHALL"});
  set_maxmemory(counted() + 10);
  EXPECT_EQ(log.exec({{"SET", "a", "1"}, {"SET", "b", "1"}}), "*2\r\n+OK\r\n+OK\r\n");
}

TEST_F(MemoryLimits, ATransactionThatRollsBackLeavesNothing) {
  set_maxmemory(4 * mib);
  std::vector<Words> commands = bitmaps(32);
  commands.insert(commands.begin(), {"ONERROR", "ROLLBACK"});
  EXPECT_THAT(log.exec(commands), HasSubstr("failed: OOM"));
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
  log.set_ceiling(8 * mib);
  log.reload();
  EXPECT_EQ(refused_of_pipeline(bitmaps(32)), 25u);  // each takes a size class of 1.25 MiB
  EXPECT_THAT(run({"ONCE", "c", "1", "SET", "a", "1"}), HasSubstr("memory ceiling"));
  EXPECT_EQ(run({"DEL", "k0"}), ":1\r\n");
  EXPECT_EQ(run({"ONCE", "c", "1", "SET", "a", "1"}), "+OK\r\n");
}

TEST_F(MemoryLimits, WritesThatOutrunEvictionArePostponedWhileKeysCanBeEvicted) {
  log.set_ceiling(8 * mib);
  run({"#8", "maxmemory", "8mb", "maxmemory-policy", "volatile-lru"});
  run({"SET", "evictable", "v", "PX", "5000"});
  EXPECT_EQ(refused_of_pipeline(bitmaps(32)), 0u);
  EXPECT_LT(counted(), 11 * mib);
  const uint64_t applied = log.last(session);
  EXPECT_EQ(run({"SET", "k", "v"}), "");
  EXPECT_EQ(log.last(session), applied);
  log.stamp(log.now_ms + 6'000);
  EXPECT_THAT(run({"SET", "k", "v"}), StartsWith("-OOM "));
}

TEST_F(MemoryLimits, BelowLevel12WritesThatOutrunEvictionEndAtTheCeiling) {
  log = SessionDriver(11);
  log.acknowledge_all = true;
  log.set_ceiling(8 * mib);
  run({"#8", "maxmemory", "2mb", "maxmemory-policy", "allkeys-lru"});
  EXPECT_EQ(refused_of_pipeline(bitmaps(6)), 0u);
  EXPECT_GT(refused_of_pipeline(bitmaps(32)), 0u);
  EXPECT_LT(counted(), 12 * mib);
}

TEST_F(MemoryLimits, OneCommandMayNotAddMoreThanThereIsRoomFor) {
  log.set_ceiling(8 * mib);
  for (int i = 0; i < 7; ++i)
    run({"SADD", "s", std::string(mib - 100, static_cast<char>('a' + i))});
  EXPECT_THAT(run({"COPY", "s", "t"}), StartsWith("-OOM "));
  EXPECT_THAT(run({"SUNIONSTORE", "t", "s"}), StartsWith("-OOM "));
  EXPECT_THAT(run({"RENAME", "s", std::string(4 * mib, 'n')}), StartsWith("-OOM "));
  EXPECT_EQ(run({"SUNIONSTORE", "s", "s"}), ":7\r\n");
  EXPECT_EQ(log.state.keys(), 1u);
}

TEST_F(MemoryLimits, ATooLargeReplyIsRefusedAloneAndTheRestOfItsTransactionIsAnswered) {
  log.set_ceiling(16 * mib);
  run({"SADD", "s", std::string(mib, 'm')});
  run({"SET", "big", std::string(3 * mib, 'v')});
  const std::string refused =
      "-ERR the reply is too large: more than [0-9]+ bytes. Nothing was changed[^\r]*\r\n";
  for (const char* count : {"-100000", "-9223372036854775807"}) {
    EXPECT_THAT(log.exec({{"SET", "a", "1"}, {"SRANDMEMBER", "s", count}, {"INCR", "a"}}),
                ::testing::MatchesRegex("\\*3\r\n\\+OK\r\n" + refused + ":2\r\n"));
  }
  const std::string reply = log.exec({{"GET", "big"}, {"GET", "big"}, {"INCR", "a"}});
  EXPECT_THAT(reply.substr(3 * mib), HasSubstr("v\r\n-ERR the reply is too large"));
  EXPECT_TRUE(reply.ends_with(":3\r\n"));
}

TEST_F(MemoryLimits, APopWhoseReplyIsTooLargeTakesNothing) {
  log.set_ceiling(16 * mib);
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
  log.set_ceiling(16 * mib);
  log.acknowledge_all = false;
  for (int i = 0; i < 100; ++i) run({"XREAD", "BLOCK", "0", "STREAMS", "x", "$"});
  run({"XADD", "x", "*", "f", std::string(mib, 'v')});
  EXPECT_EQ(log.effects.replies.size(), 101u);
  EXPECT_LT(log.state.session(session)->kept_bytes, 6 * mib);
}

TEST_F(MemoryLimits, LateRepliesDoNotHoldUpTheirSession) {
  log.set_ceiling(16 * mib);
  const SessionId other = log.open(2);
  for (int round = 0; round < 4; ++round) {
    run({"BLPOP", "q", "0"});
    log.run(other, {"RPUSH", "q", std::string(3 * mib, 'e')});
    if (round == 1) log.reload();
    EXPECT_FALSE(log.state.session(session)->replies_full);
    ASSERT_EQ(run({"SET", "a", "1"}), "+OK\r\n");
    EXPECT_LT(log.state.session(session)->kept_bytes, 4 * mib);
  }
  run({"SET", "a", std::string(2 * mib, 'v')});
  run({"GET", "a"});
  EXPECT_TRUE(log.state.session(session)->replies_full) << "other replies still count";
}

TEST_F(MemoryLimits, AGroupWhoseReplyIsTooLargeIsDeliveredNothing) {
  log.set_ceiling(16 * mib);
  for (int i = 0; i < 5; ++i) run({"XADD", "s", "*", "f", std::string(mib, 'v')});
  run({"XGROUP", "CREATE", "s", "g", "0"});
  const uint64_t keys_before = log.state.data().keyspace.digest();
  const Words read{"XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", "s", ">"};
  EXPECT_THAT(run(read), HasSubstr("Nothing was changed"));
  EXPECT_THAT(log.exec({read}), HasSubstr("Nothing was changed"));
  EXPECT_THAT(run({"EVAL", "redis.pcall('xreadgroup','group','g','c','streams','s','>')", "0"}),
              HasSubstr("undone"));
  EXPECT_EQ(log.state.data().keyspace.digest(), keys_before);
}

TEST_F(MemoryLimits, FieldNamesCountForEachEntryThatAGroupIsDelivered) {
  log.set_ceiling(mib);
  for (int i = 0; i < 300; ++i) run({"XADD", "s", "*", std::string(1'000, 'f'), "v"});
  ASSERT_LT(log.state.memory_bytes(), 20'000u);
  run({"XGROUP", "CREATE", "s", "g", "0"});
  EXPECT_THAT(run({"XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", "s", ">"}),
              HasSubstr("Nothing was changed"));
}

TEST_F(MemoryLimits, AWokenConsumerWhoseReplyIsTooLargeCanAskAgain) {
  log.set_ceiling(16 * mib);
  const auto read = [](const std::string& group) {
    return Words{"XREADGROUP", "GROUP", group, "c", "BLOCK", "0", "NOACK", "STREAMS", "s", ">"};
  };
  for (int i = 0; i < 8; ++i) {
    run({"XGROUP", "CREATE", "s", std::to_string(i), "$", "MKSTREAM"});
    run(read(std::to_string(i)));
  }
  const uint64_t last_reader = log.last(session);
  run({"XADD", "s", "*", "f", std::string(mib, 'v')});
  EXPECT_THAT(log.reply_of(session, last_reader), HasSubstr("Nothing was changed"));
  EXPECT_GT(run(read("7")).size(), mib);
}

TEST_F(MemoryLimits, AScriptWhoseReplyDoesNotFitItsTransactionIsUndone) {
  log.set_ceiling(16 * mib);
  run({"SET", "big", std::string(3 * mib, 'v')});
  const std::string reply =
      log.exec({{"GET", "big"}, {"EVAL", "return redis.call('getdel','big')", "0"}});
  EXPECT_THAT(reply.substr(3 * mib), HasSubstr("Nothing was changed"));
  EXPECT_EQ(run({"EXISTS", "big"}), ":1\r\n");
}

TEST_F(MemoryLimits, ALongTransactionHasRoomForLargeReplies) {
  log.set_ceiling(mib);
  const std::string value(20'000, 'v');
  run({"SET", "k", value});
  std::vector<Words> commands(1'100, {"SET", "a", "1"});
  commands.front() = {"GET", "k"};
  EXPECT_TRUE(log.exec(commands).starts_with("*1100\r\n" + bulk(value)));

  const std::string reply = log.exec(std::vector<Words>(800, {"GET", "k"}));
  EXPECT_TRUE(reply.starts_with("*800\r\n" + bulk(value)));
  EXPECT_TRUE(reply.ends_with("ask for less at a time\r\n"));
}

TEST_F(MemoryLimits, ALongTransactionLosesNoElementThatItPopped) {
  log.set_ceiling(mib);
  constexpr size_t elements = 400;
  const std::string element(1'000, 'e');
  for (const size_t pops : {500, 900, 1'500, 2'500, 6'000}) {
    run({"DEL", "l"});
    for (size_t i = 0; i < elements; ++i) run({"RPUSH", "l", element});
    const std::string reply = log.exec(std::vector<Words>(pops, {"LPOP", "l"}));
    const size_t received = static_cast<size_t>(std::ranges::count(reply, '$'));
    EXPECT_EQ(run({"LLEN", "l"}), ":" + std::to_string(elements - received) + "\r\n") << pops;
    EXPECT_TRUE(reply[0] == '*' || reply.find("Nothing was changed") != reply.npos) << reply;
  }
}

TEST_F(MemoryLimits, ManyFencesStayWithinTheirShareOfASmallLimit) {
  log.set_ceiling(2 * mib);
  for (int i = 0; i < 20'000; ++i) run({"FENCE", "r:" + std::to_string(i), "1", "SET", "k", "v"});
  EXPECT_GT(counted_table_bytes(log.state.data()), 0u);
  EXPECT_LE(counted_table_bytes(log.state.data()), 2 * mib / 8);
}

TEST_F(MemoryLimits, WhatOneEntryMakesAndDropsDoesNotPileUp) {
  log.set_ceiling(8 * mib);
  Words members{"SADD", "s"};
  for (int i = 0; i < 20'000; ++i) members.push_back(std::to_string(i) + std::string(50, 'm'));
  run(members);
  reclaim_all();
  log.exec(std::vector<Words>(20, {"SINTERCARD", "1", "s"}));
  EXPECT_EQ(reclaim_backlog(), 0u);

  run({"SUNIONSTORE", "t", "s"});
  log.exec({{"DEL", "t"}});
  const size_t of_one_set = reclaim_backlog();
  EXPECT_GT(of_one_set, 0u);
  std::vector<Words> commands;
  for (int i = 0; i < 20; ++i)
    commands.insert(commands.end(), {{"SUNIONSTORE", "t", "s"}, {"DEL", "t"}});
  log.exec(commands);
  EXPECT_LE(reclaim_backlog(), 2 * of_one_set);
}

TEST_F(MemoryLimits, LargeRequestsWaitOnlyWhileThereIsRoomForThem) {
  log.set_ceiling(16 * mib);
  const Words large{"BLPOP", std::string(mib / 2, 'k'), "0"};
  for (int i = 0; i < 3; ++i) EXPECT_EQ(run(large), "");
  EXPECT_THAT(run(large), StartsWith("-OOM "));
  EXPECT_EQ(run({"BLPOP", "small", "0"}), "");
}

TEST_F(MemoryLimits, TheRepliesThatOnceKeepsFitTheCeiling) {
  log.set_ceiling(32 * mib);
  run({"SET", "k", std::string(mib, 'v')});
  for (int i = 0; i < 20; ++i) run({"ONCE", std::to_string(i), "1", "GET", "k"});
  EXPECT_THAT(run({"ONCE", "0", "1", "GET", "k"}).substr(0, 20), StartsWith("-ONCEEXPIRED"));
  EXPECT_THAT(run({"ONCE", "19", "1", "GET", "k"}).substr(0, 20), StartsWith("$1048576"));
}

TEST_F(MemoryLimits, AScriptMayNotPublishWithoutBound) {
  log.set_ceiling(16 * mib);
  const std::string script = "for i=1,tonumber(ARGV[1]) do redis.call('publish','c',ARGV[2]) end";
  EXPECT_THAT(run({"EVAL", script, "0", "1000", std::string(100'000, 'm')}), StartsWith("-OOM "));
  EXPECT_TRUE(log.effects.published.empty());
  EXPECT_THAT(run({"EVAL", script, "0", "10", std::string(100'000, 'm')}), Not(StartsWith("-")));
  EXPECT_EQ(log.effects.published.size(), 10u);
}

TEST_F(MemoryLimits, TheMessagesOfAnUndoneScriptDoNotCountAgainstTheNextOne) {
  log.set_ceiling(16 * mib);
  std::vector<Words> commands(8, {"PUBLISH", "c", "m"});
  commands.front() = {"EVAL", "for i=1,9 do redis.call('publish','c',ARGV[1]) end", "0",
                      std::string(mib, 'm')};
  commands.back() = {"EVAL", "redis.call('publish','c','m') return 77", "0"};
  const std::string reply = log.exec(commands);
  EXPECT_THAT(reply, StartsWith("*8\r\n-OOM too many messages"));
  EXPECT_TRUE(reply.ends_with(":77\r\n")) << reply;
}

TEST_F(MemoryLimits, OneClientsLargeReplyLeavesThoseThatOnceKeepsForOthers) {
  set_maxmemory(8 * mib);
  run({"SET", "big", std::string(3 * mib, 'v')});
  run({"ONCE", "a", "1", "INCR", "n"});
  EXPECT_GT(run({"ONCE", "b", "1", "GETDEL", "big"}).size(), 3 * mib);
  EXPECT_EQ(run({"ONCE", "a", "1", "INCR", "n"}), ":1\r\n");
  EXPECT_THAT(run({"ONCE", "b", "1", "GETDEL", "big"}), StartsWith("-ONCEEXPIRED"));

  run({"SET", "k", std::string(100'000, 'v')});
  for (int i = 0; i < 30; ++i) run({"ONCE", "c", std::to_string(i), "GET", "k"});
  run({"DEL", "k"});
  EXPECT_EQ(run({"ONCE", "a", "1", "INCR", "n"}), ":1\r\n");
  EXPECT_GT(run({"ONCE", "c", "29", "GET", "k"}).size(), 100'000u);
}

TEST_F(MemoryLimits, TheTablesOfOnceAndFenceCountAndCannotGrowBeyondTheWorkingMemory) {
  log.set_ceiling(2 * mib);
  const StateData& data = log.state.data();
  const auto all_bytes = [&] {
    return data.keyspace.memory_bytes() + data.once.memory_bytes() + data.fences.memory_bytes();
  };
  run({"SET", "data", std::string(2 * mib - 10'000, 'v')});
  std::vector<Words> commands;
  commands.reserve(3'000);
  for (int i = 0; i < 3'000; ++i) {
    const std::string name = std::to_string(i) + std::string(240, 'n');
    commands.push_back({"ONCE", name, "1", "FENCE", name, "1", "DEL", "k"});
  }
  EXPECT_GT(refused_of_pipeline(commands), 0u);
  EXPECT_LT(all_bytes(), 2 * mib + working_bytes(data) + 1'000);
  EXPECT_THAT(run({"SET", "a", "1"}), StartsWith("-OOM "));
  EXPECT_THAT(run({"FENCE", "new", "1", "DEL", "k"}), StartsWith("-OOM "));

  run({"DEL", "data"});
  EXPECT_EQ(refused_of_pipeline(commands), 0u);
  EXPECT_LT(data.once.clients(), 2'200u) << "those that were silent longest are retired";
  EXPECT_THAT(run(commands.front()), StartsWith("-ONCEEXPIRED"));
  set_maxmemory(100'000);
  EXPECT_EQ(run({"SET", "a", "1"}), "+OK\r\n") << "the tables leave room under any limit";
}

TEST_F(MemoryLimits, TheSubscribedNamesOfAllNodesFitTheWorkingMemory) {
  log.set_ceiling(16 * mib);
  const SessionId other = log.open(2);
  const std::string a(3 * mib, 'a'), b(mib / 2, 'b');
  EXPECT_NE(run({"#17", "begin", "0", "1", a, "0", "1", "c"}), ":0\r\n");
  EXPECT_NE(log.run(other, {"#17", "begin", "0", "1", b}), ":0\r\n");
  EXPECT_EQ(log.run(other, {"#17", "change", "1", "1", b}), ":0\r\n");
  EXPECT_LT(log.state.subscriber_counts().memory_bytes(), 3 * mib + 1'000);
  log.set_ceiling(8 * mib);
  EXPECT_NE(run({"#17", "change", "0", "0", "c"}), ":0\r\n") << "they may always shrink";
}

TEST_F(MemoryLimits, AScriptPaysOnlyForThePendingEntriesThatItLooksAt) {
  std::vector<Words> additions(2'000, {"XADD", "s", "*", "f", "v"});
  refused_of_pipeline(additions);
  run({"XGROUP", "CREATE", "s", "g", "0"});
  run({"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"});
  ASSERT_EQ(run({"#8", "script-steps-max", "1000000"}), "+OK\r\n");
  log.now_ms += 10;
  const std::string script =
      "for i=1,200 do redis.call('xpending','s','g','idle',ARGV[1],'-','+',1) end return 1";
  EXPECT_EQ(run({"EVAL", script, "0", "1"}), ":1\r\n");
  EXPECT_THAT(run({"EVAL", script, "0", "1000"}), HasSubstr("exceeded its budget"));
}

// Entries are refused by these numbers, and scripts pay by them and can store them.
TEST(MemoryEstimate, OfEachTypeNeverChanges) {
  SessionDriver log(11);  // tests/limits/estimate_test.cc has the numbers of later levels
  const auto add = [&](const Words& words) {
    const auto before = static_cast<int64_t>(log.state.memory_bytes());
    EXPECT_THAT(log.run(words), Not(StartsWith("-")));
    EXPECT_EQ(log.reloaded().memory_bytes(), log.state.memory_bytes());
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
