// Whole nodes in a simulated world, in rare cases.
#include "coterie/server/host/node.h"

#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node::testing {
namespace {

using ::testing::HasSubstr;

TEST(Node, SaysWhenItsDiskIsFullAndWhenItHasRoom) {
  NodeCluster cluster(1);
  ASSERT_TRUE(cluster.elects());
  cluster.fill(1, 3);
  cluster.fill_disk(1);
  for (int i = 0; i < 60 && !cluster.control(1).status().disk_full; ++i) {
    (void)cluster.set(1, "key", std::string(4'000, 'x'));
  }
  EXPECT_TRUE(cluster.control(1).status().disk_full);
  cluster.disk(1).set_capacity(uint64_t{1} << 40);
  ASSERT_TRUE(cluster.run_until([&] { return !cluster.control(1).status().disk_full; }));
  EXPECT_TRUE(cluster.set(1, "key", "value"));
}

TEST(Node, IsGivenUpAfterAnUncleanStopUnderAWeakerModeAndReturnsAsANewReplica) {
  NodeCluster cluster(3);
  cluster.options.log.fsync = store::FsyncMode::never;
  cluster.restart_all();
  ASSERT_TRUE(cluster.elects());
  cluster.fill(1, 5);
  const uint64_t id = cluster.follower();
  const std::string replica = cluster.control(id).status().replica;
  const uint64_t unclean = reached("node: an unclean stop under a weaker fsync mode");
  const uint64_t given_up = reached("node: a replica given up, its data kept");
  cluster.restart(id);
  EXPECT_GT(reached("node: an unclean stop under a weaker fsync mode"), unclean);
  EXPECT_GT(reached("node: a replica given up, its data kept"), given_up);
  EXPECT_EQ(cluster.replica(id), nullptr);
  ASSERT_TRUE(cluster.run_until([&] { return cluster.replica(id) && cluster.agree(); }));
  EXPECT_NE(cluster.control(id).status().replica, replica);
  EXPECT_TRUE(cluster.set(id, "key", "value"));
}

TEST(Node, PicksRandomKeysAnewForEachRead) {
  NodeCluster cluster(1);
  ASSERT_TRUE(cluster.elects());
  ASSERT_TRUE(cluster.set(1, "one", "v"));
  ASSERT_TRUE(cluster.set(1, "other", "v"));
  std::vector<NodeCluster::Answer> reads;
  cluster.send(1, [&](Node&) {
    for (int i = 0; i < 40; ++i) reads.push_back({&cluster, 1, cluster.at(1)->read({"randomkey"})});
    return reads.back().ticket;
  });
  std::set<std::string> picked;
  for (const std::string& reply : cluster.await_all(reads)) picked.insert(reply);
  EXPECT_FALSE(picked.contains(cluster.no_answer));
  EXPECT_EQ(picked.size(), 2u);
}

TEST(Node, WarnsOfTwoThatSayTheyAreOne) {
  NodeCluster cluster(3);
  ASSERT_TRUE(cluster.elects());
  cluster.fill(1, 1);
  Hello other;
  other.node = NodeId(2);
  other.replica = ReplicaId{{7, 7}};
  other.feature_level = feature_level_known;
  const uint64_t before = reached("node: two replicas say they are one node");
  cluster.simulation.poke(NodeId(1), [&] {
    PayloadBuilder frame;
    for (const Payload& part : encode_frame(NodeMessage{other})) frame.append(part.view());
    cluster.at(1)->on_frame(NodeId(2), frame.take());
  });
  cluster.simulation.run_for(seconds(1));
  EXPECT_GT(reached("node: two replicas say they are one node"), before);
  EXPECT_GT(cluster.lines_with("two processes say they are node 2"), 0);
  EXPECT_EQ(cluster.replica(1)->raft().membership().members.size(), 3u);
  EXPECT_TRUE(cluster.set(2, "key", "value"));
}

TEST(Node, ASessionThatIsSilentIsClosedAndItsNodeOpensAnother) {
  NodeCluster cluster(3);
  ASSERT_TRUE(cluster.elects());
  const uint64_t id = cluster.follower();
  ASSERT_TRUE(cluster.set(id, "key", "value"));
  ASSERT_TRUE(cluster.set(cluster.leader(), "key", "value"));
  const uint64_t closed = reached("replica: a silent session closed");
  const uint64_t found = reached("session: found closed in a snapshot");
  cluster.simulation.partition({NodeId(id)});
  cluster.simulation.run_for(seconds(40));
  EXPECT_GT(reached("replica: a silent session closed"), closed);
  // It hears of that from a snapshot only.
  cluster.fill(cluster.leader(), 60);
  cluster.simulation.heal();
  ASSERT_TRUE(cluster.comes_to_agree());
  EXPECT_GT(reached("session: found closed in a snapshot"), found);
  EXPECT_TRUE(cluster.set(id, "key", "value"));
}

// Blocks are lost on the way: the leader refuses what would leave a gap, and each counts once.
TEST(Node, WhatIsLostOnTheWayIsSentAgainInOrder) {
  NodeCluster cluster(3);
  ASSERT_TRUE(cluster.elects());
  const uint64_t id = cluster.follower();
  ASSERT_TRUE(cluster.set(id, "key", "value"));
  const uint64_t before = reached("proposals: a gap refused");
  sim::LinkOptions lossy;
  lossy.loss_probability = 0.2;
  cluster.simulation.set_links(lossy);
  std::vector<Ticket> tickets;
  for (int i = 0; i < 300; ++i) {
    cluster.simulation.poke(NodeId(id), [&] {
      tickets.push_back(cluster.at(id)->write({"incr", "counter"}));
    });
    cluster.simulation.run_for(milliseconds(2));
  }
  cluster.simulation.set_links({});
  ASSERT_TRUE(cluster.run_until([&] { return cluster.at(id)->replies.contains(tickets.back()); }));
  for (size_t i = 0; i < tickets.size(); ++i) {
    EXPECT_EQ(cluster.at(id)->replies[tickets[i]], ":" + std::to_string(i + 1) + "\r\n");
  }
  EXPECT_GT(reached("proposals: a gap refused"), before);
}

TEST(Node, ALongReadIsServedInSlices) {
  NodeCluster cluster(1);
  ASSERT_TRUE(cluster.elects());
  const uint64_t before = reached("reads: a long read in slices");
  for (int block = 0; block < 30; ++block) {
    std::vector<std::string> words{"mset"};
    for (int i = 0; i < 1'000; ++i)
      words.insert(words.end(), {"key" + std::to_string(block * 1'000 + i), "v"});
    ASSERT_EQ(cluster.ask(words), cluster.ok);
  }
  EXPECT_THAT(cluster.read(1, {"keys", "*"}).substr(0, 10), HasSubstr("*30000\r\n"));
  EXPECT_GT(reached("reads: a long read in slices"), before);
}

// The state keeps only so many bytes of replies until they are acknowledged, and passes over what
// follows. Its node sends that again, and the leader takes it though it is in the log already.
TEST(Node, LargeRepliesThroughTheLogComeInPartsAndAll) {
  NodeCluster cluster(3);
  cluster.options.replica.snapshot_log_bytes = 1u << 30;
  cluster.restart_all();
  ASSERT_TRUE(cluster.elects());
  const std::string value(8u << 20, 'v');
  ASSERT_TRUE(cluster.set(1, "large", value));
  const uint64_t before = reached("proposals: taken again what apply has passed over");
  const uint64_t id = cluster.follower();
  std::vector<Ticket> tickets;
  for (int turn = 0; turn < 2; ++turn) {
    cluster.simulation.poke(NodeId(id), [&] {
      for (int i = 0; i < 12 - turn * 10; ++i)
        tickets.push_back(cluster.at(id)->write({"get", "large"}));
    });
    cluster.simulation.run_for(milliseconds(1));
  }
  ASSERT_TRUE(cluster.run_until(
      [&] { return tickets.size() == 14 && cluster.at(id)->replies.contains(tickets.back()); },
      seconds(5)));
  for (const Ticket ticket : tickets)
    EXPECT_EQ(cluster.at(id)->replies[ticket].size(), value.size() + 12);
  EXPECT_GT(reached("proposals: taken again what apply has passed over"), before);
}

// A follower's clients write more than the link to the leader holds.
TEST(Node, WritesWaitForASlowLinkAndNoneIsLostThere) {
  NodeCluster cluster(3);
  ASSERT_TRUE(cluster.elects());
  const uint64_t id = cluster.follower();
  ASSERT_TRUE(cluster.set(id, "key", "value"));
  sim::LinkOptions slow;
  slow.bytes_per_second = 10u << 20;
  slow.queue_bytes_max = 8u << 20;
  cluster.simulation.set_links(slow);
  const uint64_t waited = reached("replica: writes wait for the link to the leader");
  const uint64_t refused = reached("proposals: a gap refused");
  std::vector<Ticket> tickets;
  const std::string value(200'000, 'v');
  cluster.simulation.poke(NodeId(id), [&] {
    for (int i = 0; i < 150; ++i)
      tickets.push_back(cluster.at(id)->write({"set", "key" + std::to_string(i % 10), value}));
  });
  ASSERT_TRUE(cluster.run_until(
      [&] { return !tickets.empty() && cluster.at(id)->replies.contains(tickets.back()); }));
  for (const Ticket ticket : tickets) EXPECT_EQ(cluster.at(id)->replies[ticket], "+OK\r\n");
  EXPECT_GT(reached("replica: writes wait for the link to the leader"), waited);
  EXPECT_EQ(reached("proposals: a gap refused"), refused);
}

}  // namespace
}  // namespace coterie::node::testing
