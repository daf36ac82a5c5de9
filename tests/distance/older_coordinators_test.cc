// Two requests that only a coordinator of version 0.5 sends. Groups execute them during an upgrade, and when
// they replay a log of that version. The tests play that coordinator.
#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/server/shard/speculation/reply_parts.h"

namespace coterie::shard {
namespace {

// The tags a, b and c are in different groups.
struct BesideOlderNode : MemoryCluster {
  BesideOlderNode() : MemoryCluster(1, 4, 3) {
    for (uint64_t at = 1; at <= 3; ++at)
      await(submit({"mset", "a", "", "b", "", "c", "", "d", ""}, at, at));
    run({"set", "{b}brief", "5", "px", "4050"});
    expect_clean();
  }
  const state::LockTable& locks(std::string_view key) {
    return state(owner_of(key)).data().shard->locks;
  }

  node::Ticket count(const std::string& key, uint64_t at) {
    const node::Ticket ticket =
        submit_encoded(encoded_transaction({{"incr", "{a}hits"}, {"incr", key}}), at, at);
    settle();
    return ticket;
  }
  // Node 2 holds {a}hits and cannot get its other vote. A transaction of node 3 waits behind it.
  node::Ticket wait_in_line(const std::string& key) {
    down = owner_of("c");
    has_leader_while_down = true;
    count("{c}own", 2);
    return count(key, 3);
  }
  void release_first() {
    down = {};
    settle();
  }
  // Brings the vote of b's group to the group of {a}hits.
  void delegate() {
    for (const auto& [id, voted] : locks("b").all()) {
      const state::Delegate operation{id, state::decode_prepared_part(voted.parts).terms};
      send_parallel_commit(node(), owner_of("a"), operation, [](const Reply&) {});
    }
    settle();
  }

  // Takes shared locks on the empty queue {a}urgent, with the group of {b}usual as their home.
  std::unique_ptr<Attempt> keep_urgent_empty() {
    auto attempt =
        std::make_unique<Attempt>(node().queues->coordinator(), owner_of("b"), seconds(1));
    std::map<GroupId, state::Lock> asked;
    asked[owner_of("a")].keys = {"{a}urgent"};
    asked[owner_of("a")].shared = asked[owner_of("b")].shared = true;
    attempt->lock(asked, Waiting::by_timestamp, [](const Attempt::LockResult&) {});
    settle();
    return attempt;
  }
  // Has the group of {b}usual execute the command alone. Returns the job, or why it was refused.
  std::string pop(const state::TransactionId& locks, int64_t time_ms) {
    state::PopTerms terms{.keys = 2};
    terms.absent = {0};
    terms.locks = locks;
    terms.time_ms = time_ms;
    const Payload header = state::encode(
        state::RoutedHeader{.catalog = node().queues->coordinator().catalog(), .pop = terms});
    const std::string command = state::encoded({"blpop", "{a}urgent", "{b}usual", "{b}last", "3"});
    const std::string_view args[] = {header.view(), command};
    std::string result;
    const auto take = [&](const Response& reply) {
      const auto refused = RoutedReply(reply).answer;
      result = !refused                                      ? reply.text()
               : refused->refusal == state::Refusal::drained ? "drained"
                                                             : "refused";
    };
    node().write(owner_of("b"), *state::command_by_number(state::number::routed), args, take, {});
    settle();
    return result;
  }
};

TEST(DelegatedDecisions, FreeTheHotKeyWithoutTheCoordinator) {
  BesideOlderNode cluster;
  cluster.wait_in_line("{b}own");
  cluster.delegate();
  cluster.kill(3);
  cluster.release_first();
  EXPECT_FALSE(cluster.locks("a").holds_any());
  EXPECT_TRUE(cluster.locks("b").holds_any());
  cluster.expect_clean();
  EXPECT_EQ(cluster.run({"mget", "{a}hits", "{b}own"}), "*2\r\n$1\r\n2\r\n$1\r\n1\r\n");
}

TEST(DelegatedDecisions, ServeThoseWhoWaitIfTheGroupHasVotedAlready) {
  BesideOlderNode cluster;
  cluster.wait_in_line("{b}own");
  cluster.kill(3);
  cluster.release_first();
  const node::Ticket next = cluster.submit({"incr", "{a}hits"});
  cluster.settle();
  EXPECT_EQ(cluster.reply(next), "");
  cluster.delegate();
  EXPECT_EQ(cluster.reply(next), ":3\r\n");
}

TEST(DelegatedDecisions, AbortIfAKeyOfAnotherGroupHasExpiredMeanwhile) {
  BesideOlderNode cluster;
  const node::Ticket ticket = cluster.wait_in_line("{b}brief");
  cluster.delegate();
  cluster.pass(milliseconds(100));
  cluster.release_first();
  EXPECT_EQ(cluster.await(ticket), "*2\r\n:2\r\n:1\r\n");
  cluster.expect_clean();
}

TEST(PopsUnderTerms, TakeAJobOnlyWhileTheirLocksAreHeld) {
  BesideOlderNode cluster;
  cluster.run({"rpush", "{b}usual", "1", "2"});
  auto attempt = cluster.keep_urgent_empty();
  const state::TransactionId locks = attempt->id();
  EXPECT_EQ(cluster.pop(locks, attempt->time_ms()), "*2\r\n$8\r\n{b}usual\r\n$1\r\n1\r\n");
  attempt.reset();
  EXPECT_EQ(cluster.pop(locks, 0), "refused");
}

TEST(PopsUnderTerms, LookOnlyAtTheQueuesThatTheTermsName) {
  BesideOlderNode cluster;
  cluster.run({"rpush", "{b}last", "1"});
  const auto attempt = cluster.keep_urgent_empty();
  EXPECT_EQ(cluster.pop(attempt->id(), attempt->time_ms()), "drained");
}

TEST(PopsUnderTerms, SpareAQueueThatHasExpiredByTheTimeOfTheLocks) {
  BesideOlderNode cluster;
  cluster.run({"rpush", "{b}usual", "1"});
  cluster.run({"pexpire", "{b}usual", "1000"});
  const auto attempt = cluster.keep_urgent_empty();
  EXPECT_EQ(cluster.pop(attempt->id(), attempt->time_ms() + 2'000), "drained");
}

}  // namespace
}  // namespace coterie::shard
