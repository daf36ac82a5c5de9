// Replicas of data groups are founded, moved and deleted as the map says, whoever crashes when.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/still_world.h"
#include "coterie/server/shard/groups/groups_test_util.h"

namespace coterie::shard::testing {
namespace {

void restart(GroupsCluster& cluster, uint64_t id) {
  EXPECT_EQ(cluster.simulation.stop_reason(NodeId(id)), std::nullopt);
  cluster.restart(id);
}

TEST(Replicas, AGroupIsFoundedAndItsFirstNodeLeads) {
  GroupsCluster cluster(4);
  ASSERT_TRUE(cluster.founds({4, 2, 3}));
  EXPECT_EQ(cluster.at(1)->groups.map()->find(GroupsCluster::group)->identity,
            cluster.at(2)->groups.find(GroupsCluster::group)->cluster());
  EXPECT_EQ(cluster.files_of_groups(1), 0);
  EXPECT_EQ(cluster.ask(1, "incr", {"counter"}), ":1\r\n");
  EXPECT_EQ(cluster.ask(4, "incr", {"counter"}), ":2\r\n");
  EXPECT_EQ(cluster.lines_with("group 2: bootstrapping"), 1);
}

TEST(Replicas, AGroupKeepsItsFeatureLevelUntilAllNodesOfTheClusterAreUpgraded) {
  constexpr uint16_t released = first_level_of(Feature::baseline);
  const GroupId first = GroupsCluster::group, second = first.next();
  GroupsCluster cluster(4, 1, released);
  const auto level_of = [&](GroupId id) {
    return node::live_state(cluster.at(1)->groups.find(id))->feature_level();
  };
  const auto upgrade = [&](uint64_t id) {
    cluster.options.replica.feature_level = feature_level_known;
    cluster.restart(id);
    cluster.simulation.run_for(seconds(5));
  };
  ASSERT_TRUE(cluster.founds({1, 2, 3}));
  for (const uint64_t id : {1, 2, 3}) upgrade(id);
  cluster.add_group({1, 2, 3});
  ASSERT_TRUE(cluster.settles_on({1, 2, 3}, second));
  EXPECT_EQ(level_of(first), released);
  EXPECT_EQ(level_of(second), released);
  cluster.move_group({1, 2, 4}, 1);
  EXPECT_TRUE(cluster.settles_on({1, 2, 4}));
  upgrade(4);
  EXPECT_EQ(level_of(first), feature_level_known);
  EXPECT_EQ(level_of(second), feature_level_known);
}

TEST(Replicas, AGroupReachesTheLevelOfTheClusterWhileOneOfItsMembersIsDown) {
  GroupsCluster cluster(4, 1, first_level_of(Feature::baseline));
  ASSERT_TRUE(cluster.founds({1, 2, 3}));
  cluster.options.replica.feature_level = feature_level_known;
  // Node 3 stays a member of the data group, which has last heard of its old level.
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.poke(NodeId(1), [&] {
    cluster.at(1)->control->change_members({node::MemberChange::Kind::remove, NodeId(3)});
  });
  for (const uint64_t id : {1, 2, 4}) {
    cluster.simulation.run_for(seconds(3));
    cluster.restart(id);
  }
  cluster.simulation.run_for(seconds(5));
  EXPECT_EQ(node::live_state(cluster.at(1)->groups.find(GroupsCluster::group))->feature_level(),
            feature_level_known);
}

TEST(Replicas, RemovalsOfNodesLeaveEachGroupAMajority) {
  GroupsCluster cluster(5);
  ASSERT_TRUE(cluster.founds({3, 4, 5}));
  ASSERT_EQ(cluster.ask(1, "incr", {"counter"}), ":1\r\n");
  // As asked by a node that takes them for down, and so does not have their replicas moved.
  for (const uint64_t id : {5, 4}) {
    cluster.simulation.poke(NodeId(1), [&] {
      cluster.at(1)->control->change_members({node::MemberChange::Kind::remove, NodeId(id)});
    });
    cluster.simulation.run_for(seconds(3));
  }
  EXPECT_EQ(cluster.at(1)->control->status().members.size(), 4u);
  EXPECT_EQ(cluster.ask(1, "incr", {"counter"}), ":2\r\n");
}

TEST(Replicas, AllMoveAwayUnderWritesAndComeBack) {
  GroupsCluster cluster(6);
  cluster.add_group({1, 2, 3});
  int count = 0;
  for (const std::vector<uint64_t>& nodes : {std::vector<uint64_t>{4, 5, 6}, {1, 2, 3}, {5}}) {
    ASSERT_EQ(cluster.ask(1, "incr", {"counter"}), fmt::format(":{}\r\n", ++count));
    cluster.move_group(nodes, 1);
    while (!cluster.is_on(nodes)) {
      ASSERT_EQ(cluster.ask(1, "incr", {"counter"}), fmt::format(":{}\r\n", ++count));
      cluster.simulation.run_for(milliseconds(40));
      ASSERT_LT(count, 1'000);
      const auto& voters = cluster.at(1)->groups.status_of(GroupsCluster::group)->status.voters;
      ASSERT_GE(voters.size(), nodes.size());
    }
  }
  for (const uint64_t id : {1, 2, 3, 4, 6}) EXPECT_EQ(cluster.files_of_groups(id), 0) << id;
}

TEST(Replicas, ASuccessorThatNeedsTheVoteOfABusyLeaderGetsIt) {
  for (const std::vector<uint64_t>& nodes : {std::vector<uint64_t>{1, 2}, {1, 2, 3}}) {
    GroupsCluster cluster(3);
    ASSERT_TRUE(cluster.founds(nodes));
    cluster.simulation.crash(NodeId(3));
    cluster.simulation.run_for(seconds(2));
    cluster.change_map(1, [](state::ShardMap& map) {
      std::vector<NodeId>& own = map.find(GroupsCluster::group)->nodes;
      std::swap(own[0], own[1]);
    });
    for (int i = 0; i < 10'000 && cluster.leader() != 2; ++i) {
      cluster.send(1, "incr", {"counter"});
      cluster.simulation.run_for(microseconds(200));
    }
    EXPECT_EQ(cluster.leader(), 2);
    EXPECT_EQ(cluster.lines_with("refused by a majority"), 0);
  }
}

// A group of 400 KB goes from node 3 to node 4, at 40 KB a second.
class LimitedCopy : public ::testing::Test {
 protected:
  void begin(uint64_t log_bytes) {
    cluster_.options.replica.snapshot_log_bytes = cluster_.options.replica.keep_log_bytes =
        log_bytes;
    cluster_.options.replica.catch_up_log_bytes = 4 * log_bytes;
    for (uint64_t id = 1; id <= 4; ++id) restart(cluster_, id);
    cluster_.simulation.run_for(seconds(2));
    ASSERT_TRUE(cluster_.founds({1, 2, 3}));
    write_all_keys();
    began_ = cluster_.simulation.now();
    cluster_.change_map(1, [](state::ShardMap& map) {
      map.find(GroupsCluster::group)->nodes = node_ids({1, 2, 4});
      map.move_bytes_per_second = 40'000;
      map.cause = "rebalance";
    });
  }
  void write_all_keys() {
    for (int i = 0; i < 200; ++i)
      ASSERT_EQ(cluster_.ask(1, "set", {std::to_string(i), std::string(2'000, 'x')}), "+OK\r\n");
  }
  double seconds_so_far() { return (cluster_.simulation.now() - began_).seconds(); }

  GroupsCluster cluster_{4};
  Instant began_;
};

TEST_F(LimitedCopy, KeepsTheRateWithASnapshot) {
  begin(16u << 10);
  ASSERT_TRUE(cluster_.settles_on({1, 2, 4}));
  EXPECT_NEAR(seconds_so_far(), 12, 2);
  EXPECT_EQ(cluster_.lines_with("node 4 has installed the snapshot"), 1);
}

TEST_F(LimitedCopy, KeepsTheRateWithALog) {
  begin(1u << 20);
  ASSERT_TRUE(cluster_.settles_on({1, 2, 4}));
  EXPECT_NEAR(seconds_so_far(), 12, 2);
  EXPECT_EQ(cluster_.lines_with("node 4 has installed the snapshot"), 0);
}

TEST_F(LimitedCopy, HurriesRatherThanSlowTheWriters) {
  begin(16u << 10);
  cluster_.simulation.run_for(seconds(1));
  write_all_keys();
  EXPECT_LT(seconds_so_far(), 5);
}

TEST_F(LimitedCopy, HurriesWhenAVoterIsDown) {
  begin(16u << 10);
  cluster_.simulation.crash(NodeId(3));
  ASSERT_TRUE(cluster_.settles_on({1, 2, 4}));
  EXPECT_LT(seconds_so_far(), 5);
}

// The crashes come at a different point of the work in each run.
TEST(Replicas, FoundingMovingAndDeletingSurviveCrashesAtAnyStage) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    GroupsCluster cluster(4, seed);
    Random random(seed);
    const auto crash_some = [&](Duration pause_max) {
      for (int i = 0; i < 4; ++i) {
        cluster.simulation.run_for(Duration{static_cast<int64_t>(random.below(pause_max.ns))});
        restart(cluster, 1 + random.below(4));
      }
    };
    cluster.add_group({1, 2, 3});
    crash_some(milliseconds(seed % 2 == 0 ? 6 : 400));
    ASSERT_TRUE(cluster.settles_on({1, 2, 3})) << "seed " << seed;
    ASSERT_EQ(cluster.ask(4, "incr", {"counter"}), ":1\r\n");
    cluster.move_group({4, 2, 3}, 2);
    crash_some(milliseconds(400));
    ASSERT_TRUE(cluster.run_until([&] { return cluster.at(1)->groups.held_here().empty(); }));
    cluster.simulation.run_for(microseconds(300) * static_cast<int64_t>(seed));
    restart(cluster, 1);
    ASSERT_TRUE(cluster.settles_on({4, 2, 3})) << "seed " << seed;
    EXPECT_EQ(cluster.files_of_groups(1), 0);
    EXPECT_EQ(cluster.ask(1, "incr", {"counter"}), ":2\r\n");
  }
}

TEST(Replicas, ANewOneWaitsForRoomOnAFullDisk) {
  for (const uint64_t room_kib : {0, 4, 12, 40}) {
    GroupsCluster cluster(4);
    ASSERT_TRUE(cluster.founds({1, 2, 3}));
    sim::SimDisk& disk = cluster.simulation.disk(NodeId(4));
    disk.set_capacity(disk.used_bytes() + (room_kib << 10));
    cluster.move_group({4, 2, 3}, 2);
    cluster.simulation.run_for(seconds(2));
    ASSERT_EQ(cluster.simulation.stop_reason(NodeId(4)), std::nullopt);
    disk.set_capacity(sim::DiskOptions().capacity_bytes);
    ASSERT_TRUE(cluster.settles_on({4, 2, 3})) << room_kib;
  }
}

TEST(Replicas, WhatIsLeftOfOneThatWasBeingDeletedNeverRunsAgain) {
  GroupsCluster cluster(2);
  cluster.add_group({1});
  cluster.move_group({2}, 1);
  const sim::SimDisk& disk = cluster.simulation.disk(NodeId(1));
  ASSERT_TRUE(
      cluster.run_until([&] { return disk.exists("g2-removed") && !disk.exists("g2-members"); }));
  cluster.simulation.crash(NodeId(1), {.kind = sim::CrashKind::process});
  ASSERT_TRUE(disk.exists("g2-state"));
  cluster.simulation.start(NodeId(1));
  EXPECT_TRUE(cluster.at(1)->groups.held_here().empty());
  EXPECT_TRUE(cluster.run_until([&] { return cluster.files_of_groups(1) == 0; }));
}

TEST(Replicas, OneThatWasRemovedWhileItWasAwayFindsThatOutFromStrangers) {
  GroupsCluster cluster(6);
  cluster.add_group({1, 2, 3});
  ASSERT_EQ(cluster.ask(4, "incr", {"counter"}), ":1\r\n");
  cluster.simulation.crash(NodeId(1));
  cluster.move_group({4, 5, 6}, 4);
  ASSERT_TRUE(cluster.settles_on({4, 5, 6}));
  const Term term = cluster.at(4)->groups.status_of(GroupsCluster::group)->status.term;
  cluster.simulation.start(NodeId(1));
  ASSERT_EQ(cluster.at(1)->groups.held_here().size(), 1);
  ASSERT_TRUE(cluster.settles_on({4, 5, 6}));
  EXPECT_EQ(cluster.files_of_groups(1), 0);
  EXPECT_EQ(cluster.ask(1, "incr", {"counter"}), ":2\r\n");
  EXPECT_EQ(cluster.at(4)->groups.status_of(GroupsCluster::group)->status.term, term);
}

TEST(Replicas, NoneIsGivenUpWhileItsSuccessorIsDown) {
  GroupsCluster cluster(5);
  ASSERT_TRUE(cluster.founds({1, 2, 3}));
  cluster.simulation.crash(NodeId(4));
  cluster.move_group({1, 2, 4}, 1);
  cluster.simulation.run_for(seconds(4));
  EXPECT_NE(node::live_state(cluster.at(3)->groups.find(GroupsCluster::group)), nullptr);
  EXPECT_EQ(cluster.at(1)->groups.map()->find(GroupsCluster::group)->members, node_ids({1, 2, 3}));
  cluster.simulation.start(NodeId(4));
  EXPECT_TRUE(cluster.settles_on({1, 2, 4}));
}

TEST(Replicas, TheyNoteTheCommandThatTheyApplyForTheCrashRecord) {
  node::Applying applying;
  GroupsCluster cluster(1);
  cluster.options.replica.applying = &applying;
  uint16_t command = 0;
  cluster.options.replica.after_apply = [&](const Entry& entry) {
    if (entry.bytes.view().find("counter") != std::string::npos) command = applying.command;
  };
  cluster.restart(1);
  ASSERT_TRUE(cluster.founds({1}));
  ASSERT_EQ(cluster.ask(1, "incr", {"counter"}), ":1\r\n");
  EXPECT_EQ(command, state::find_command("incr")->number);
}

TEST(Replicas, AWipedNodeGetsItsReplicaBack) {
  GroupsCluster cluster(3);
  cluster.add_group({1, 2, 3});
  ASSERT_EQ(cluster.ask(2, "incr", {"counter"}), ":1\r\n");
  cluster.restart_empty(1);
  ASSERT_TRUE(cluster.settles_on({1, 2, 3}));
  EXPECT_EQ(cluster.ask(1, "incr", {"counter"}), ":2\r\n");
}

TEST(Replicas, FoundersThatHaveAllLostTheirDataDoNotFoundTheGroupAgain) {
  GroupsCluster cluster(3);
  cluster.add_group({3});
  ASSERT_EQ(cluster.ask(1, "incr", {"counter"}), ":1\r\n");
  cluster.restart_empty(3);
  ASSERT_TRUE(cluster.run_until([&] { return !cluster.at(3)->groups.held_here().empty(); }));
  EXPECT_EQ(cluster.ask(1, "incr", {"counter"}),
            "-CLUSTERDOWN not executed: no majority (group 2)\r\n");
  EXPECT_EQ(cluster.lines_with("group 2: bootstrapping"), 1);
}

TEST(Replicas, TheyServeAfterARestartAlthoughTheControlGroupHasNoMajority) {
  GroupsCluster cluster(5);
  cluster.add_group({1, 2, 3});
  cluster.change_map(1, [](state::ShardMap& map) {
    map.pins = {{"secret", GroupsCluster::group}};
  });
  ASSERT_TRUE(cluster.settles_on({1, 2, 3}));
  ASSERT_EQ(cluster.ask(1, "incr", {"counter"}), ":1\r\n");
  cluster.simulation.run_for(seconds(1));
  for (uint64_t id = 1; id <= 5; ++id) cluster.simulation.crash(NodeId(id));
  EXPECT_EQ(cluster.simulation.disk(NodeId(1)).content("shards").find("secret"), std::string::npos);
  for (uint64_t id = 1; id <= 2; ++id) cluster.simulation.start(NodeId(id));
  EXPECT_EQ(cluster.ask(1, "incr", {"counter"}), ":2\r\n");
  EXPECT_TRUE(cluster.at(1)->groups.map()->pins.empty());
  cluster.simulation.start(NodeId(3));
  EXPECT_TRUE(cluster.run_until([&] { return !cluster.at(1)->groups.map()->pins.empty(); }));
}

TEST(Replicas, AGroupThatHasLeftTheMapIsDeletedAndItsKeysHaveMoved) {
  GroupsCluster cluster(3);
  ASSERT_TRUE(cluster.founds({1, 2, 3}));
  cluster.simulation.run_for(seconds(1));
  cluster.simulation.crash(NodeId(3));
  cluster.change_map(1, [](state::ShardMap& map) { map.groups.pop_back(); });
  ASSERT_TRUE(cluster.run_until(
      [&] { return cluster.files_of_groups(1) + cluster.files_of_groups(2) == 0; }));
  cluster.simulation.start(NodeId(3));  // with the map that it had
  const std::string reply = cluster.ask(3, "incr", {"counter"});
  const auto outcome = state::decode_answer<state::RoutedOutcome>(Payload::copy_of(reply));
  ASSERT_TRUE(outcome) << reply;
  EXPECT_EQ(outcome->refusal, state::Refusal::moved);
  EXPECT_TRUE(cluster.run_until([&] { return cluster.files_of_groups(3) == 0; }));
}

TEST(Replicas, ADrainedNodeGivesUpItsLeadershipsUntilTheDrainIsUndone) {
  GroupsCluster cluster(3);
  ASSERT_TRUE(cluster.founds({1, 2, 3}));
  const auto& change = *state::command_by_number(state::change_drains_number);
  const std::string identity = cluster.at(1)->control->cluster().text();
  cluster.await(cluster.send(2, state::control_group, change, {"drain", identity, "1", "10"}));
  ASSERT_TRUE(cluster.run_until([&] { return cluster.leader() == 2; }));
  EXPECT_FALSE(cluster.run_until([&] { return cluster.leader() != 2; }, seconds(3)));
  cluster.await(cluster.send(2, state::control_group, change, {"undrain", identity, "1"}));
  EXPECT_TRUE(cluster.settles_on({1, 2, 3}));
}

}  // namespace
}  // namespace coterie::shard::testing
