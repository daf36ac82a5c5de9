// Staged transactions that wait for a hot key, and let its group decide.
#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/memory_cluster.h"

namespace coterie::shard {
namespace {

// Node 2 holds the key {a}hits and cannot get its other vote. Behind it waits a transaction of node 3.
struct HotKeyLine : MemoryCluster {
  explicit HotKeyLine(uint64_t seed = 1) : MemoryCluster(seed, 4, 3) {
    for (uint64_t at = 1; at <= 3; ++at)
      await(submit({"mset", "a", "", "b", "", "c", "", "d", ""}, at, at));
    run({"set", "{b}brief", "5", "px", "4050"});
    expect_clean();
    down = owner_of("c");
    has_leader_while_down = true;
    count("{c}own", 2);
  }
  node::Ticket count(const std::string& key, uint64_t at) {
    const node::Ticket ticket =
        submit_encoded(encoded_transaction({{"incr", "{a}hits"}, {"incr", key}}), at, at);
    settle();
    return ticket;
  }
  bool is_locked(std::string_view key) {
    return state(owner_of(key)).data().shard->locks.holds_any();
  }
  void release_first() {
    down = {};
    settle();
  }
};

TEST(DelegatedVerdicts, FreeTheHotKeyWithoutTheCoordinator) {
  HotKeyLine cluster;
  cluster.count("{b}own", 3);
  cluster.kill(3);
  cluster.release_first();
  EXPECT_FALSE(cluster.is_locked("a"));
  EXPECT_TRUE(cluster.is_locked("b"));
  cluster.expect_clean();
  EXPECT_EQ(cluster.run({"mget", "{a}hits", "{b}own"}), "*2\r\n$1\r\n2\r\n$1\r\n1\r\n");
}

TEST(DelegatedVerdicts, AbortIfAKeyOfAnotherGroupHasExpiredMeanwhile) {
  HotKeyLine cluster;
  const node::Ticket ticket = cluster.count("{b}brief", 3);
  cluster.pass(milliseconds(100));
  cluster.release_first();
  EXPECT_EQ(cluster.await(ticket), "*2\r\n:2\r\n:1\r\n");
  cluster.expect_clean();
}

TEST(DelegatedVerdicts, KeepTheOtherVotesWhileTheDelegateIsSilent) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    HotKeyLine cluster(seed);
    const node::Ticket ticket = cluster.count("{b}own", 3);
    cluster.down = cluster.owner_of("a");
    cluster.has_leader_while_down = false;
    cluster.settle();
    cluster.pass(milliseconds(200));
    EXPECT_TRUE(cluster.is_locked("b"));
    cluster.release_first();
    EXPECT_TRUE(cluster.await(ticket).ends_with(":1\r\n"));
    cluster.expect_clean();
    EXPECT_EQ(cluster.run({"mget", "{a}hits", "{b}own"}), "*2\r\n$1\r\n2\r\n$1\r\n1\r\n") << seed;
  }
}

}  // namespace
}  // namespace coterie::shard
