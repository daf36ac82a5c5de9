// maxmemory, the ceiling and quotas across the groups of a MemoryCluster, and expiry behind a stuck lock.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/server/shard/speculation/transaction_speculation.h"
#include "coterie/server/state/data/memory_limits.h"

namespace coterie::shard {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

// The tags a to d are in four groups, which all share one node. "b" is in group 2, and "c" in group 3.
class SharedLimits : public ::testing::Test {
 protected:
  using Words = MemoryCluster::Words;

  void TearDown() override {
    cluster_.down = {};
    cluster_.expect_clean();
    for (uint64_t group = 2; group <= 5; ++group)
      EXPECT_TRUE(cluster_.state(GroupId(group)).data().shard->reservations.empty());
  }
  static std::string key(int number) {
    return fmt::format("t:{{{}}}{}", "abcd"[number % 4], number);
  }
  void set_ceiling(uint64_t bytes) {
    for (uint64_t group = 1; group <= 5; ++group) cluster_.set_ceiling(GroupId(group), bytes);
    cluster_.pass(seconds(1));
  }
  void set_quota() {
    ASSERT_EQ(run({"#15", "setquota", "t", "100000", "PREFIX", "t:"}), "+OK\r\n");
  }
  std::string run(const Words& words) { return cluster_.run(words); }
  // Writes every `step`th key until one is refused.
  void fill(int step, size_t value_bytes = 1'000) {
    std::string reply = "+OK\r\n";
    for (int i = 0; i < 500 && reply == "+OK\r\n"; ++i)
      reply = run({"set", key(i * step), std::string(value_bytes, 'x')});
    EXPECT_THAT(reply, StartsWith("-OOM command not allowed"));
  }
  // Sends them at once, on connections of their own.
  int count_accepted(int count, const std::function<Words(int)>& request) {
    std::vector<node::Ticket> tickets;
    tickets.reserve(static_cast<size_t>(count));
    for (int i = 0; i < count; ++i)
      tickets.push_back(cluster_.submit(request(i), 10 + tickets.size(), 1 + tickets.size() % 2));
    int accepted = 0;
    for (const node::Ticket ticket : tickets) {
      const std::string reply = cluster_.await(ticket);
      EXPECT_THAT(reply, ::testing::ContainsRegex("^([+:]|-OOM)"));
      accepted += reply.starts_with('-') ? 0 : 1;
    }
    return accepted;
  }
  double used() {
    cluster_.pass(milliseconds(10));
    uint64_t bytes = 0;
    for (uint64_t group = 2; group <= 5; ++group)
      bytes += state::counted_bytes(cluster_.state(GroupId(group)).data());
    return static_cast<double>(bytes);
  }

  static constexpr const char* grow_all =
      "for _, key in ipairs(KEYS) do redis.call('setrange', key, ARGV[1], 'x') end return 1";
  static constexpr const char* add_megabytes =
      "for i = 1, ARGV[1] + 0 do redis.call('setrange', KEYS[1 + i % #KEYS] .. i, 999999, 'x') end "
      "return 1";
  MemoryCluster cluster_{1, 4};
};

TEST_F(SharedLimits, OneTagOrAllGroupsCanFillMaxmemory) {
  run({"#8", "maxmemory", "200000"});
  for (const int step : {4, 1}) {
    run({"flushall"});
    fill(step);
    EXPECT_NEAR(used(), 204'000, 4'000);
  }
}

TEST_F(SharedLimits, AQuotaIsSharedAndADeletionAnywhereMakesRoomAtOnce) {
  set_quota();
  run({"set", "t:{b}large", std::string(50'000, 'x')});
  fill(4);
  EXPECT_NEAR(used(), 106'000, 3'000);
  run({"del", "t:{b}large"});
  EXPECT_EQ(run({"set", "t:{a}new", "1"}), "+OK\r\n");
}

TEST_F(SharedLimits, AFullQuotaRefusesOnlyWhatAddsToIt) {
  set_quota();
  EXPECT_THAT(run({"mset", key(0), std::string(90'000, 'x'), key(1), std::string(90'000, 'x')}),
              StartsWith("-OOM"));
  run({"set", "t:{b}large", std::string(110'000, 'x')});
  run({"set", "{a}large", std::string(10'000, 'x')});
  EXPECT_THAT(cluster_.exec({{"incr", "a"}, {"incr", "t:{b}"}}), HasSubstr("because of: OOM"));
  EXPECT_THAT(run({"rename", "{a}large", "t:{c}"}), HasSubstr("the quota 't'"));
  EXPECT_EQ(cluster_.exec({{"strlen", "t:{b}large"}, {"incr", "b"}, {"incr", "a"}}),
            "*3\r\n:110000\r\n:1\r\n:1\r\n");
  EXPECT_EQ(run({"rename", "t:{b}large", "t:{c}"}), "+OK\r\n");
  EXPECT_EQ(cluster_.exec({{"del", "t:{c}"}, {"incr", "c"}, {"incr", "a"}}),
            "*3\r\n:1\r\n:1\r\n:2\r\n");
}

TEST_F(SharedLimits, ASwapCannotOverfillADatabase) {
  run({"#15", "setquota", "one", "100000", "DB", "1"});
  for (int i = 0; i < 4; ++i) run({"set", key(i), std::string(40'000, 'x')});
  EXPECT_THAT(run({"swapdb", "0", "1"}), HasSubstr("the quota 'one'"));
  run({"del", key(0), key(1)});
  EXPECT_EQ(run({"swapdb", "0", "1"}), "+OK\r\n");
}

TEST_F(SharedLimits, AStepThatIsTooLargeIsRefusedByItself) {
  set_ceiling(20'000'000);
  run({"set", "b", std::string(5'000, 'x')});
  for (const char* bitmap : {"b", "c"}) {
    EXPECT_THAT(
        cluster_.exec({{"incr", "a"}, {"setbit", bitmap, "400000000", "1"}, {"append", "b", "x"}}),
        ::testing::MatchesRegex("\\*3\r\n:.\r\n-OOM[^\r]*\r\n:500.\r\n"));
  }
  EXPECT_LT(used(), 100'000);
}

TEST_F(SharedLimits, OneRequestMayTakeMostOfANode) {
  set_ceiling(20'000'000);
  for (const Words& request : {Words{"eval", add_megabytes, "1", "{a}", "17"},
                               {"once", "client", "1", "eval", add_megabytes, "1", "{d}", "17"},
                               {"eval", add_megabytes, "2", "{b}", "{c}", "17"}}) {
    EXPECT_THAT(run(request), StartsWith(":")) << ::testing::PrintToString(request);
    EXPECT_GT(used(), 15'000'000);
    run({"flushall"});
  }
}

TEST_F(SharedLimits, LargeWritesToAllGroupsAtOnceDoNotOverfillTheNode) {
  set_ceiling(20'000'000);
  run({"eval", add_megabytes, "1", "{a}", "12"});
  cluster_.pass(seconds(1));
  EXPECT_EQ(count_accepted(4, [](int i) { return Words{"setrange", key(i), "4000000", "x"}; }), 2);
}

TEST_F(SharedLimits, ManyTransactionsAtOnceDoNotOverfillTheNode) {
  set_ceiling(8'000'000);
  count_accepted(
      60, [](int i) { return Words{"eval", grow_all, "2", key(2 * i), key(2 * i + 1), "250000"}; });
  EXPECT_NEAR(used(), 8'500'000, 2'000'000);
}

TEST_F(SharedLimits, ManyStagedWritesAtOnceKeepToAQuota) {
  set_quota();
  const std::string value(2'000, 'x');
  count_accepted(50, [&](int i) {
    return Words{"mset", key(2 * i), value, key(2 * i + 1), value};
  });
  EXPECT_NEAR(used(), 105'000, 20'000);
}

TEST_F(SharedLimits, AreKeptWhileAGroupIsDown) {
  run({"#8", "maxmemory", "200000"});
  run({"set", "b", std::string(100'000, 'x')});
  cluster_.pass(seconds(1));
  cluster_.down = GroupId(2);
  fill(4);
  EXPECT_NEAR(used(), 204'000, 4'000);
}

TEST_F(SharedLimits, TheGroupWithTheColdestKeysIsToldToEvict) {
  run({"#8", "maxmemory", "200000", "maxmemory-policy", "volatile-ttl"});
  for (const auto& [first, ttl] : {std::pair{2, "100"}, {1, "900"}}) {
    for (int i = 0; i < 150; ++i)
      ASSERT_EQ(run({"setex", key(first + 4 * i), ttl, std::string(900, 'x')}), "+OK\r\n");
  }
  cluster_.pass(seconds(1));
  EXPECT_EQ(state::bytes_to_evict(cluster_.state(GroupId(2)).data()), 0u);
  EXPECT_EQ(static_cast<double>(state::bytes_to_evict(cluster_.state(GroupId(3)).data())),
            used() - 200'000);
}

TEST_F(SharedLimits, SurviveASnapshotAtEveryStep) {
  set_quota();
  const node::Ticket ticket = cluster_.submit({"eval", grow_all, "2", key(0), key(1), "30000"});
  Random random(1);
  while (cluster_.step()) ASSERT_NO_FATAL_FAILURE(cluster_.reload({2}, random));
  EXPECT_EQ(cluster_.await(ticket), ":1\r\n");
}

TEST_F(SharedLimits, AStuckLockKeepsOnlyItsOwnKeysFromExpiring) {
  state::Lock lock{.id = {NodeId(9), 1, 1}, .home = GroupId(3)};
  for (int i = 0; i < 400; ++i) {
    const std::string name = fmt::format("{{b}}{}", i);
    run(i % 2 == 0 ? Words{"set", name, "1", "PX", "500"}
                   : Words{"hsetex", name, "PX", "500", "FIELDS", "1", "f", "1"});
    if (i < 300) lock.keys.push_back(name);
  }
  cluster_.down = lock.home;
  send_operation(cluster_.node(), GroupId(2), lock, [](const Reply&) {});
  cluster_.settle();
  for (int i = 0; i < 40; ++i) cluster_.pass(milliseconds(50));
  EXPECT_EQ(cluster_.state(GroupId(2)).data().keyspace.records(0), 300u);
}

TEST_F(SharedLimits, TheKeysOfARequestAcrossGroupsAreBounded) {
  set_ceiling(16'000'000);
  const auto on_keys = [](Words words, uint64_t count, const std::string& tag = "") {
    for (uint64_t i = 0; i < count; ++i) words.push_back(tag + std::to_string(i));
    return words;
  };
  const uint64_t locked = locked_keys_least, routed = 4 * locked;
  EXPECT_EQ(run(on_keys({"exists"}, routed)), ":0\r\n");
  EXPECT_EQ(run(on_keys({"del"}, routed)), ":0\r\n");
  for (const char* command : {"exists", "del"})
    EXPECT_THAT(run(on_keys({command}, routed + 1)), HasSubstr("allows 32768 keys"));
  EXPECT_EQ(run(on_keys({"del"}, routed + 1, "{a}")), ":0\r\n");
  EXPECT_EQ(run(on_keys({"sunionstore"}, locked)), ":0\r\n");
  EXPECT_THAT(run(on_keys({"sunionstore"}, locked + 1)), HasSubstr("allows 8192 keys"));
  EXPECT_THAT(run(on_keys({"sunion"}, locked + 1)), HasSubstr("allows 8192 keys"));
  for (const std::string call : {"'get', i", "'incr', KEYS[i % 2 + 1]"}) {
    const std::string script = "for i = 1, ARGV[1] do redis.call(" + call + ") end return 1";
    EXPECT_THAT(run({"eval", script, "2", "a", "b", "9000"}), HasSubstr("allows 8192 keys"));
    EXPECT_EQ(run({"exists", "a", "b"}), ":0\r\n");
    EXPECT_EQ(run({"eval", script, "2", "a", "b", "8000"}), ":1\r\n");
  }
}

TEST_F(SharedLimits, ATransactionSendsLessWhenItsNodesAreNearlyFull) {
  set_ceiling(32'000'000);
  const std::string value(3'000'000, 'x');
  EXPECT_EQ(run({"mset", "a", value, "b", value}), "+OK\r\n");
  for (int i = 0; i < 7; ++i) ASSERT_EQ(run({"set", key(i), value}), "+OK\r\n");
  cluster_.pass(seconds(2));
  EXPECT_THAT(run({"mset", "a", value, "b", value}), HasSubstr("4 MiB would be sent"));
}

TEST_F(SharedLimits, TheRepliesOfAllGroupsShareOneLimit) {
  set_ceiling(16'000'000);  // a reply may take 4 MB
  const std::string value(900'000, 'x');
  for (const char* name : {"a", "b", "c", "d"}) run({"set", name, value});
  EXPECT_EQ(run({"mget", "a", "a", "a", "b", "{c}0", "{d}0"}).size() / value.size(), 4u);
  const std::string reply = run({"mget", "a", "a", "a", "b", "b", "b", "c", "c", "c", "d"});
  // The second group has only got what the others had left.
  EXPECT_THAT(reply, StartsWith("-ERR the reply is too large: more than 399"));
}

TEST_F(SharedLimits, APipelineGetsEveryReplyThatItsCommandsGetAlone) {
  const std::string value(700'000, 'x');
  for (const char* name : {"a", "b"}) run({"rpush", name, value, value, value});
  const std::vector<Words> reads = {
      {"lrange", "a", "0", "-1"}, {"llen", "a"}, {"lrange", "b", "0", "-1"}, {"dump", "b"}};
  std::vector<node::Ticket> tickets;
  tickets.reserve(reads.size());
  for (const Words& read : reads) tickets.push_back(cluster_.submit(read));
  std::vector<size_t> sizes;
  sizes.reserve(reads.size());
  for (const node::Ticket ticket : tickets) sizes.push_back(cluster_.await(ticket).size());
  for (size_t i = 0; i < reads.size(); ++i) EXPECT_EQ(sizes[i], run(reads[i]).size()) << i;
  EXPECT_GT(sizes[0], 3 * value.size());
}

TEST_F(SharedLimits, DataGroupsKeepFewScriptsAndRunAll) {
  set_ceiling(16'000'000);
  std::vector<Words> calls;
  for (const std::string number : {"1", "2", "3"}) {
    const std::string source = "return " + number + " --" + std::string(300'000, 'x');
    calls.push_back({"evalsha", run({"script", "load", source}).substr(5, 40), "1", "b"});
  }
  for (int turn = 0; turn < 2; ++turn) {
    EXPECT_EQ(cluster_.exec(calls), "*3\r\n:1\r\n:2\r\n:3\r\n");
    EXPECT_EQ(cluster_.state(GroupId(2)).data().scripts.size(), 1u);
    EXPECT_EQ(run(calls[0]), ":1\r\n");
  }
}

TEST_F(SharedLimits, LargeBlockedCommandsShareTheWorkingMemory) {
  set_ceiling(16'000'000);
  const std::string name(400'000, 'k');
  // In one group, and across groups.
  for (const Words& pop :
       {Words{"blpop", "{b}" + name, "0"}, Words{"blpop", "{a}" + name, "{c}" + name, "0"}}) {
    for (int turn = 0; turn < 2; ++turn) {
      const node::Ticket waiting = cluster_.submit(pop, 7);
      cluster_.pass(milliseconds(100));
      EXPECT_THAT(run(pop), StartsWith("-OOM too many large requests are waiting"));
      run({"rpush", pop[1], "job"});
      EXPECT_THAT(cluster_.await(waiting), HasSubstr("job"));
    }
  }
}

TEST_F(SharedLimits, TheRepliesForBlockedReadersShareTheWorkingMemory) {
  set_ceiling(16'000'000);
  const uint64_t working = state::working_bytes(cluster_.state(GroupId(2)).data());
  const std::string value(working / 10, 'v');
  std::vector<node::Ticket> tickets;
  tickets.reserve(32);
  for (int i = 0; i < 32; ++i) {
    tickets.push_back(cluster_.submit({"xread", "block", "0", "streams", key(i % 4), "$"},
                                      10 + tickets.size(), 2));
  }
  cluster_.settle();
  cluster_.paused = NodeId(2);
  for (int i = 0; i < 4; ++i) EXPECT_THAT(run({"xadd", key(i), "*", "f", value}), StartsWith("$"));
  uint64_t kept = 0;
  for (uint64_t group = 2; group <= 5; ++group) {
    for (const auto& [id, session] : cluster_.state(GroupId(group)).data().sessions.all())
      kept += session.late_bytes;
  }
  EXPECT_LE(kept, working);
  cluster_.paused = {};
  for (const node::Ticket ticket : tickets) EXPECT_TRUE(cluster_.await(ticket).contains(value));
}

TEST_F(SharedLimits, TheGroupsOfASearchShareTheRoomForTheirFindings) {
  set_ceiling(16'000'000);  // each begins with 2 MB
  run({"ft.create", "i", "schema", "n", "numeric"});
  const std::string value(100'000, 'v');
  const auto add = [&](int group) {
    for (int i = 0; i < 30; ++i) run({"hset", key(4 * i + group), "n", "1", "v", value});
  };
  const Words search{"ft.search", "i", "*", "limit", "29", "1"};
  add(0);
  EXPECT_THAT(run(search), HasSubstr(value));
  EXPECT_THAT(cluster_.exec({search, {"set", "a", "1"}}), HasSubstr(value));
  for (const int group : {1, 2, 3}) add(group);
  EXPECT_THAT(run(search).substr(0, 80), StartsWith("-OOM the results need more than the 4000000"));
  EXPECT_THAT(cluster_.exec({search, {"set", "a", "1"}}).substr(0, 80),
              HasSubstr("-OOM the results"));
  EXPECT_THAT(run({"ft.search", "i", "*"}), HasSubstr(value));
}

TEST_F(SharedLimits, ThePrefixesOfFeedsCountOnceForEachGroup) {
  set_ceiling(16'000'000);
  Words create{"feed", "create", ""};
  for (int i = 0; i < 64; ++i)
    create.insert(create.end(), {"prefix", std::to_string(i) + std::string(1'000, 'p')});
  const auto named = [&](int number) { return create[2] = std::to_string(number), run(create); };
  for (int i = 0; i < 11; ++i) ASSERT_THAT(named(i), StartsWith("$"));
  EXPECT_THAT(named(11), StartsWith("-OOM every group keeps the prefixes"));
  EXPECT_THAT(named(0), StartsWith("$"));
  run({"feed", "drop", "0"});
  EXPECT_THAT(named(11), StartsWith("$"));
}

TEST_F(SharedLimits, IdleConsumersOfStreamsShareTheirTransactions) {
  for (const char* name : {"a", "b"}) run({"xgroup", "create", name, "g", "$", "mkstream"});
  for (const char* name : {"a", "b"})
    run({"xadd", name, name[0] == 'a' ? "1-0" : "5-0", "f", "old"});
  run({"xreadgroup", "group", "g", "c", "streams", "a", "b", ">", ">"});
  const uint64_t before = cluster_.node().queues->counters().transactions;
  std::vector<node::Ticket> tickets;
  for (uint64_t client = 1; client <= 8; ++client) {
    tickets.push_back(
        cluster_.submit({"xread", "block", "0", "streams", client % 2 == 0 ? "a" : "b",
                         client % 2 == 0 ? "b" : "a", "$", "$"},
                        client));
    cluster_.submit({"xreadgroup", "group", "g", std::to_string(client), "block", "1000", "streams",
                     "a", "b", ">", ">"},
                    client + 8);
  }
  cluster_.pass(milliseconds(100));
  cluster_.pass(milliseconds(100));
  EXPECT_LE(cluster_.node().queues->counters().transactions - before, 3u);
  cluster_.run({"xadd", "a", "2-0", "f", "new"}, 99);
  for (const node::Ticket ticket : tickets) {
    EXPECT_THAT(cluster_.await(ticket), HasSubstr("new"));
    EXPECT_EQ(cluster_.reply(ticket).find("old"), std::string::npos);
  }
}

}  // namespace
}  // namespace coterie::shard
