// Whole nodes after `coterie recover`, and after a lost group was removed.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "coterie/base/random.h"
#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/host/testing/restore_test_util.h"
#include "coterie/server/journal/redo.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/sharding/after_loss.h"
#include "coterie/server/state/sharding/slot_import.h"

namespace coterie::shard::testing {
namespace {

// Three nodes that all hold the groups 2 and 3. The tag {b} is in the first, and {a} in the second.
class AfterALoss : public ::testing::Test {
 protected:
  using Files = node::testing::Directory;
  using Change = node::ShardChange::Kind;

  void SetUp() override { found(1); }
  void found(uint64_t seed) {
    cluster.reset();
    cluster.emplace(
        for_shards(3, seed, [](auto& options) { options.log.segment_bytes = 64u << 10; }));
    ASSERT_TRUE(cluster->settles_after({.count = 2}));
    ASSERT_EQ(run({"mset", "{a}", "1", "{b}", "2"}), "+OK\r\n");
    pass(seconds(1));
  }
  std::string run(const std::vector<std::string>& words) { return cluster->ask(words); }
  NodeGroups& groups(uint64_t id = 1) { return cluster->node(id).groups(); }
  const state::ShardState& shard_of(uint64_t group) {
    return *node::live_state(groups().find(GroupId(group)))->data().shard;
  }
  int64_t new_token(const std::string& key) {
    return std::stoll(run({"set", key, "holder", "TOKEN"}).substr(1));
  }
  // As `coterie serve` does, it starts a node again that has stopped to give its replica up.
  void pass(Duration time) {
    sim::Simulation& simulation = cluster->simulation;
    for (const Instant end = simulation.now() + time; simulation.now() < end;) {
      simulation.run_for(milliseconds(100));
      for (const NodeId id : simulation.nodes()) {
        if (!simulation.running(id) && stop_reason(id.value).find("given up") != std::string::npos)
          simulation.start(id);
      }
    }
  }
  std::string stop_reason(uint64_t id) {
    return cluster->simulation.stop_reason(NodeId(id)).value_or("");
  }
  // So that node 1 applies the entries of a transaction one by one, even as a follower.
  void slow_the_network() {
    sim::LinkOptions slow;
    slow.delay = sim::Delay::uniform(milliseconds(9), milliseconds(11));
    cluster->simulation.set_links(slow);
  }
  void begin_to_move(std::string_view key, uint64_t to) {
    const uint16_t slot = state::key_slot(key);
    cluster->change({.kind = Change::move, .group = GroupId(to), .slots = {slot, slot}});
  }
  void move_slot_of(std::string_view key, uint64_t to) {
    begin_to_move(key, to);
    ASSERT_TRUE(cluster->settles());
    pass(seconds(1));
  }

  static uint64_t group_of(const std::string& file) {
    const auto parsed = parse_file_of_group(file);
    return parsed ? parsed->first.value : 1;
  }
  // Without a journal, which has records of all groups.
  Files files_at(uint64_t id) {
    sim::SimDisk disk(1);
    disk.copy_files(cluster->simulation.disk(NodeId(id)));
    if (const auto redo = journal::read_journal(disk).value())
      journal::carry_out(disk, *redo, [](const Result<void>& done) { EXPECT_TRUE(done); });
    disk.run_completions();
    return node::testing::files_of(disk);
  }
  Files copy_of(uint64_t group, uint64_t id = 1) {
    Files files = files_at(id);
    std::erase_if(files, [&](const auto& file) { return group_of(file.first) != group; });
    return files;
  }
  // Restarts the node with other files for these groups.
  void replace(uint64_t id, const std::map<uint64_t, Files>& replicas) {
    cluster->simulation.crash(NodeId(id), {.kind = sim::CrashKind::process});
    Files all = files_at(id);
    std::erase_if(all, [&](const auto& file) { return replicas.contains(group_of(file.first)); });
    for (const auto& [group, files] : replicas) all.insert(files.begin(), files.end());
    node::testing::restore(*cluster, id, all);
  }
  Files recovered(uint64_t group, const Files& copy, Index skipped = {}) {
    return node::testing::recovered(copy, groups().now().wall, ++recoveries_, GroupId(group),
                                    skipped);
  }
  // Node 1 goes on from these copies. Node 3 has given its replicas up, and node 2 still runs its own.
  // `skipped`: an entry of group 2.
  void go_on_from(std::map<uint64_t, Files> copies, Index skipped = {}) {
    std::map<uint64_t, Files> given_up;
    for (auto& [group, files] : copies) {
      files = recovered(group, files, group == 2 ? skipped : Index());
      given_up[group] = copy_of(group, 3);
      std::erase_if(given_up[group], [](const auto& one) { return one.first.ends_with("state"); });
    }
    replace(3, given_up);
    replace(1, copies);
    pass(seconds(10));
    expect_whole();
  }
  void expect_whole() {
    for (const uint64_t id : {1, 2, 3})
      ASSERT_TRUE(cluster->simulation.running(NodeId(id))) << stop_reason(id);
    ASSERT_TRUE(cluster->settles()) << cluster->health()->pending[0];
    pass(seconds(3));
    for (const state::GroupRecord& group : groups().map()->groups) {
      for (const uint64_t id : {1, 2, 3})
        ASSERT_NE(node::live_state(groups(id).find(group.id)), nullptr) << "node " << id;
      EXPECT_EQ(state::slot_ranges_text(state::ranges_of(shard_of(group.id.value).owned)),
                state::slot_ranges_text(group.slots));
      EXPECT_EQ(shard_of(group.id.value).locks.all().size(), 0u);
    }
    write_through_node_2();
  }
  void write_through_node_2() {
    EXPECT_EQ(cluster->run(2, {"mset", "{a}new", "x", "{b}new", "x"}), "+OK\r\n");
  }
  void expect_both_keys() {
    EXPECT_EQ(run({"mget", "{a}", "{b}"}), "*2\r\n$1\r\n1\r\n$1\r\n2\r\n");
  }

  std::optional<NodeCluster> cluster;

 private:
  uint64_t recoveries_ = 0;
};

TEST_F(AfterALoss, AGroupThatHasMissedAPrefixRuleCatchesUp) {
  std::vector<std::string> exists{"exists"};
  for (int i = 0; i < 10; ++i) run({"set", exists.emplace_back(fmt::format("a{}", i)), "x"});
  pass(seconds(1));
  const Files control = copy_of(1), source = copy_of(2);
  ASSERT_TRUE(cluster->settles_after({.kind = Change::add_prefix, .tag = "a"}));
  ASSERT_NO_FATAL_FAILURE(go_on_from({{2, source}}));
  EXPECT_EQ(run({"dbsize"}), ":15\r\n");  // its old copies of the keys are gone
  ASSERT_NO_FATAL_FAILURE(go_on_from({{1, control}}));
  EXPECT_EQ(run(exists), ":10\r\n");
}

TEST_F(AfterALoss, ADataGroupGoesOnFromOneCopyWithHigherTokens) {
  write_through_node_2();
  pass(seconds(1));
  const Files copy = copy_of(2);
  write_through_node_2();        // its session gets ahead of the copy
  for (int i = 0; i < 6; ++i) {  // node 2 sees terms that the copy lacks
    for (const uint64_t id : {1, 3}) cluster->simulation.crash(NodeId(id));
    pass(seconds(1));
    for (const uint64_t id : {1, 3}) cluster->simulation.start(NodeId(id));
    pass(seconds(2));
  }
  const int64_t token = new_token("{b}lock");
  ASSERT_EQ(run({"set", "{a}later", "kept"}), "+OK\r\n");
  ASSERT_NO_FATAL_FAILURE(go_on_from({{2, copy}}));
  expect_both_keys();
  EXPECT_EQ(run({"exists", "{b}lock"}), ":0\r\n");
  EXPECT_EQ(run({"exists", "{a}later"}), ":1\r\n");
  EXPECT_GT(new_token("{b}lock"), token);
}

TEST_F(AfterALoss, ACopyThatMissedHandoversDropsAndClaimsSlots) {
  const Files copy = copy_of(2);
  move_slot_of("{b}", 3);
  move_slot_of("{a}", 2);
  ASSERT_EQ(run({"incr", "{b}"}), ":3\r\n");
  ASSERT_NO_FATAL_FAILURE(go_on_from({{2, copy}}));
  EXPECT_EQ(run({"mget", "{a}", "{b}"}), "*2\r\n_\r\n$1\r\n3\r\n");
  EXPECT_EQ(run({"once", "client", "1", "incr", "{a}"}), ":1\r\n");
}

TEST_F(AfterALoss, ATargetThatMissedOnlyTheHandoverKeepsWhatHadArrived) {
  slow_the_network();
  begin_to_move("{a}", 2);
  ASSERT_TRUE(cluster->run_until([&] {
    return state::import_footprint(node::live_state(groups().find(GroupId(2)))->data()).nominal > 0;
  }));
  const Files copy = copy_of(2);
  ASSERT_TRUE(cluster->settles());
  pass(seconds(1));
  ASSERT_NO_FATAL_FAILURE(go_on_from({{2, copy}}));
  expect_both_keys();
}

TEST_F(AfterALoss, ASlotStaysWithTheOnlyCopyOfItsKeys) {
  const Files source = copy_of(2), target = copy_of(3);
  move_slot_of("{b}", 3);
  ASSERT_NO_FATAL_FAILURE(go_on_from({{2, source}, {3, target}}));
  expect_both_keys();
}

TEST_F(AfterALoss, TheControlGroupLearnsOfSlotsAndGroupsThatItMissed) {
  const Files copy = copy_of(1);
  ASSERT_TRUE(cluster->settles_after({.count = 1}));
  move_slot_of("{a}", 4);
  move_slot_of("{b}", 3);
  ASSERT_NO_FATAL_FAILURE(go_on_from({{1, copy}}));
  expect_both_keys();
  EXPECT_EQ(groups().map()->groups.size(), 4u);
}

TEST_F(AfterALoss, TheGroupsTakeTheCatalogOfARecoveredControlGroup) {
  const auto define = [&](int answer) {
    const std::string source = fmt::format(
        "#!lua name=x\nredis.register_function('answer', function() return {} end)", answer);
    run({"function", "load", "replace", source});
  };
  const Files copy = copy_of(1);
  for (const int answer : {1, 2}) define(answer);
  ASSERT_NO_FATAL_FAILURE(go_on_from({{1, copy}}));
  define(3);
  EXPECT_EQ(run({"fcall", "answer", "1", "{a}"}), ":3\r\n");
}

TEST_F(AfterALoss, AllGroupsGoOnFromCopiesOfDifferentMoments) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    found(seed);
    Random random(seed);
    slow_the_network();
    begin_to_move("{a}", 2);
    std::map<uint64_t, Files> copies;
    for (uint64_t i = 0; i < 3; ++i) {
      cluster->post(1, 10 + i, {"mset", "{d}x", "1", "{b}x", "1"});
      cluster->post(1, 20 + i, {"copy", "{b}", "{d}y", "replace"});
      cluster->simulation.run_for(microseconds(static_cast<int64_t>(random.below(200'000))));
      copies[1 + (seed + i) % 3] = copy_of(1 + (seed + i) % 3);
    }
    ASSERT_NO_FATAL_FAILURE(go_on_from(copies));
    EXPECT_EQ(run({"get", "{b}"}), "$1\r\n2\r\n");
  }
}

TEST_F(AfterALoss, ASkippedEntryLeavesTheOtherWritesOfItsGroup) {
  ASSERT_EQ(run({"set", "{b}poison", "x"}), "+OK\r\n");
  const Index index =
      node::live_state(groups(groups().leader(GroupId(2)).value).find(GroupId(2)))->applied();
  ASSERT_EQ(run({"set", "{b}later", "x"}), "+OK\r\n");
  pass(seconds(1));
  ASSERT_NO_FATAL_FAILURE(go_on_from({{2, copy_of(2)}}, index));
  EXPECT_EQ(run({"mget", "{b}poison", "{b}later"}), "*2\r\n_\r\n$1\r\nx\r\n");
}

TEST_F(AfterALoss, NoResolverRepeatsTheSkippedStepsOfATransaction) {
  slow_the_network();
  // Both votes stand in the logs, and the entry that applies the steps is the last one of group 2.
  cluster->post(1, 9, {"mset", "{a}poison", "x", "{b}poison", "x"});
  const state::State& own = *node::live_state(groups().find(GroupId(2)));
  const uint64_t keys = own.keys();
  ASSERT_TRUE(cluster->run_until([&] { return own.keys() > keys; }));
  ASSERT_NO_FATAL_FAILURE(go_on_from({{2, copy_of(2)}, {3, copy_of(3)}}, own.applied()));
  EXPECT_EQ(run({"mget", "{a}poison", "{b}poison"}), "*2\r\n$1\r\nx\r\n_\r\n");
}

TEST_F(AfterALoss, ANeedlessRecoveryStopsOnlyItsOwnNode) {
  for (const uint64_t group : {2, 1}) {
    found(group);
    const Files copy = recovered(group, copy_of(group, 3));
    ASSERT_EQ(run({"incr", "{b}"}), ":3\r\n");
    replace(3, {{group, copy}});
    pass(seconds(group == 1 ? 35 : 10));
    ASSERT_THAT(stop_reason(3), ::testing::HasSubstr("a majority"));
    EXPECT_EQ(run({"incr", "{b}"}), ":4\r\n");
  }
}

TEST_F(AfterALoss, TheSlotsOfALostGroupBeginEmptyWithHigherTokens) {
  const node::ShardChange removal{
      .kind = Change::remove, .group = GroupId(2), .accepts_loss = true};
  EXPECT_THAT(cluster->ask(1, [&](auto& node) { return node.shards()->change(removal); }),
              ::testing::HasSubstr("has a leader"));
  int64_t token = 0;
  for (int i = 0; i < 30; ++i) token = new_token("{b}lock");
  // A transaction has locks in group 3 when group 2 is lost.
  cluster->post(1, 9, {"mset", "{a}x", "1", "{b}x", "1"});
  ASSERT_TRUE(cluster->run_until([&] { return shard_of(3).locks.holds_any(); }));
  for (const uint64_t id : {1, 2, 3}) replace(id, {{2, {}}});
  pass(seconds(4));
  cluster->change(removal);
  ASSERT_NO_FATAL_FAILURE(expect_whole());
  EXPECT_EQ(run({"mget", "{a}", "{b}"}), "*2\r\n$1\r\n1\r\n_\r\n");
  EXPECT_GT(new_token("{b}lock"), token);
}

TEST_F(AfterALoss, ATransactionWaitsForTheRepairOfItsGroup) {
  slow_the_network();
  const Files copy = recovered(2, copy_of(2));
  for (const uint64_t id : {2, 3}) replace(id, {{2, {}}});
  replace(1, {{2, copy}});
  const auto in_doubt = [&] { return groups().map()->awaits_repair(GroupId(2)); };
  pass(milliseconds(500));
  ASSERT_TRUE(cluster->run_until(in_doubt));
  EXPECT_EQ(run({"mset", "{a}", "3", "{b}", "4"}), "+OK\r\n");
  EXPECT_FALSE(in_doubt());
}

TEST_F(AfterALoss, ClaimedSlotsRaiseTheRevisionToThePresent) {
  state::StateData data = node::live_state(groups().find(GroupId(3)))->data();
  data.now_ms += 1'000;
  state::claim_slots(data, {{0, 0}});
  EXPECT_GE(data.revision, *state::revision_floor_at(data.now_ms));
}

}  // namespace
}  // namespace coterie::shard::testing
