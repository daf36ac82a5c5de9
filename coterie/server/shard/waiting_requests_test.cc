// Requests that wait in a group end in time, whatever becomes of the group or of their keys.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::shard::testing {
namespace {

class WaitingRequests : public ::testing::Test {
 protected:
  void send(uint64_t connection, const std::vector<std::string>& words) {
    cluster_.post(1, connection, words,
                  [=, this](const auto& reply) { replies_[connection] = reply; });
  }

  // Its stream moves after half of its timeout.
  void expect_claim_to_end_in_time(const std::function<void()>& move_stream) {
    ASSERT_EQ(
        cluster_.ask({"eval",
                      "return redis.call('xgroup', 'create', KEYS[1], 'block', '$', 'mkstream')",
                      "1", "a"}),
        "+OK\r\n");
    const Instant began = cluster_.simulation.now();
    send(2, {"xreadgroup", "group", "block", "c", "block", "20000", "claim", "60000", "streams",
             "a", ">"});
    send(3, {"xreadgroup", "group", "block", "d", "block", "0", "claim", "60000", "streams", "a",
             ">"});
    cluster_.simulation.run_for(seconds(10));
    move_stream();
    ASSERT_TRUE(cluster_.run_until([&] { return replies_.contains(2); }));
    EXPECT_EQ(replies_[2], "*-1\r\n");
    EXPECT_GE((cluster_.simulation.now() - began).ms(), 19'990);
    EXPECT_LT((cluster_.simulation.now() - began).ms(), 21'000);
    cluster_.ask({"xadd", "a", "*", "job", "one"});
    ASSERT_TRUE(cluster_.run_until([&] { return replies_.contains(3); }));
    EXPECT_THAT(replies_[3], ::testing::HasSubstr("job"));
  }

  std::map<uint64_t, std::string> replies_;
  NodeCluster cluster_{for_shards()};
};

TEST_F(WaitingRequests, AClaimKeepsItsTimeoutWhenTheClusterIsSharded) {
  expect_claim_to_end_in_time([&] { cluster_.change({.count = 2}); });
}

TEST_F(WaitingRequests, AClaimKeepsItsTimeoutWhenItsSlotMoves) {
  ASSERT_TRUE(cluster_.settles_after({.count = 1}));
  expect_claim_to_end_in_time([&] { cluster_.change({.count = 1}); });
}

// The majority goes at each moment of a transaction, behind whose lock a write waits.
TEST_F(WaitingRequests, AWriteBehindALockIsAnsweredWithoutAMajority) {
  cluster_.change({.count = 2});
  for (int64_t step = 1; step <= 12; ++step) {
    ASSERT_TRUE(cluster_.settles());
    cluster_.simulation.run_for(seconds(5));
    replies_.clear();
    send(2, {"rename", "a", "b"});
    send(3, {"rename", "b", "a"});
    send(4, {"incr", "a"});
    send(5, {"incr", "b"});
    cluster_.simulation.run_for(microseconds(500 * step));
    for (const uint64_t node : {2u, 3u}) cluster_.simulation.crash(NodeId(node));
    cluster_.simulation.run_for(seconds(10));
    ASSERT_EQ(replies_.size(), 4u) << "step " << step;
    for (const uint64_t node : {2u, 3u}) cluster_.simulation.start(NodeId(node));
  }
}

}  // namespace
}  // namespace coterie::shard::testing
