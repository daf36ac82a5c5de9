// Idle data groups in simulated clusters of whole nodes: what they cost, and what still works.
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/node/messages/bundle.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::shard {
namespace {

// Three nodes, whose groups have quiesced.
class RestingCluster : public NodeCluster {
 public:
  static constexpr GroupId first{2};

  explicit RestingCluster(uint32_t groups = 1, uint64_t seed = 1, bool detours = false)
      : NodeCluster(
            linked_nodes([=](node::NodeOptions& own) { own.asks_for_detours = detours; }, seed)) {
    shard(groups);
    EXPECT_EQ(run(1, {"set", "key", "0"}), ok);
    EXPECT_TRUE(comes_to_rest());
  }

  const node::Group& group(uint64_t id) { return *node(id).groups().find(first); }
  uint64_t leader() { return group(1).leader().value; }
  uint64_t follower() { return leader() % 3 + 1; }
  Duration staleness(uint64_t id) {
    return group(id).now().monotonic - group(id).freshness().complete_at->monotonic;
  }
  bool is_quiescent() {
    for (const NodeId id : simulation.nodes()) {
      if (!simulation.running(id)) continue;
      const Replicas::All& all = node(id.value).groups().replicas().all();
      if (all.empty() ||
          !std::ranges::all_of(all, [](auto one) { return one.second->is_quiescent(); }))
        return false;
    }
    return true;
  }
  bool comes_to_rest() {
    simulation.run_for(seconds(1));
    return simulation.run_until([this] { return is_quiescent(); }, seconds(15));
  }
  // In virtual time.
  Duration time_of(uint64_t id, const Words& words, const std::string& reply) {
    const Instant began = simulation.now();
    EXPECT_EQ(run(id, words), reply);
    return simulation.now() - began;
  }
};

TEST(RestingGroups, AddFewBytesAndFrames) {
  const auto traffic_a_second = [](uint32_t groups) {
    RestingCluster cluster(groups);
    int64_t frames = 0, bytes = 0;
    cluster.simulation.on_frame([&](NodeId, const std::vector<Payload>& parts) {
      ++frames;
      for (const Payload& part : parts) bytes += static_cast<int64_t>(part.size());
    });
    cluster.simulation.run_for(seconds(10));
    return std::pair(frames / 10, bytes / 10);
  };
  const auto [frames, bytes] = traffic_a_second(1);
  const auto [more_frames, more_bytes] = traffic_a_second(17);
  EXPECT_LT(bytes, 27'000);
  EXPECT_LT(more_bytes - bytes, 16 * 100);
  EXPECT_LT(more_frames, frames * 5 / 4);
}

TEST(RestingGroups, WakeWithOneFrameForEachPeer) {
  RestingCluster cluster(12);
  std::map<std::pair<NodeId, int64_t>, int> frames_of_turn;
  cluster.simulation.on_frame([&](NodeId from, const std::vector<Payload>&) {
    EXPECT_LE(++frames_of_turn[std::pair(from, cluster.simulation.now().ns)], 2);
  });
  RestingCluster::Words words{"mset"};
  for (int i = 0; i < 200; ++i) words.push_back(std::to_string(i));
  EXPECT_EQ(cluster.run(1, words), cluster.ok);
  EXPECT_FALSE(frames_of_turn.empty());
}

TEST(RestingGroups, StayFreshAndKeepTheirWaitersForMinutes) {
  RestingCluster cluster;
  const uint64_t id = cluster.follower();
  const auto waiter = cluster.send(id, {"blpop", "queue", "0"});
  ASSERT_TRUE(cluster.comes_to_rest());
  const int64_t elections = cluster.elections();
  cluster.simulation.run_for(seconds(35));
  const node::NodeStatus before = cluster.group(id).status();
  for (int i = 0; i < 125; ++i) {
    cluster.simulation.run_for(milliseconds(1'010));
    ASSERT_LT(cluster.staleness(id).ms(), 400);
    ASSERT_EQ(cluster.group(id).not_ready_reason(), "");
    ASSERT_TRUE(cluster.node(id).groups().leader(cluster.first));
  }
  EXPECT_LE(cluster.group(id).status().last - before.last, 2);
  EXPECT_GT(cluster.group(id).status().agreed_at, before.last) << "replicas are still compared";
  EXPECT_EQ(cluster.elections(), elections);
  EXPECT_EQ(cluster.run(1, {"rpush", "queue", "job"}), ":1\r\n");
  EXPECT_TRUE(cluster.await(waiter).ends_with("job\r\n"));
}

TEST(RestingGroups, NeedNoExtraRoundTripAndReadsDoNotWakeThem) {
  RestingCluster cluster;
  cluster.narrow(0);
  const auto round_trips = [&](uint64_t id, const RestingCluster::Words& words, const char* reply) {
    EXPECT_TRUE(cluster.comes_to_rest());
    return (cluster.time_of(id, words, reply).ms() + 20) / 40;
  };
  EXPECT_EQ(round_trips(cluster.leader(), {"incr", "key"}, ":1\r\n"), 1);
  EXPECT_EQ(round_trips(cluster.follower(), {"incr", "key"}, ":2\r\n"), 2);
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_EQ(round_trips(id, {"get", "key"}, "$1\r\n2\r\n"), 1);
    EXPECT_TRUE(cluster.is_quiescent());
  }
}

TEST(RestingGroups, KeepDeadlines) {
  RestingCluster cluster;
  const uint64_t id = cluster.follower();
  const Instant began = cluster.simulation.now();
  ASSERT_EQ(cluster.run(id, {"pexpire", "key", "3300"}), ":1\r\n");
  const auto waiter = cluster.send(id, {"blpop", "queue", "6.6"});
  ASSERT_TRUE(cluster.comes_to_rest());
  cluster.run_until([&] { return cluster.group(id).status().keys == 0; });
  EXPECT_NEAR((cluster.simulation.now() - began).seconds(), 3.3, 0.05);
  ASSERT_TRUE(cluster.comes_to_rest());
  cluster.await(waiter);
  EXPECT_NEAR((cluster.simulation.now() - began).seconds(), 6.6, 0.05);
}

TEST(RestingGroups, ReplaceALeaderWithinTheUsualTimeUnasked) {
  enum Loss { killed, powerless, restarted, cut_off, deaf };
  for (const auto& [loss, limit_ms] : std::map<Loss, int64_t>{
           {killed, 150}, {powerless, 700}, {restarted, 700}, {cut_off, 700}, {deaf, 1'400}}) {
    RestingCluster cluster;
    const NodeId old(cluster.leader());
    const node::Group& survivor = cluster.group(cluster.follower());
    const Term term = survivor.status().term;
    if (loss == killed) cluster.simulation.crash(old, {sim::CrashKind::process});
    if (loss == powerless || loss == restarted) cluster.simulation.crash(old);
    if (loss == restarted) cluster.simulation.start(old);
    if (loss == cut_off) cluster.simulation.partition({old});
    for (const NodeId id : cluster.simulation.nodes()) {
      if (loss == deaf && id != old) cluster.simulation.block(id, old);
    }
    const auto is_replaced = [&] { return survivor.leader() && survivor.status().term > term; };
    EXPECT_TRUE(cluster.simulation.run_until(is_replaced, milliseconds(limit_ms))) << loss;
  }
}

TEST(RestingGroups, ALeaderThatIsCutOffGrowsStaleAndServesNoRead) {
  RestingCluster cluster;
  const uint64_t old = cluster.leader();
  cluster.simulation.partition({NodeId(old)});
  const auto read = cluster.send(old, {"get", "key"});
  cluster.simulation.run_for(milliseconds(500));
  EXPECT_GE(cluster.staleness(old).ms(), 495);
  EXPECT_TRUE(cluster.await(read).starts_with("-CLUSTERDOWN"));
}

TEST(RestingGroups, RestWithoutADeadNodeAndTakeItBackEvenIfItIsEmpty) {
  RestingCluster cluster(3);
  for (const bool wipes : {false, true}) {
    wipes ? cluster.simulation.wipe(NodeId(3)) : cluster.simulation.crash(NodeId(3));
    EXPECT_TRUE(cluster.run(1, {"incr", "key"}).starts_with(":"));
    ASSERT_TRUE(cluster.comes_to_rest());
    EXPECT_EQ(cluster.node(2).shards()->group_status(cluster.first).unreachable.size(), 1u);
    cluster.simulation.start(NodeId(3));
    ASSERT_TRUE(cluster.comes_to_rest());
    EXPECT_EQ(cluster.group(3).status().applied, cluster.group(1).status().applied);
  }
}

TEST(RestingGroups, RestOverADetour) {
  RestingCluster cluster(3, 1, true);
  cluster.cut(1, 2);
  cluster.simulation.run_for(seconds(8));
  ASSERT_TRUE(cluster.comes_to_rest());
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_LT(cluster.staleness(id).ms(), 400);
}

TEST(RestingGroups, ANodeWithoutAReplicaKeepsKnowingTheLeader) {
  NodeCluster cluster(for_shards());
  ASSERT_TRUE(cluster.settles_after({.count = 3, .copies = 1}));
  cluster.simulation.run_for(seconds(10));
  const NodeGroups& groups = cluster.node(1).groups();
  EXPECT_TRUE(groups.replicas().all().begin()->second->is_quiescent());
  for (const state::GroupRecord& record : groups.map()->groups)
    EXPECT_TRUE(groups.leader(record.id));
}

// Each fault meets a quiescent group, and is followed by a write at another node.
TEST(RestingGroups, NoFaultLosesAWriteOrMakesAnOldStateSeemFresh) {
  RestingCluster cluster;
  sim::Simulation& simulation = cluster.simulation;
  sim::LinkOptions links;
  links.loss_probability = links.duplicate_probability = links.reorder_probability = 0.05;
  links.reorder_delay = sim::Delay::exponential({}, milliseconds(60));
  simulation.set_links(links);
  Random random(7);
  for (int round = 1; round <= 40; ++round) {
    const NodeId victim(1 + random.below(3)), writer(victim.value % 3 + 1);
    const uint64_t fault = random.below(4);
    if (fault == 0) simulation.crash(victim);
    if (fault == 1) simulation.pause(victim);
    if (fault == 2) simulation.partition({victim});
    for (const NodeId id : simulation.nodes()) {
      if (fault == 3 && id != victim) simulation.link(id, victim).clog(seconds(2));
    }
    simulation.run_for(milliseconds(static_cast<int64_t>(random.below(500))));
    ASSERT_EQ(cluster.run(writer.value, {"incr", "key"}), fmt::format(":{}\r\n", round));
    const Index written = cluster.node(writer.value).groups().group_indexes().at(cluster.first);
    if (fault == 0) simulation.start(victim);
    if (fault == 1) simulation.unpause(victim);
    simulation.heal();
    const node::Group& behind = cluster.group(victim.value);
    const Instant healed_at = behind.now().monotonic;
    ASSERT_TRUE(cluster.run_until([&] {
      const std::optional<Now> complete_at = behind.freshness().complete_at;
      return complete_at && complete_at->monotonic > healed_at;
    }));
    ASSERT_GE(behind.status().applied, written) << round;
    ASSERT_TRUE(cluster.comes_to_rest()) << round;
  }
}

TEST(RestingGroups, ReplicasThatDifferServeNobodyUntilAThirdDecides) {
  RestingCluster cluster;
  cluster.simulation.crash(NodeId(3));
  EXPECT_EQ(cluster.run(1, {"set", "key", "1"}), RestingCluster::ok);
  struct Opened : node::Group {
    using Group::replica;
  };
  state::Keyspace& keys =
      const_cast<state::StateData&>((cluster.group(2).*&Opened::replica)()->state().data())
          .keyspace;
  keys.put(0, state::KeyPlace("{key}wrong"), std::string_view("1"), Revision(1),
           state::no_deadline);
  cluster.simulation.run_for(seconds(2));
  cluster.run(1, {"set", "key", "2"});
  cluster.simulation.run_for(seconds(20));
  for (uint64_t id = 1; id <= 2; ++id)
    EXPECT_TRUE(cluster.run(id, {"get", "{key}wrong"}).starts_with("-")) << id;
  cluster.simulation.start(NodeId(3));
  EXPECT_TRUE(
      cluster.simulation.run_until([&] { return cluster.group(2).has_diverged(); }, seconds(120)));
  EXPECT_EQ(cluster.run(1, {"exists", "{key}wrong"}), ":0\r\n");
}

}  // namespace
}  // namespace coterie::shard
