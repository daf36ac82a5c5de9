// What the cluster port shows, and when it redirects. Real clients use it in tests/frameworks.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/connection/commands/traits.h"
#include "coterie/server/connection/primaries/primaries.h"
#include "coterie/server/connection/testing/test_client.h"
#include "coterie/server/node/messages/shards.h"

namespace coterie::server {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// The slots of the keys b, c and a are 3300, 7365 and 15495: one in each group.
class ShardedGateway final : public FakeGateway, public node::Shards {
 public:
  ShardedGateway() {
    current.node = current.leader = NodeId(1);
    for (uint16_t id = 1; id <= 3; ++id) {
      node::MemberStatus& member = current.members.emplace_back();
      member.node = NodeId(id);
      member.resp_address = "192.0.2." + std::to_string(id) + ":7379";
      member.cluster_port = 7679;
      member.connected = true;
      leaders[GroupId(id + 1)] = member.node;
    }
    const NodeId one(1), two(2), three(3);
    shard_map.version = 7;
    shard_map.groups = {
        {.id = state::control_group},
        {.id = GroupId(2), .slots = {{0, 4'999}}, .nodes = {one, two, three}},
        {.id = GroupId(3), .slots = {{5'000, 9'999}}, .nodes = {two, one, three}},
        {.id = GroupId(4), .slots = {{10'000, 16'383}}, .nodes = {three, one, two}}};
  }

  node::Ticket read(node::Asker asker, const state::CommandDefinition& definition, uint8_t db,
                    std::span<const std::string_view> args, bool stale,
                    state::Caller caller) override {
    direct = asker.direct;
    shown.assign(asker.shown.begin(), asker.shown.end());
    return FakeGateway::read(asker, definition, db, args, stale, caller);
  }
  node::Freshness freshness() const override { return {.complete_at = complete_at}; }
  node::Shards* shards() override { return this; }
  const state::ShardMap* map() const override { return sharded ? &shard_map : nullptr; }
  node::GroupStatus group_status(GroupId group) const override { return {leaders.at(group)}; }
  node::ShardWork work() const override { return {}; }
  node::Ticket change(const node::ShardChange&) override { return 0; }
  node::Ticket vacate(NodeId, bool) override { return 0; }

  bool sharded = true;
  state::ShardMap shard_map;
  std::map<GroupId, NodeId> leaders;
  Now complete_at;
  bool direct = false;
  std::vector<GroupId> shown;
};

class ClusterPort : public ::testing::Test {
 protected:
  using Commands = std::vector<std::vector<std::string>>;

  static Settings with_cluster_port() {
    Settings settings;
    settings.has_cluster_port = true;
    return settings;
  }

  // What a new connection is answered at once. A command that is passed on has no answer yet.
  std::string send(const Commands& commands) {
    TestClient client(node_.hub, "127.0.0.1:50000", {.cluster_port = at_cluster_port_});
    for (const auto& words : commands) client.ask(words);
    return client.take();
  }
  std::string call(const std::vector<std::string>& words) { return send({words}); }
  void pass(Duration time, bool keeps_up = true) {
    now_.monotonic = now_.monotonic + time;
    if (keeps_up) gateway_.complete_at = now_;
    node_.hub.turn(now_);
  }
  node::MemberStatus& member(size_t id) { return gateway_.current.members[id - 1]; }

  TestNode<ShardedGateway> node_{with_cluster_port()};
  ShardedGateway& gateway_ = node_.gateway;
  Now now_;
  bool at_cluster_port_ = true;
};

TEST_F(ClusterPort, ShowsEveryNodeAsAPrimaryWithoutReplicas) {
  EXPECT_THAT(call({"CLUSTER", "NODES"}),
              AllOf(HasSubstr(" 192.0.2.1:7679@0 myself,master - 0 0 7 connected 0-4999\n"),
                    HasSubstr(" 192.0.2.2:7679@0 master - 0 0 7 connected 5000-9999\n"),
                    HasSubstr(" 192.0.2.3:7679@0 master - 0 0 7 connected 10000-16383\n")));
  EXPECT_THAT(call({"CLUSTER", "SLOTS"}),
              StartsWith("*3\r\n*3\r\n:0\r\n:4999\r\n*4\r\n$9\r\n192.0.2.1\r\n:7679\r\n"));
  EXPECT_THAT(call({"CLUSTER", "SHARDS"}),
              AllOf(StartsWith("*3\r\n"), Not(HasSubstr("\nreplica\r"))));
  EXPECT_THAT(call({"CLUSTER", "INFO"}), HasSubstr("cluster_size:3\r\ncluster_current_epoch:7\r"));
  gateway_.current.leader = NodeId(2);
  EXPECT_THAT(call({"INFO"}), AllOf(HasSubstr("cluster_enabled:1"), HasSubstr("\nrole:master")));
  EXPECT_THAT(call({"CLUSTER", "FAILOVER"}), StartsWith("-ERR"));
  EXPECT_THAT(call({"SWAPDB", "0", "1"}), StartsWith("-ERR SWAPDB is not allowed"));
  EXPECT_THAT(call({"CLUSTER", "SETSLOT", "1", "STABLE"}), HasSubstr("`coterie shard`"));
}

TEST_F(ClusterPort, TheOrdinaryPortStaysOneShardThatNeverRedirects) {
  at_cluster_port_ = false;
  EXPECT_THAT(call({"CLUSTER", "SLOTS"}),
              AllOf(StartsWith("*1\r\n*5\r\n:0\r\n:16383\r\n"), Not(HasSubstr("7679"))));
  EXPECT_EQ(call({"GET", "a"}), "");
  EXPECT_FALSE(gateway_.direct);
}

TEST(ClusterPortWithoutShards, ShowsOneShardWithItsOwnPorts) {
  TestNode<ShardedGateway> node;
  node.gateway.sharded = false;
  TestClient client(node.hub, "127.0.0.1:50000", {.cluster_port = true});
  client.send(request({"CLUSTER", "SLOTS"}) + request({"GET", "a"}));
  EXPECT_THAT(client.take(), AllOf(StartsWith("*1\r\n*5\r\n:0\r\n:16383\r\n"),
                                   Not(HasSubstr("7379")), Not(HasSubstr("MOVED"))));
}

TEST_F(ClusterPort, RedirectsACommandWhoseKeysAreAllAtOneOtherNode) {
  EXPECT_EQ(call({"GET", "c"}), "-MOVED 7365 192.0.2.2:7679\r\n");
  EXPECT_EQ(call({"MSET", "a", "1", "{a}x", "2"}), "-MOVED 15495 192.0.2.3:7679\r\n");
  EXPECT_EQ(call({"EVAL", "return 1", "1", "a"}), "-MOVED 15495 192.0.2.3:7679\r\n");
  EXPECT_EQ(call({"FENCE", "b", "1", "INCR", "a"}), "-MOVED 15495 192.0.2.3:7679\r\n");
  EXPECT_THAT(gateway_.lines(), ::testing::IsEmpty());
  EXPECT_THAT(call({"INFO", "errorstats"}), HasSubstr("errorstat_MOVED:count=4"));
  for (const auto& words : Commands{{"GET", "b"},
                                    {"MGET", "a", "c"},
                                    {"MGET", "a", "b"},
                                    {"EVAL", "return 1", "9", "a"},
                                    {"DBSIZE"}})
    EXPECT_THAT(call(words), Not(HasSubstr("MOVED"))) << words[0];
  EXPECT_TRUE(gateway_.direct);
  EXPECT_THAT(gateway_.shown, ElementsAre(GroupId(2)));
}

// COMMAND tells clients where to send a command, and how to join the replies.
TEST(ClusterPortDeclarations, AgreeWithTheTipsForClients) {
  using enum state::AtClusterPort;
  for (const state::CommandDefinition* command : commands_and_subcommands()) {
    const auto has = [&](int tips) { return (command->tips & tips) != 0; };
    if (!has(state::tip_request_all_nodes | state::tip_request_all_shards)) {
      // Narrowed, it would silently give a part to a client that asks one node.
      const bool is_narrowed = command->at_cluster_port == own_share && !is_local(*command);
      EXPECT_TRUE(!is_narrowed || has(state::tip_request_special)) << command->name;
    } else if (has(state::tip_response_agg_sum)) {
      EXPECT_EQ(command->at_cluster_port, own_share) << command->name;
    } else if (command->kind == state::CommandClass::write) {
      EXPECT_NE(command->at_cluster_port, whole_cluster) << command->name;
    }
  }
}

TEST_F(ClusterPort, AClientCanAskForTheWholeCluster) {
  EXPECT_THAT(call({"COTERIE", "STATUS"}), HasSubstr("\"at_cluster_port\":true"));
  EXPECT_THAT(send({{"HELLO", "2", "WHOLECLUSTER"}, {"GET", "c"}}), Not(HasSubstr("MOVED")));
  EXPECT_FALSE(gateway_.direct);
  EXPECT_THAT(send({{"HELLO", "2", "WHOLECLUSTER"}, {"RESET"}, {"GET", "c"}}), HasSubstr("MOVED"));
}

TEST_F(ClusterPort, ServesAClientThatCouldNotFollow) {
  EXPECT_EQ(send({{"MULTI"}, {"INCR", "a"}, {"EXEC"}}), "+OK\r\n+QUEUED\r\n");
  EXPECT_EQ(send({{"CLIENT", "REPLY", "OFF"}, {"INCR", "a"}}), "");
  EXPECT_THAT(gateway_.lines(), ElementsAre(StartsWith("log: transaction"), "log: incr a"));
}

TEST_F(ClusterPort, ANodeThatHasLostASlotServesItUntilTheOthersKnow) {
  gateway_.shard_map.reassign(state::SlotSet().set(3'300), GroupId(4));
  pass(milliseconds(1));
  EXPECT_THAT(call({"CLUSTER", "NODES"}), HasSubstr(" 8 connected 3300 10000-16383\n"));
  EXPECT_EQ(call({"GET", "b"}), "");
  EXPECT_THAT(call({"GET", "c"}), StartsWith("-MOVED"));
  pass(Primaries::grace);
  EXPECT_EQ(call({"GET", "b"}), "-MOVED 3300 192.0.2.3:7679\r\n");
}

TEST_F(ClusterPort, ANodeWhoseMapMayBeOldDoesNotRedirect) {
  pass(Primaries::map_age_max, false);
  EXPECT_EQ(call({"GET", "a"}), "");
}

TEST_F(ClusterPort, OnlyTheLossOfThePreferredLeaderChangesThePrimary) {
  gateway_.leaders[GroupId(3)] = NodeId(3);
  pass(seconds(1));
  EXPECT_EQ(call({"GET", "c"}), "-MOVED 7365 192.0.2.2:7679\r\n");
  const node::MemberStatus healthy = member(2);
  for (int loss = 0; loss < 3; ++loss) {
    member(2) = healthy;
    member(2).connected = loss != 0;
    member(2).draining = loss == 1;
    if (loss == 2) member(2).cluster_port = 0;
    pass(seconds(1));
    EXPECT_EQ(call({"GET", "c"}), "-MOVED 7365 192.0.2.3:7679\r\n") << loss;
    EXPECT_THAT(call({"CLUSTER", "SLOTS"}), Not(HasSubstr("192.0.2.2"))) << loss;
  }
}

TEST_F(ClusterPort, TheNextNodeOfAGroupStandsInDuringItsElection) {
  member(2).connected = false;
  pass(seconds(1));
  EXPECT_THAT(call({"CLUSTER", "NODES"}), HasSubstr("myself,master - 0 0 7 connected 0-9999\n"));
  EXPECT_EQ(call({"DBSIZE"}), "");
  EXPECT_THAT(gateway_.shown, ElementsAre(GroupId(2), GroupId(3)));
}

TEST_F(ClusterPort, ANodeThatKnowsNoLeaderAtAllSendsClientsToAnother) {
  gateway_.current.leader = NodeId(0);
  pass(seconds(1));
  pass(seconds(5));
  EXPECT_THAT(call({"CLUSTER", "SLOTS"}), StartsWith("*3\r\n"));
  for (auto& [group, leader] : gateway_.leaders) leader = NodeId(0);
  EXPECT_THAT(call({"CLUSTER", "SLOTS"}), StartsWith("-CLUSTERDOWN"));
}

}  // namespace
}  // namespace coterie::server
