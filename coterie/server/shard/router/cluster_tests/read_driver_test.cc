// Reads across groups, and what a connection queue does about lost groups and departed clients, on a MemoryCluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/read_part.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::shard {
namespace {

using state::bulk;
using ::testing::HasSubstr;
using ::testing::StartsWith;

std::string pair_of(const std::string& one, const std::string& other) {
  return "*2\r\n" + bulk(one) + bulk(other);
}

// "b" is in group 2, "c" in 3, "d" in 4, and "a" and "e" in 5. Node 2 reads.
class UnlockedReads : public ::testing::Test {
 protected:
  using Words = MemoryCluster::Words;

  UnlockedReads() {
    for (const char* key : {"a", "b"}) cluster_.run({"set", key, "0"});
    cluster_.expect_clean();
  }
  const RouterCounters& counters() { return cluster_.node(2).queues->counters(); }
  node::Ticket ask(const Words& words, uint64_t connection = 1) {
    return cluster_.submit(words, connection, 2);
  }
  std::string read(const Words& words) { return cluster_.await(ask(words)); }
  // While the reader stands still.
  void write_meanwhile(const Words& words) {
    cluster_.paused = NodeId(2);
    cluster_.submit(words);
    cluster_.settle();
    cluster_.paused = {};
  }
  std::unique_ptr<Attempt> lock(const std::string& key, bool shared = false) {
    const GroupId group = cluster_.owner_of(key);
    auto attempt =
        std::make_unique<Attempt>(cluster_.node().queues->coordinator(), group, seconds(1));
    std::map<GroupId, state::Lock> locks;
    locks[group].keys = {key};
    locks[group].shared = shared;
    attempt->lock(locks, Waiting::in_order, [](const Attempt::LockResult&) {});
    cluster_.settle();
    return attempt;
  }
  state::PartAnswer part_of(const std::string& key, const state::ReadMark& since = {}) {
    const Payload part =
        state::encode(state::ReadPart{.commands = Payload::copy_of(state::encoded({"type", key})),
                                      .reply_bytes_max = 100,
                                      .since = since});
    return state::decode_part_answer(
               state::answer_read_part(cluster_.state(cluster_.owner_of(key)).data(), part.view(),
                                       0))
        .value();
  }
  bool is_changed_by(const std::string& key, const std::vector<Words>& commands) {
    const state::ReadMark mark = part_of(key).mark;
    for (const Words& words : commands) EXPECT_FALSE(cluster_.run(words).starts_with('-'));
    cluster_.pass(milliseconds(50));
    return !part_of(key, mark).unchanged;
  }

  state::Activity activity_;
  MemoryCluster cluster_{1, 4};
  uint64_t connections_ = 100;
};

TEST_F(UnlockedReads, WriteNothing) {
  Words large{"sadd", "d"};
  for (int i = 0; i < 5'000; ++i) large.push_back("member" + std::to_string(i));
  cluster_.run(large);
  cluster_.run({"sadd", "c", "member7", "other"});
  cluster_.run({"xadd", "e", "1-1", "f", "entry"});
  const std::string source = "return {redis.call('get', 'a'), redis.call('scard', 'd')}";
  const std::string digest = cluster_.run({"script", "load", source}).substr(5, 40);
  cluster_.expect_clean();
  const uint64_t before = cluster_.entries();
  EXPECT_EQ(read({"mget", "a", "b"}), pair_of("0", "0"));
  EXPECT_EQ(read({"exists", "a", "b", "a", "none"}), ":3\r\n");
  EXPECT_EQ(read({"touch", "a", "b"}), ":2\r\n");
  EXPECT_THAT(read({"#4", "a", "b"}), StartsWith("*2\r\n:"));
  EXPECT_THAT(read({"xread", "STREAMS", "{b}none", "e", "0", "0"}), HasSubstr("entry"));
  EXPECT_EQ(read({"sintercard", "2", "c", "d"}), ":1\r\n");
  EXPECT_EQ(read({"evalsha_ro", digest, "2", "a", "b"}), "*2\r\n" + bulk("0") + ":5000\r\n");
  EXPECT_EQ(cluster_.exec({{"strlen", "a"}, {"dbsize"}}), "*2\r\n:1\r\n:5\r\n");
  EXPECT_EQ(read({"dbsize"}), ":5\r\n");
  EXPECT_EQ(read({"keys", "[ab]"}), pair_of("b", "a"));
  EXPECT_THAT(read({"randomkey"}), StartsWith("$1\r\n"));
  EXPECT_EQ(cluster_.entries(), before);
  EXPECT_LT(counters().fetched_bytes, 1'000u);
}

TEST_F(UnlockedReads, APipelineTakesOneRoundWhileOtherKeysChange) {
  read({"mget", "a", "b"});
  for (const char* key : {"{a}other", "{b}other"}) cluster_.run({"incr", key});
  const uint64_t before = counters().read_fanouts;
  for (int i = 0; i < 15; ++i) ask({"get", i % 2 == 0 ? "a" : "b"});
  EXPECT_EQ(read({"strlen", "b"}), ":1\r\n");
  EXPECT_EQ(counters().read_fanouts, before + 1);
}

TEST_F(UnlockedReads, AGroupNoticesEveryKindOfChange) {
  EXPECT_FALSE(is_changed_by("a", {{"set", "e", "1"}, {"del", "e"}}));
  EXPECT_FALSE(is_changed_by("e", {{"incr", "a"}}));
  EXPECT_TRUE(is_changed_by("e", {{"set", "e", "1"}, {"del", "e"}}));
  EXPECT_TRUE(is_changed_by("a", {{"swapdb", "0", "1"}, {"swapdb", "0", "1"}}));
  EXPECT_TRUE(is_changed_by("a", {{"del", "a"}}));
  EXPECT_TRUE(is_changed_by("b", {{"flushall"}}));
  cluster_.run({"set", "a", "1", "PX", "10"});
  EXPECT_TRUE(is_changed_by("a", {}));
  cluster_.run({"hset", "c", "f", "1", "g", "1"});
  cluster_.run({"hpexpire", "c", "10", "FIELDS", "1", "f"});
  EXPECT_TRUE(is_changed_by("c", {}));
  cluster_.run({"xadd", "d", "1-1", "f", "1"});
  cluster_.run({"xgroup", "create", "d", "g", "0"});
  EXPECT_TRUE(is_changed_by("d", {{"xreadgroup", "GROUP", "g", "c", "STREAMS", "d", ">"}}));
}

TEST_F(UnlockedReads, OneHotKeyNeedsNoLocks) {
  const node::Ticket ticket = ask({"mget", "a", "b"});
  for (int i = 0; i < 20; ++i, cluster_.step()) write_meanwhile({"incr", "a"});
  EXPECT_THAT(cluster_.reply(ticket), StartsWith("*2\r\n"));
  EXPECT_EQ(counters().locking_reads, 0u);
}

TEST_F(UnlockedReads, FinishWithOneMomentWhileAllTheirKeysKeepChanging) {
  const node::Ticket ticket = ask({"mget", "a", "b"});
  for (int i = 0; i < 60 && cluster_.reply(ticket).empty(); ++i, cluster_.step()) {
    cluster_.submit({"set", "a", std::to_string(i)});
    write_meanwhile({"set", "b", std::to_string(i)});
  }
  ASSERT_THAT(cluster_.reply(ticket), StartsWith("*2\r\n"));
  const state::ReplyValue values = state::ReplyValue::parse(cluster_.reply(ticket));
  EXPECT_THAT(std::stoi(values.elements[0].text) - std::stoi(values.elements[1].text),
              ::testing::AnyOf(0, 1));
  EXPECT_EQ(counters().locking_reads, 1u);
  cluster_.expect_clean();
}

TEST_F(UnlockedReads, AStaleOneSeesNoPartOfATransaction) {
  constexpr node::Ticket ticket = 1'000;
  const std::string_view keys[] = {"a", "b"};
  cluster_.node(2).queues->submit(
      {ticket, node::GroupRequest::Way::stale_read, state::find_command("mget"), 0, keys}, {1});
  cluster_.step();
  write_meanwhile({"mset", "a", "1", "b", "1"});
  EXPECT_EQ(cluster_.await(ticket), pair_of("1", "1"));
}

TEST_F(UnlockedReads, SharedLocksStopOnlyWriters) {
  auto first = lock("a", true), second = lock("a", true);
  EXPECT_TRUE(first->holds_locks_in(GroupId(5)) && second->holds_locks_in(GroupId(5)));
  const node::Ticket write = cluster_.submit({"incr", "a"});
  EXPECT_EQ(read({"mget", "a", "b"}), pair_of("0", "0"));
  first.reset();
  EXPECT_EQ(read({"get", "a"}), bulk("0"));
  EXPECT_EQ(cluster_.reply(write), "");
  second.reset();
  EXPECT_EQ(cluster_.await(write), ":1\r\n");
}

TEST_F(UnlockedReads, WaitForALockWithoutAnEntry) {
  auto writer = lock("a");
  const uint64_t before = cluster_.entries();
  const node::Ticket both = ask({"mget", "a", "b"}), one = ask({"get", "a"}, 2);
  for (int i = 0; i < 5; ++i) cluster_.pass(milliseconds(10));
  EXPECT_EQ(cluster_.reply(both) + cluster_.reply(one), "");
  EXPECT_EQ(cluster_.entries(), before);
  EXPECT_THAT(cluster_.await(both), HasSubstr("stayed locked"));
  writer.reset();
  EXPECT_EQ(read({"mget", "a", "b"}), pair_of("0", "0"));
}

// The step for "a" has a lower revision than its group has reached by then.
TEST_F(UnlockedReads, DoNotTrustAMarkFromWhileTheirKeyWasLocked) {
  auto writer = lock("a");
  for (int i = 0; i < 3; ++i) cluster_.run({"incr", "e"});
  read({"mget", "e", "b"});
  cluster_.down = GroupId(5);
  const node::Ticket ticket = ask({"mget", "a", "b"});
  cluster_.settle();
  cluster_.paused = NodeId(2);
  cluster_.down = {};
  cluster_.run({"set", "b", "1"});
  std::map<GroupId, std::vector<state::Step>> steps;
  steps[GroupId(5)].emplace_back(state::CommandStep{
      Payload::copy_of(state::encoded({"set", "a", "1"})), writer->time_ms(), writer->revision()});
  writer->commit(steps, [](Attempt::Fate, const Reply&) {});
  cluster_.settle();
  cluster_.paused = {};
  EXPECT_EQ(cluster_.await(ticket), pair_of("1", "1"));
}

TEST_F(UnlockedReads, KeysWithOneDeadlineExpireTogether) {
  const int64_t deadline_ms = MemoryCluster::start_ms + 9'000;
  for (const char* key : {"a", "b"}) cluster_.run({"pexpireat", key, std::to_string(deadline_ms)});
  cluster_.log(GroupId(2)).now_ms = deadline_ms;
  cluster_.pass(milliseconds(1));
  EXPECT_EQ(read({"exists", "a", "b"}), ":0\r\n");
}

TEST_F(UnlockedReads, ASearchSeesAllGroupsAtOneTime) {
  cluster_.run({"del", "a", "b"});
  cluster_.run({"ft.create", "index", "schema", "n", "numeric"});
  for (const bool only_field : {false, true}) {
    const int64_t deadline_ms = MemoryCluster::start_ms + (only_field ? 18'000 : 9'000);
    for (const char* key : {"a", "b"}) {
      cluster_.run({"hset", key, "n", "1", "other", "1"});
      if (only_field) {
        cluster_.run({"hpexpireat", key, std::to_string(deadline_ms), "fields", "1", "n"});
      } else {
        cluster_.run({"pexpireat", key, std::to_string(deadline_ms)});
      }
    }
    const auto count = [&] { return read({"ft.search", "index", "@n:[1 1]", "limit", "0", "0"}); };
    const std::string both = count();
    cluster_.log(GroupId(2)).now_ms = deadline_ms;
    cluster_.pass(milliseconds(1));
    const std::string at_deadline = count();
    cluster_.run({"del", "a", "b"});
    EXPECT_NE(at_deadline, both);
    EXPECT_EQ(at_deadline, count());
  }
}

TEST_F(UnlockedReads, AScriptFollowsAChainOfKeysAndSeesOneMoment) {
  for (int i = 0; i < 100; ++i)
    cluster_.run({"set", "k" + std::to_string(i), "k" + std::to_string(i + 1)});
  const std::string source =
      "local first, k, last = redis.call('get', 'a'), 'k0' while k do "
      "last, k = k, redis.call('get', k) end "
      "return {first, redis.call('get', last .. 'end')}";
  const node::Ticket ticket = ask({"eval_ro", source, "2", "a", "b"});
  while (counters().read_fanouts < 50 && cluster_.step()) continue;
  write_meanwhile({"mset", "a", "1", "k100end", "1"});
  EXPECT_EQ(cluster_.await(ticket), pair_of("1", "1"));
  EXPECT_EQ(counters().transactions + counters().locking_reads, 0u);
  EXPECT_LT(counters().read_fanouts, 130u);
}

TEST_F(UnlockedReads, CountAsUses) {
  cluster_.log(GroupId(5)).state.report_to(&activity_);
  const auto used_at = [&] {
    return state::find_usage(cluster_.state(GroupId(5)).data(), 0, "a")->last_ms();
  };
  for (const std::string& request :
       {state::encoded({"mget", "a", "b"}), state::encoded({"lcs", "a", "b"}),
        state::encoded({"copy", "a", "c"}), encoded_transaction({{"get", "a"}, {"incr", "b"}})}) {
    const int64_t before = used_at();
    cluster_.pass(seconds(2));
    cluster_.run({"incr", "e"});
    cluster_.await(cluster_.submit_encoded(request));
    EXPECT_GT(used_at(), before);
  }
}

using LaneOrder = UnlockedReads;

TEST_F(LaneOrder, RequestsForALostGroupLeaveTheOthersAlone) {
  cluster_.down = GroupId(2);
  const uint64_t before = cluster_.entries();
  std::vector<node::Ticket> stuck;
  for (const Words& words : std::vector<Words>{{"mget", "a", "b"},
                                               {"dbsize"},
                                               {"mset", "a", "1", "b", "1"},
                                               {"rename", "a", "b"},
                                               {"flushall"}})
    stuck.push_back(ask(words, ++connections_));
  cluster_.pass(seconds(1));
  EXPECT_EQ(cluster_.entries(), before);
  for (const char* command : {"incr", "strlen"}) {
    std::vector<node::Ticket> tickets;
    ++connections_;
    for (const char* key : {"a", "c", "b", "a", "b"})
      tickets.push_back(ask({command, key}, connections_));
    for (int i = 0; i < 5; ++i) cluster_.pass(milliseconds(2));
    EXPECT_EQ(cluster_.reply(tickets[0]) + cluster_.reply(tickets[1]), ":1\r\n:1\r\n");
  }
  for (const node::Ticket ticket : stuck) EXPECT_THAT(cluster_.await(ticket), HasSubstr("group 2"));
}

TEST_F(LaneOrder, AClosedConnectionLeavesNoGap) {
  cluster_.down = GroupId(2);
  std::vector<node::Ticket> tickets{ask({"incr", "b"}), ask({"set", "c", "data"})};
  cluster_.settle();
  cluster_.pass(seconds(2));
  tickets.push_back(ask({"rpush", "d", "c"}));
  for (const node::Ticket ticket : tickets) cluster_.node(2).queues->cancel(ticket);
  cluster_.down = {};
  cluster_.expect_clean();
  EXPECT_EQ(cluster_.run({"exists", "c"}), cluster_.run({"exists", "d"}));
}

TEST_F(LaneOrder, AClosedConnectionIsServedForAsLongAsItMoves) {
  std::vector<node::Ticket> tickets;
  tickets.reserve(10);
  for (int i = 0; i < 10; ++i)
    tickets.push_back(ask({"append", i % 2 == 0 ? "a" : "b", std::string(600'000, 'x')}));
  for (const node::Ticket ticket : tickets) cluster_.node(2).queues->cancel(ticket);
  for (int i = 0; i < 12; ++i) {
    cluster_.down = GroupId(i % 2 == 0 ? 2 : 5);
    cluster_.pass(milliseconds(400));
  }
  cluster_.down = {};
  EXPECT_EQ(cluster_.run({"strlen", "b"}), ":3000001\r\n");
}

TEST_F(LaneOrder, OrderPerGroupTakesOneEntryInEachGroup) {
  const uint64_t before = cluster_.entries();
  node::Ticket ticket = 1'000;
  for (int i = 0; i < 4; ++i) {
    for (const std::string_view key : {"a", "b", "c", "d"})
      cluster_.node().queues->submit(
          {.ticket = ++ticket, .command = state::find_command("incr"), .args = {&key, 1}},
          {.connection = 1, .order_per_group = true});
  }
  EXPECT_EQ(cluster_.await(ticket), ":4\r\n");
  cluster_.expect_clean();
  EXPECT_EQ(cluster_.entries(), before + 4);
}

}  // namespace
}  // namespace coterie::shard
