// Transactions under contention, dead coordinators, blocking commands and refusals, on a MemoryCluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/script/sha1.h"
#include "coterie/server/shard/groups/call_trace.h"
#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/state/sharding/slot_keys.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::shard {
namespace {

using state::bulk;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// With four groups: "b" is in group 2, "c" in 3, "d" in 4, and "a" and "e" in 5.
class Routed : public ::testing::Test {
 protected:
  const RouterCounters& counters() { return cluster_.node().queues->counters(); }
  void fill(const std::string& list, int elements) {
    MemoryCluster::Words words{"rpush", list};
    for (int i = 0; i < elements; ++i) words.push_back(std::to_string(i) + std::string(100, '.'));
    cluster_.run(words);
  }

  MemoryCluster cluster_{1, 4};
};

TEST_F(Routed, KeysLieWhereTheTestsExpectThem) {
  EXPECT_EQ(cluster_.run({"mset", "a", "1", "b", "2", "c", "3", "d", "4", "e", "5"}), "+OK\r\n");
  for (const auto& [key, group] : {std::pair{"b", 2}, {"c", 3}, {"d", 4}, {"a", 5}, {"e", 5}})
    EXPECT_EQ(cluster_.owner_of(key), GroupId(group)) << key;
  EXPECT_EQ(cluster_.state(GroupId(5)).keys(), 2u);
  EXPECT_EQ(cluster_.state(state::control_group).keys(), 0u);
}

TEST(Contention, NoTransactionIsLostOrSeenInPart) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    MemoryCluster cluster(seed, 4);
    Random random(seed);
    cluster.run({"mset", "a", "0", "b", "0", "c", "0", "d", "0"});
    const auto key = [&] { return std::string(1, static_cast<char>('a' + random.below(4))); };
    std::vector<node::Ticket> sums, others;
    for (uint64_t client = 1; client <= 40; ++client) {
      const uint64_t at = 1 + client % 2;
      others.push_back(
          client % 3 == 0
              ? cluster.submit({"eval", "redis.call('decr', ARGV[1]) redis.call('incr', ARGV[2])",
                                "0", key(), key()},
                               client, at)
              : cluster.submit_encoded(encoded_transaction({{"decr", key()}, {"incr", key()}}),
                                       client, at));
      others.push_back(cluster.submit({"incr", "e"}, client, at));
      sums.push_back(cluster.submit({"eval",
                                     "local sum = 0 for _, n in ipairs(redis.call('mget', 'a', "
                                     "'b', 'c', 'd')) do sum = sum + n end return sum",
                                     "0"},
                                    client, at));
    }
    cluster.settle();  // without the passing of time, so no timeout has helped
    for (const node::Ticket ticket : sums) EXPECT_EQ(cluster.reply(ticket), ":0\r\n");
    for (const node::Ticket ticket : others)
      EXPECT_THAT(cluster.reply(ticket), ::testing::ContainsRegex("^[*:_]"));
    EXPECT_EQ(cluster.run({"get", "e"}), bulk("40"));
    EXPECT_GT(cluster.node().queues->counters().restarts, 0u);
    cluster.expect_clean();
  }
}

TEST(DeadCoordinator, LeavesAllOrNothingAtEveryStep) {
  std::set<std::string> outcomes;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    for (int steps = 0; steps < 12; ++steps) {
      MemoryCluster cluster(seed, 4);
      cluster.run({"mset", "a", "old", "b", "old", "c", "old"});
      // The first takes one commit, and the second two.
      cluster.submit(seed % 2 == 0
                         ? MemoryCluster::Words{"mset", "a", "new", "b", "new", "c", "new"}
                         : MemoryCluster::Words{"msetex", "3", "a", "new", "b", "new", "c", "new"},
                     1, 2);
      for (int i = 0; i < steps; ++i) cluster.step();
      cluster.kill(2);
      outcomes.insert(cluster.run({"get", "a"}) + cluster.run({"get", "b"}) +
                      cluster.run({"get", "c"}));
      cluster.expect_clean();
    }
  }
  const auto thrice = [](const std::string& one) { return one + one + one; };
  EXPECT_EQ(outcomes, (std::set{thrice(bulk("new")), thrice(bulk("old"))}));
}

TEST_F(Routed, LongQueuesStayWhereTheyAre) {
  fill("a", 10'000);
  fill("b", 10'000);
  EXPECT_EQ(cluster_.run({"lmove", "a", "b", "LEFT", "RIGHT"}), bulk("0" + std::string(100, '.')));
  EXPECT_EQ(cluster_.exec({{"sadd", "c", "q"}, {"lpush", "b", "x"}}), "*2\r\n:1\r\n:10002\r\n");
  EXPECT_EQ(counters().fetched_bytes, 0u);
  cluster_.expect_clean();
}

TEST_F(Routed, AScriptThatDrainsALongListEnds) {
  fill("a", 2'000);
  EXPECT_EQ(
      cluster_.run({"eval",
                    "local n = 0 while redis.call('rpoplpush', 'a', 'b') do n = n + 1 end return n",
                    "0"}),
      ":2000\r\n");
  EXPECT_EQ(cluster_.run({"llen", "b"}), ":2000\r\n");
}

TEST_F(Routed, AScriptThatFollowsAChainOfKeysEndsByLockingEverything) {
  for (int i = 0; i < 100; ++i)
    cluster_.run({"set", "k" + std::to_string(i), "k" + std::to_string(i + 1)});
  EXPECT_EQ(cluster_.run(
                {"eval",
                 "local k, n = 'k0', -1 while k do k, n = redis.call('get', k), n + 1 end return n",
                 "0"}),
            ":100\r\n");
  EXPECT_EQ(counters().escalations, 1u);
}

TEST_F(Routed, AScriptWithManyUndeclaredKeysNeedsFewEntries) {
  const uint64_t before = cluster_.entries();
  cluster_.run({"eval", "for i = 1, 5000 do redis.call('incr', 'k' .. i) end", "0"});
  EXPECT_LT(cluster_.entries() - before, 30u);
  EXPECT_EQ(cluster_.run({"dbsize"}), ":5000\r\n");
}

TEST_F(Routed, ManyScriptsInOneTransactionFindTheirKeysTogether) {
  std::vector<MemoryCluster::Words> scripts;
  scripts.reserve(100);
  for (int i = 0; i < 100; ++i) {
    scripts.push_back({"eval",
                       "redis.call('incr', 'a') redis.call('set', ARGV[1], 1) for i = 1, 50 do "
                       "redis.call('incr', 'a') end",
                       "0", "k" + std::to_string(i)});
  }
  EXPECT_THAT(cluster_.exec(scripts), StartsWith("*100\r\n"));
  EXPECT_EQ(counters().escalations, 0u);
}

TEST_F(Routed, APipelineOverAllGroupsNeedsFewEntries) {
  const uint64_t before = cluster_.entries();
  node::Ticket last = 0;
  for (int i = 0; i < 1'000; ++i) last = cluster_.submit({"incr", "k" + std::to_string(i % 500)});
  EXPECT_EQ(cluster_.await(last), ":2\r\n");
  EXPECT_LT(cluster_.entries() - before, 60u);
}

TEST_F(Routed, ScanFindsEveryKeyOnce) {
  for (int i = 0; i < 300; ++i) cluster_.submit({"set", "k" + std::to_string(i), ""});
  cluster_.hand_over({{100, 100}}, GroupId(4));
  std::multiset<std::string> found;
  std::string cursor = "0";
  do {
    const Reply reply = Payload::copy_of(cluster_.run({"scan", cursor}));
    const std::vector<std::string_view> words = bulk_strings(reply);
    cursor = words[0];
    for (size_t i = 1; i < words.size(); ++i) found.emplace(words[i]);
  } while (cursor != "0");
  EXPECT_EQ(found.size(), 300u);
  EXPECT_EQ(std::set(found.begin(), found.end()).size(), 300u);
  EXPECT_THAT(cluster_.run({"keys", "k1*"}), StartsWith("*111\r\n"));
  EXPECT_THAT(cluster_.run({"randomkey"}), HasSubstr("\r\nk"));
}

TEST_F(Routed, OneScanCoversAllGroupsIfCountCoversTheirKeys) {
  cluster_.hand_over({{100, 100}}, GroupId(4));
  for (int i = 0; i < 300; ++i) cluster_.submit({"set", "k" + std::to_string(i), ""});
  const std::string whole = cluster_.run({"scan", "0", "MATCH", "k1*", "COUNT", "400"});
  EXPECT_THAT(whole, StartsWith("*2\r\n" + bulk("0") + "*111\r\n"));
  EXPECT_EQ(
      cluster_.run({"eval", "return redis.call('scan', 0, 'MATCH', 'k1*', 'COUNT', 400)", "0"}),
      whole);
  EXPECT_LT(bulk_strings(Payload::copy_of(cluster_.run({"scan", "0", "COUNT", "90"}))).size(),
            180u);
  EXPECT_THAT(cluster_.run({"eval", "return redis.call('info', 'keyspace')", "0"}),
              HasSubstr("not allowed from script"));
}

TEST_F(Routed, BlockingPopsWaitInSeveralGroupsAndEachElementWakesOne) {
  std::vector<node::Ticket> tickets;
  for (uint64_t client = 1; client <= 3; ++client) {
    tickets.push_back(cluster_.submit({"brpop", "a", "b", "0"}, client));
    cluster_.settle();
  }
  EXPECT_EQ(cluster_.node().queues->waiting(), 3u);
  cluster_.submit_encoded(encoded_transaction({{"lpush", "a", "x"}, {"lpush", "b", "y"}}), 9, 2);
  cluster_.settle();
  EXPECT_EQ(cluster_.reply(tickets[0]), "*2\r\n" + bulk("a") + bulk("x"));
  EXPECT_EQ(cluster_.reply(tickets[1]), "*2\r\n" + bulk("b") + bulk("y"));
  EXPECT_EQ(cluster_.reply(tickets[2]), "");
  EXPECT_TRUE(cluster_.node().queues->cancel(tickets[2]));
  EXPECT_EQ(cluster_.run({"lpush", "a", "z"}), ":1\r\n");
  EXPECT_EQ(cluster_.run({"llen", "a"}), ":1\r\n");
  EXPECT_TRUE(cluster_.node().queues->idle());
}

TEST_F(Routed, ABlockingCommandTimesOutAndCanBeUnblocked) {
  EXPECT_EQ(cluster_.run({"blmove", "a", "b", "LEFT", "LEFT", "0.5"}), "*-1\r\n");
  const node::Ticket ticket = cluster_.submit({"bzpopmin", "a", "b", "0"});
  cluster_.settle();
  EXPECT_TRUE(cluster_.node().queues->unblock(ticket));
  EXPECT_THAT(cluster_.await(ticket), StartsWith("-UNBLOCKED"));
}

TEST_F(Routed, AReaderOfStreamsKeepsItsPlace) {
  cluster_.run({"xadd", "a", "1-1", "f", "old"});
  const node::Ticket ticket =
      cluster_.submit({"xread", "BLOCK", "0", "STREAMS", "a", "b", "$", "$"}, 2);
  cluster_.settle();
  cluster_.run({"xadd", "a", "2-1", "f", "new"});
  EXPECT_THAT(cluster_.reply(ticket),
              ::testing::AllOf(HasSubstr("new"), ::testing::Not(HasSubstr("old"))));
}

TEST_F(Routed, AWaiterFollowsItsSlot) {
  const node::Ticket ticket = cluster_.submit({"blpop", "a", "0"}, 2);
  cluster_.settle();
  cluster_.hand_over({{state::key_slot("a"), state::key_slot("a")}}, GroupId(2));
  cluster_.run({"lpush", "a", "x"});
  EXPECT_EQ(cluster_.await(ticket), "*2\r\n" + bulk("a") + bulk("x"));
}

TEST_F(Routed, WatchSpansGroups) {
  cluster_.run({"set", "a", "1"});
  const auto watch = [&] {
    const state::ReplyValue seen = state::ReplyValue::parse(cluster_.run({"#4", "a", "b"}));
    return std::vector<state::Guard>{
        {0, "a", static_cast<uint64_t>(std::stoll(seen.elements[0].text))},
        {0, "b", static_cast<uint64_t>(std::stoll(seen.elements[1].text))}};
  };
  EXPECT_EQ(cluster_.exec({{"incr", "c"}}, watch()), "*1\r\n:1\r\n");
  const std::vector<state::Guard> guards = watch();
  cluster_.run({"set", "b", "came"});
  cluster_.run({"del", "b"});
  EXPECT_EQ(cluster_.exec({{"incr", "c"}}, guards), "*-1\r\n");
}

TEST_F(Routed, OnceAndFenceHoldInEveryGroup) {
  EXPECT_EQ(cluster_.run({"once", "client", "1", "mset", "a", "1", "b", "1"}), "+OK\r\n");
  cluster_.run({"del", "b"});
  EXPECT_EQ(cluster_.run({"once", "client", "1", "mset", "a", "1", "b", "1"}), "+OK\r\n");
  EXPECT_EQ(cluster_.run({"exists", "b"}), ":0\r\n");
  EXPECT_EQ(cluster_.run({"fence", "resource", "7", "set", "a", "x"}), "+OK\r\n");
  EXPECT_THAT(cluster_.run({"fence", "resource", "6", "set", "b", "x"}), StartsWith("-STALETOKEN"));
}

TEST_F(Routed, ScriptsAndFunctionsAreKnownInEveryGroup) {
  const std::string source = "return redis.call('incr', KEYS[1])";
  EXPECT_EQ(cluster_.run({"eval", source, "1", "a"}), ":1\r\n");
  const std::string digest(cluster_.state(state::control_group).data().scripts.size() == 1
                               ? script::Sha1(source).text()
                               : "");
  EXPECT_EQ(cluster_.run({"evalsha", digest, "1", "b"}), ":1\r\n");
  cluster_.run({"script", "flush"});
  EXPECT_THAT(cluster_.run({"evalsha", digest, "1", "b"}), StartsWith("-NOSCRIPT"));
  cluster_.run({"function", "load",
                "#!lua name=l\nredis.register_function('f', function(k) return redis.call('incr', "
                "k[1]) end)"});
  EXPECT_EQ(cluster_.state(GroupId(3)).data().libraries.size(), 1u);
  EXPECT_EQ(cluster_.run({"fcall", "f", "1", "b"}), ":2\r\n");
}

TEST_F(Routed, AScriptPublishesThroughTheControlGroup) {
  cluster_.run(
      {"eval", "redis.call('set', KEYS[1], 1) redis.call('publish', 'news', 'hello')", "1", "a"});
  EXPECT_EQ(cluster_.published, std::vector<std::string>{"news hello"});
}

TEST_F(Routed, AGroupWithoutAMajorityStopsOnlyItsOwnKeys) {
  cluster_.down = GroupId(2);
  const node::Ticket both = cluster_.submit({"mset", "a", "1", "b", "1"}, 2);
  for (int i = 0; i < 10; ++i) cluster_.pass(milliseconds(200));
  const node::Ticket one = cluster_.submit({"set", "a", "2"});
  cluster_.settle();
  EXPECT_EQ(cluster_.reply(one), "+OK\r\n");
  EXPECT_EQ(cluster_.await(both), "-CLUSTERDOWN not executed: group 2 has no majority\r\n");
}

TEST_F(Routed, AFullClusterRefusesTheWholeTransaction) {
  cluster_.run({"#8", "maxmemory", "100000"});
  cluster_.run({"set", "a", std::string(150'000, 'x')});
  EXPECT_THAT(cluster_.run({"mset", "b", "1", "e", "1"}), StartsWith("-OOM"));
  EXPECT_EQ(cluster_.run({"exists", "b"}), ":0\r\n");
  EXPECT_EQ(cluster_.run({"del", "a", "b"}), ":1\r\n");
}

TEST_F(Routed, LocksAndWaitingRequestsSurviveASnapshot) {
  cluster_.submit({"blpop", "c", "d", "0"}, 7);
  cluster_.settle();
  for (uint64_t client = 1; client <= 6; ++client) {
    cluster_.submit({"mset", "a", "1", "b", "1"}, client, 1 + client % 2);
    cluster_.submit({"incr", "a"}, client + 10);
  }
  Random random(1);
  while (cluster_.step()) ASSERT_NO_FATAL_FAILURE(cluster_.reload({1, 2, 3, 4, 5}, random));
  EXPECT_EQ(cluster_.node().queues->waiting(), 1u);
  EXPECT_TRUE(cluster_.node().queues->idle());
  cluster_.expect_clean();
}

TEST_F(Routed, WritesAreExecutedAlthoughTheirClientHasLeft) {
  std::vector<node::Ticket> tickets;
  tickets.reserve(1'000);
  for (int i = 0; i < 1'000; ++i)
    tickets.push_back(cluster_.submit({"set", "k" + std::to_string(i), ""}, 2));
  cluster_.step();
  for (const node::Ticket ticket : tickets) EXPECT_TRUE(cluster_.node().queues->cancel(ticket));
  cluster_.settle();
  EXPECT_EQ(cluster_.reply(tickets.back()), "");
  EXPECT_EQ(cluster_.run({"dbsize"}), ":1000\r\n");
  EXPECT_EQ(cluster_.node().queues->pending_bytes(), 0u);
}

TEST_F(Routed, AWriteThatItsClientHasGivenUpIsNotSentMuchLater) {
  cluster_.down = GroupId(2);
  const node::Ticket stuck = cluster_.submit({"set", "b", "1"}, 2);
  const node::Ticket behind = cluster_.submit({"set", "a", "old"}, 2);
  cluster_.settle();
  cluster_.pass(seconds(2));
  for (const node::Ticket ticket : {stuck, behind}) cluster_.node().queues->cancel(ticket);
  EXPECT_EQ(cluster_.run({"set", "a", "new"}), "+OK\r\n");
  cluster_.down = {};
  cluster_.settle();
  EXPECT_EQ(cluster_.run({"get", "a"}), bulk("new"));
}

TEST_F(Routed, AScriptThatNamesAKeyAfterTheTimeDoesNotLockEverything) {
  const node::Ticket ticket = cluster_.submit(
      {"eval", "return redis.call('incr', table.concat(redis.call('time'), '.'))", "2", "a", "b"});
  EXPECT_EQ(cluster_.await_while_time_passes(ticket), ":1\r\n");
  EXPECT_EQ(counters().escalations, 0u);
  cluster_.expect_clean();
}

TEST_F(Routed, CountingTheKeysOfASlotWaitsForItsLock) {
  cluster_.run({"set", "a", "1"});
  ConnectionQueues& router = *cluster_.node().queues;
  auto attempt = std::make_unique<Attempt>(router.coordinator(), GroupId(5), seconds(1));
  std::map<GroupId, state::Lock> locks;
  locks[GroupId(5)].all = true;
  attempt->lock(locks, Waiting::never, [](const Attempt::LockResult&) {});
  cluster_.settle();
  constexpr node::Ticket ticket = 1'000;
  const std::string_view args[] = {"a"};
  router.submit({ticket, node::GroupRequest::Way::read,
                 state::command_by_number(state::number::keys_in_slot), 0, args},
                {1});
  cluster_.settle();
  EXPECT_EQ(cluster_.reply(ticket), "");
  attempt.reset();
  EXPECT_EQ(cluster_.await(ticket), ":1\r\n");
}

TEST_F(Routed, AGroupWithFullDisksFailsATransactionWithThatReason) {
  cluster_.full = GroupId(2);
  const node::Ticket both = cluster_.submit({"mset", "a", "1", "b", "1"});
  const node::Ticket other = cluster_.submit({"incr", "a"});
  for (int steps = 0; cluster_.step(); ++steps) ASSERT_LT(steps, 1'000);
  EXPECT_THAT(cluster_.reply(both), StartsWith("-DISKFULL"));
  EXPECT_EQ(cluster_.reply(other), ":1\r\n");
  cluster_.full = {};
  cluster_.expect_clean();
}

TEST_F(Routed, NoCommandOvertakesOneThatWaitsForItsGroup) {
  cluster_.down = GroupId(2);
  cluster_.submit({"set", "b", "job"}, 2);
  const node::Ticket push = cluster_.submit({"lpush", "a", "b"}, 2);
  cluster_.settle();
  EXPECT_EQ(cluster_.run({"llen", "a"}), ":0\r\n");
  cluster_.down = {};
  EXPECT_EQ(cluster_.await(push), ":1\r\n");
}

TEST_F(Routed, AGroupThatHasMissedAFunctionGetsItWithTheNextRequest) {
  cluster_.down = GroupId(2);
  EXPECT_EQ(cluster_.run({"function", "load",
                          "#!lua name=l\nredis.register_function('f', function() return 7 end)"}),
            bulk("l"));
  cluster_.down = {};
  EXPECT_EQ(cluster_.run({"fcall", "f", "1", "b"}), ":7\r\n");
}

TEST_F(Routed, APopWhoseReplyIsTooLargeTakesNothing) {
  fill("a", 5'000);
  for (const GroupId group : {state::control_group, GroupId(5)})
    cluster_.set_ceiling(group, 1'000'000);
  EXPECT_THAT(cluster_.run({"lmpop", "2", "b", "a", "LEFT", "COUNT", "5000"}).substr(0, 200),
              StartsWith("-"));
  EXPECT_THAT(cluster_.exec({{"incr", "c"}, {"lpop", "a", "5000"}}).substr(0, 200),
              StartsWith("*2\r\n:1\r\n-"));
  EXPECT_EQ(cluster_.run({"llen", "a"}), ":5000\r\n");
}

TEST_F(Routed, WatchIsInDoubtIfTheFormerOwnerHasToldNothing) {
  const state::ReplyValue seen = state::ReplyValue::parse(cluster_.run({"#4", "a"}));
  const state::Guard guard{0, "a", static_cast<uint64_t>(std::stoll(seen.elements[0].text))};
  cluster_.run({"set", "a", "came"});
  cluster_.run({"del", "a"});
  cluster_.hand_over({{state::key_slot("a"), state::key_slot("a")}}, GroupId(2));
  EXPECT_THAT(cluster_.exec({{"incr", "a"}}, {guard}), StartsWith("-EXECABORT"));
}

TEST(BlockingPop, GetsAnElementThatIsPushedAtAnyStep) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    MemoryCluster cluster(seed, 4);
    const node::Ticket pop = cluster.submit({"blpop", "a", "b", "0"});
    for (uint64_t i = 0; i < seed % 8; ++i) cluster.step();
    const std::string key = seed <= 20 ? "a" : "b";  // the home releases its lock first
    cluster.submit({"lpush", key, "x"}, 1, 2);
    cluster.settle();
    EXPECT_EQ(cluster.reply(pop), "*2\r\n" + bulk(key) + bulk("x")) << "seed " << seed;
  }
}

// Node 2 pauses in the middle of a command, for so long that resolvers step in, and then goes on.
TEST(PausedCoordinator, NeitherReadsNorWritesHalfOfATransaction) {
  const auto twice = [](const std::string& one) { return "*2\r\n" + bulk(one) + bulk(one); };
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    MemoryCluster cluster(seed, 4);
    cluster.run({"mset", "a", "0", "b", "0"});
    const bool reads = seed % 2 == 0;
    const std::string source = "return redis.call('mget', 'a', 'b')";  // it takes locks
    cluster.run({"script", "load", source});
    const std::string raising = "return {redis.call('incr', 'a'), redis.call('incr', 'b')}";
    cluster.run({"script", "load", raising});
    const std::string raise = state::encoded({"eval", raising, "2", "a", "b"});
    const node::Ticket ticket = cluster.submit_encoded(
        reads ? state::encoded({"eval", source, "2", "a", "b"}) : raise, 1, 2);
    for (uint64_t i = 0; i < seed % 5; ++i) cluster.step();
    cluster.paused = NodeId(2);
    cluster.await(cluster.submit_encoded(raise));
    cluster.paused = {};
    EXPECT_THAT(
        cluster.await(ticket),
        ::testing::AnyOf(twice("0"), twice("1"), "*2\r\n:1\r\n:1\r\n", "*2\r\n:2\r\n:2\r\n"));
    EXPECT_EQ(cluster.run({"mget", "a", "b"}), twice(reads ? "1" : "2"));
    cluster.expect_clean();
  }
}

// What commandstats, the slow log, MONITOR and tracking are told at the client's node.
class ToldClients final : public node::ClientSink, public state::Observer {
 public:
  void on_reply(node::Ticket, Reply) override {}
  void on_published(const Payload&, const Payload&) override {}
  state::Observer* observer() override { return this; }
  state::Activity* key_activity() override { return &activity; }

  void begin(state::ObservedCall&) override {}
  void end(state::ObservedCall& call, std::string_view reply) override {
    std::string line = fmt::format("{} {}", origin().number, call.command.name);
    for (const std::string_view word : call.args) line.append(" ").append(word);
    calls.push_back(reply.starts_with('-') ? line + " failed" : line);
  }
  void suspend(state::ObservedCall&) override {}
  void resume(state::ObservedCall&) override {}
  void refused(const state::CommandDefinition&, std::string_view) override {}
  void logged(std::string_view) override {}
  void failed_late(const state::CommandDefinition&) override {}
  Duration wants_words_from() const override { return words_from; }

  state::Activity activity;
  Duration words_from = {};        // as while MONITOR runs
  std::vector<std::string> calls;  // each with its ticket, in the order in which they ended
};

// Tickets count from 1.
class TracedRouting : public ::testing::Test {
 protected:
  ToldClients clients_;
  MemoryCluster cluster_{1, 4, 2, &clients_};
};

TEST_F(TracedRouting, AScriptCountsOnceHoweverOftenItIsRehearsed) {
  const std::string source = "redis.call('incr', 'a') return redis.call('incr', 'c')";
  EXPECT_EQ(cluster_.run({"eval", source, "0"}), ":1\r\n");
  EXPECT_THAT(clients_.calls, ElementsAre("1 incr a", "1 incr c", "1 eval " + source + " 0"));
}

TEST_F(TracedRouting, CommandsThatShareATransactionKeepTheirTicketsAndAreNotSplit) {
  cluster_.submit({"mset", "a", "x", "b", "2"});
  cluster_.submit({"incr", "a"});
  cluster_.await(cluster_.submit({"mget", "a", "b", "c"}));
  EXPECT_EQ(cluster_.node().queues->counters().transactions, 1u);
  EXPECT_THAT(clients_.calls, ElementsAre("1 mset a x b 2", "2 incr a failed", "3 mget a b c"));
  EXPECT_EQ(clients_.activity.counters.hits, 2u);
  EXPECT_EQ(clients_.activity.counters.misses, 1u);
}

TEST_F(TracedRouting, ACommandThatIsTooQuickForTheSlowLogIsCountedWithoutItsArguments) {
  clients_.words_from = milliseconds(10);
  cluster_.run({"mset", "a", "1", "b", "2"});
  EXPECT_THAT(clients_.calls, ElementsAre("1 mset"));
}

TEST_F(TracedRouting, ABlockingCommandCountsOnceAlthoughItIsTriedAgain) {
  const node::Ticket ticket = cluster_.submit({"blpop", "a", "b", "0"});
  cluster_.settle();
  cluster_.submit({"lpush", "b", "x"}, 1, 2);
  EXPECT_EQ(cluster_.await(ticket), "*2\r\n" + bulk("b") + bulk("x"));
  EXPECT_THAT(clients_.calls, ElementsAre("1 blpop a b 0"));
}

TEST_F(TracedRouting, ATransactionTracksWhatItReadsAlsoIfTheValueStaysWithItsOwner) {
  cluster_.run({"set", "a", std::string(10'000, 'x')});
  clients_.activity.lists_accesses = true;
  const node::Ticket ticket = cluster_.submit_encoded(
      encoded_transaction({{"strlen", "a"}, {"get", "b"}, {"rename", "c", "d"}}));
  cluster_.await(ticket);
  std::set<std::string> keys;
  for (const state::KeyAccess& access : clients_.activity.accesses) {
    EXPECT_EQ(access.kind, state::KeyAccess::Kind::read);
    EXPECT_EQ(access.origin.number, ticket);
    keys.insert(access.key);
  }
  EXPECT_THAT(keys, ElementsAre("a", "b"));
}

// The leader of a group sends these to the nodes of the clients.
class TracedGroup : public ::testing::Test {
 protected:
  TracedGroup() {
    activity_.lists_accesses = true;
    tracer_.trace_log(true);
    cluster_.log(GroupId(5)).state.report_to(&activity_);
    cluster_.log(GroupId(5)).state.observe_by(&tracer_);
  }

  state::Activity activity_;
  CallTracer tracer_{[] { return Instant{0}; }, activity_};
  MemoryCluster cluster_{1, 4};
};

TEST_F(TracedGroup, EachCommandOfARoutedRequestIsTracedUnderItsPosition) {
  cluster_.submit({"set", "a", "1"});
  cluster_.await(cluster_.submit({"incr", "e"}));
  std::vector<std::string> calls;
  for (const CallTrace& trace : tracer_.take()) {
    for (const TracedCall& call : trace.calls) {
      calls.push_back(fmt::format("{} {}", trace.number >> state::routed_position_shift,
                                  state::command_by_number(call.command)->name));
    }
  }
  EXPECT_THAT(calls, ElementsAre("0 set", "1 incr"));
}

TEST_F(TracedGroup, AStagedWriteIsTracedAndInvalidatesItsKeyOnce) {
  cluster_.run({"mset", "a", "1", "b", "2"});
  ASSERT_EQ(activity_.accesses.size(), 1u);
  EXPECT_EQ(activity_.accesses[0].key, "a");
  EXPECT_EQ(tracer_.take().size(), 1u);
}

TEST_F(TracedGroup, TheStepsOfATransactionInvalidateTheirKeysAndAreNotCountedAgain) {
  cluster_.run({"msetnx", "a", "1", "b", "2"});
  cluster_.run({"rename", "b", "e"});
  std::set<std::string> changed;
  for (const state::KeyAccess& access : activity_.accesses) {
    if (access.kind == state::KeyAccess::Kind::changed) changed.insert(access.key);
  }
  EXPECT_THAT(changed, ElementsAre("a", "e"));
  EXPECT_TRUE(tracer_.empty());
}

}  // namespace
}  // namespace coterie::shard
