// Whole nodes, from the Gateway down: a cluster becomes sharded while its clients work.
#include <set>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {
namespace {

class WholeNodes : public ::testing::Test, public NodeCluster {
 protected:
  static constexpr uint64_t nodes = 4;

  WholeNodes()
      : NodeCluster({.nodes = nodes,
                     .address = "host{}:1",
                     .limits = [](node::NodeOptions& all) { all.log.segment_bytes = 64u << 10; },
                     .adjust =
                         [this](node::NodeOptions& own) {
                           own.replica.after_apply = [this, id = own.node](const Entry& entry) {
                             if (entry.bytes.view().contains("takes long"))
                               simulation.node(id).work(seconds(12));
                           };
                         }}) {}

  // On another connection than ask().
  static Request get(std::string_view key, bool stale = false) {
    return [=](node::Node& node) {
      return node.router().read({2}, *state::find_command("get"), 0, {&key, 1}, stale, {});
    };
  }
  // One data group, so one node has no replica.
  void begin_to_shard() {
    ASSERT_EQ(ask(1, {"set", "key", "value"}), "+OK\r\n");
    change({});
  }
  bool all_slots_have_moved() {
    for (uint64_t id = 1; id <= nodes; ++id) {
      const state::ShardMap* map = node(id).groups().map();
      if (map == nullptr || !map->groups[0].slots.empty() ||
          node(id).groups().leader(group) != map->groups[1].nodes[0])
        return false;
    }
    return true;
  }
  void shard() {
    begin_to_shard();
    ASSERT_TRUE(simulation.run_until([&] { return all_slots_have_moved(); }, seconds(60)));
    leader_ = node(1).groups().leader(group).value;
    for (uint64_t id = 1; id <= nodes; ++id) {
      if (id != leader_) (node(id).groups().held_here().empty() ? outsider_ : follower_) = id;
    }
  }

  static constexpr GroupId group{2};
  uint64_t leader_ = 0, follower_ = 0, outsider_ = 0;
};

TEST_F(WholeNodes, HoldOnlyTheControlGroupUntilTheyAreSharded) {
  ASSERT_EQ(ask(1, {"set", "key", "value"}), "+OK\r\n");
  EXPECT_EQ(node(1).held_groups().size(), 1);
  shard();
  EXPECT_EQ(node(outsider_).held_groups().size(), 1);
  const node::GroupMap& held = node(leader_).held_groups();
  ASSERT_EQ(held.size(), 2);
  const std::vector<node::MemberStatus> members = held.at(group)->status().members;
  EXPECT_EQ(members.size(), 3);
  for (const node::MemberStatus& member : members) EXPECT_EQ(member.peer_address, "");
}

TEST_F(WholeNodes, KeepTheOrderOfAConnectionWhileTheClusterIsSharded) {
  ASSERT_EQ(ask(1, {"set", "key", "value"}), "+OK\r\n");
  send(1, [](node::Node& node) { return node.shards()->change({}); });
  std::vector<Answer> answers;
  while (!all_slots_have_moved()) {
    ASSERT_LT(answers.size(), 5'000);
    answers.push_back(send(2, [&](node::Node&) { return at(2)->write(1, {"incr", "counter"}); }));
    simulation.run_for(answers.size() < 50 ? microseconds(100) : milliseconds(20));
  }
  for (size_t i = 0; i < answers.size(); ++i)
    ASSERT_EQ(await(answers[i]), fmt::format(":{}\r\n", i + 1));
  EXPECT_TRUE(simulation.run_until([&] { return node(3).status().keys == 2; }, seconds(2)));
}

TEST_F(WholeNodes, RepeatAReadAtTheNextLeader) {
  shard();
  simulation.pause(NodeId(leader_));
  EXPECT_EQ(ask(outsider_, get("key")), "$5\r\nvalue\r\n");
}

TEST_F(WholeNodes, DoNotBelieveALeaderThatWasCutOffTogetherWithThem) {
  shard();
  simulation.partition({NodeId(leader_), NodeId(outsider_)});
  EXPECT_EQ(ask(outsider_, get("key")), "-CLUSTERDOWN not executed: no majority (group 2)\r\n");
  EXPECT_EQ(ask(leader_, get("key", true)), "$5\r\nvalue\r\n");
}

TEST_F(WholeNodes, ReadFromTheirOwnReplicaAndCountIt) {
  shard();
  simulation.run_for(seconds(1));
  const auto hits_at = [&](uint64_t id) {
    return node::live_state(node(id).groups().find(group))->data().activity->counters.hits;
  };
  const uint64_t before = hits_at(leader_);
  for (const std::string_view value : {"1", "2", "3"}) {
    ASSERT_EQ(ask(leader_, {"set", "key", value}), "+OK\r\n");
    EXPECT_EQ(ask(follower_, get("key")), fmt::format("$1\r\n{}\r\n", value));
  }
  EXPECT_EQ(ask(follower_, get("key", true)), "$1\r\n3\r\n");
  EXPECT_EQ(hits_at(leader_), before);
  EXPECT_EQ(at(follower_)->activity.counters.hits, 4);
}

TEST_F(WholeNodes, DoNotReadFromAReplicaThatHasJustBeenCutOff) {
  shard();
  simulation.run_for(seconds(1));
  simulation.partition({NodeId(follower_)});
  ASSERT_EQ(ask(leader_, {"set", "key", "newer"}), "+OK\r\n");
  const Answer read = send(follower_, get("key"));
  simulation.run_for(seconds(2));
  EXPECT_EQ(node(follower_).groups().find(group)->pending_bytes(), 0)
      << "it waits for the leader instead";
  simulation.heal();
  EXPECT_EQ(await(read), "$5\r\nnewer\r\n");
}

TEST_F(WholeNodes, KeepTheBoundsOfStaleReadsWithoutALeader) {
  shard();
  const auto token_of = [&](uint64_t id) {
    node::ReadBounds bounds;
    bounds.after_in_groups = node(id).router().group_indexes().value();
    return bounds;
  };
  const auto read = [&](uint64_t id, const node::ReadBounds& bounds) {
    return ask(id, [shared = std::make_shared<const node::ReadBounds>(bounds)](node::Node& node) {
      const std::string_view key = "key";
      return node.router().read({.connection = 2, .bounds = &shared}, *state::find_command("get"),
                                0, {&key, 1}, true, {});
    });
  };
  const node::ReadBounds older = token_of(leader_);
  simulation.run_for(seconds(1));
  simulation.partition({NodeId(follower_), NodeId(outsider_)});
  ASSERT_EQ(ask(leader_, {"set", "key", "newer"}), "+OK\r\n");
  for (const uint64_t id : {outsider_, follower_}) {
    EXPECT_EQ(read(id, older), "$5\r\nvalue\r\n");
    EXPECT_TRUE(read(id, token_of(leader_)).starts_with("-STALE"));
    node::ReadBounds bounds;
    bounds.staleness = seconds(100);
    EXPECT_EQ(read(id, bounds), "$5\r\nvalue\r\n");
    bounds.staleness = milliseconds(500);
    EXPECT_TRUE(read(id, bounds).starts_with("-STALE"));
  }
}

TEST_F(WholeNodes, ReadElsewhereWhileTheirReplicaDoubtsThatItIsAMember) {
  shard();
  simulation.run_for(seconds(1));
  ASSERT_EQ(save(follower_), "+OK\r\n");
  // As when the map has moved the replica away, and its leader does not speak to it any more.
  simulation.partition({NodeId(follower_)});
  restart(follower_);
  const auto replica = [&] { return node(follower_).groups().find(group); };
  ASSERT_TRUE(simulation.run_until(
      [&] {
        return simulation.running(NodeId(follower_)) && replica() != nullptr &&
               node(follower_).groups().summary(group).has_keys;
      },
      seconds(1)));
  ASSERT_TRUE(replica()->doubts_membership());
  const Answer read = send(follower_, get("key", true));
  simulation.run_for(milliseconds(20));
  simulation.heal();
  EXPECT_EQ(await(read), "$5\r\nvalue\r\n");
}

TEST_F(WholeNodes, HearOfTheFirstChangeAfterTheyHaveAwaitedReports) {
  shard();
  simulation.run_for(milliseconds(2'300));
  at(outsider_)->activity.lists_accesses = true;
  ASSERT_EQ(ask(outsider_, [](node::Node& node) { return node.router().await_reports(); }),
            "+OK\r\n");
  ASSERT_EQ(ask(leader_, {"set", "key", "newer"}), "+OK\r\n");
  simulation.run_for(seconds(1));
  EXPECT_EQ(std::ranges::count(at(outsider_)->activity.accesses, "key", &state::KeyAccess::key), 1);
}

TEST_F(WholeNodes, UseTheLeasesOfFollowers) {
  shard();
  for (uint64_t id = 1; id <= nodes; ++id)
    node(id).set_parameters({.read_leases = node::NodeParameters::ReadLeases::all});
  simulation.run_for(seconds(1));
  for (int i = 0; i < 200; ++i) {
    ASSERT_EQ(ask(follower_, get("key")), "$5\r\nvalue\r\n");
    simulation.run_for(milliseconds(5));
  }
  EXPECT_GT(node::inspect(node(follower_).groups().find(group))->leased_rounds(), 100);
}

TEST_F(WholeNodes, RefuseAReadThatNamesANewerCatalog) {
  shard();
  for (const bool stale : {false, true}) {
    Reply reply;
    simulation.poke(NodeId(follower_), [&] {
      const std::string_view key = "key";
      const GroupRead read{state::find_command("get"), 0, {&key, 1}, {}, stale, UINT64_MAX};
      node(follower_).groups().read(group, read, [&](Reply answer) { reply = std::move(answer); });
    });
    ASSERT_TRUE(simulation.run_until([&] { return !reply.empty(); }, seconds(1)));
    const auto outcome = state::decode_answer<state::RoutedOutcome>(reply);
    EXPECT_TRUE(outcome && outcome->refusal == state::Refusal::behind) << reply.view();
  }
}

TEST_F(WholeNodes, PauseReadsWhoseRepliesTheNetworkCannotCarrySoFast) {
  shard();
  const std::string value(1u << 20, 'v');
  ASSERT_EQ(ask(outsider_, {"set", "large", value}), "+OK\r\n");
  sim::LinkOptions slow;
  slow.bytes_per_second = 50'000'000;
  simulation.link(NodeId(leader_), NodeId(outsider_)).set_options(slow);
  node::Ticket last = 0;
  const Answer first = send(outsider_, [&](node::Node& node) {
    const node::Ticket ticket = get("large")(node);
    for (int i = 1; i < 48; ++i) last = get("large")(node);
    return ticket;
  });
  const node::Group& served = *node(leader_).groups().find(group);
  const state::Activity& reads = *node::live_state(served)->data().activity;
  simulation.run_for(milliseconds(20));
  EXPECT_GT(reads.counters.hits, 30);
  EXPECT_LT(reads.counters.hits, 40);
  EXPECT_TRUE(await({this, outsider_, last}).ends_with(value + "\r\n"));
  EXPECT_TRUE(await(first).ends_with(value + "\r\n"));
}

// First the leader applies the entry, and then the followers, for whom the next write waits.
TEST_F(WholeNodes, WaitForAGroupThatIsBusyForLongerThanTheTimeout) {
  shard();
  const auto term = [&] { return node(outsider_).groups().status_of(group)->status.term; };
  const Term before = term();
  EXPECT_EQ(ask(outsider_, {"set", "key", "takes long"}), "+OK\r\n");
  EXPECT_EQ(ask(outsider_, {"incr", "counter"}), ":1\r\n");
  EXPECT_EQ(term(), before);
}

TEST_F(WholeNodes, HearOfExpiredKeysInFewMessages) {
  shard();
  constexpr uint64_t keys = 60;
  for (uint64_t i = 0; i < keys; ++i) {
    const std::string key = std::to_string(i), lifetime = std::to_string(5'000 + 5 * i);
    ASSERT_EQ(ask(follower_, {"set", key, "value", "PX", lifetime}), "+OK\r\n");
  }
  std::set<uint64_t> counts;
  const auto all_are_counted = [&] {
    return *counts.insert(at(outsider_)->activity.counters.expired).first == keys;
  };
  EXPECT_TRUE(simulation.run_until(all_are_counted, seconds(10)));
  EXPECT_LT(counts.size(), keys / 2);
}

TEST_F(WholeNodes, SaveAllTheirReplicasBeforeTheyAnswer) {
  shard();
  simulation.run_for(seconds(5));  // until the map has stopped changing
  const auto changes = [&] { return node(leader_).status().saves.changes; };
  const raft::Raft& raft = node::inspect(node(leader_).groups().find(group))->raft();
  EXPECT_LT(changes(), 1'000'000);
  ASSERT_EQ(save(leader_), "+OK\r\n");
  const std::string value(4u << 20, 'v');
  ASSERT_EQ(ask(leader_, {"set", "large", value}), "+OK\r\n");
  ASSERT_EQ(ask(leader_, {"incr", "counter"}), ":1\r\n");
  const Index written = node::live_state(node(leader_).groups().find(group))->applied();
  EXPECT_GT(changes(), 0);
  EXPECT_EQ(save(leader_), "+OK\r\n");
  EXPECT_GE(raft.snapshot().index, written);
  EXPECT_EQ(changes(), 0);
}

TEST_F(WholeNodes, SaveAlthoughAGroupIsDroppedMeanwhile) {
  shard();
  simulation.run_for(seconds(10));  // until the map has stopped changing
  change({});
  simulation.run_for(seconds(10));
  change({.kind = node::ShardChange::Kind::remove, .group = group});
  ASSERT_TRUE(simulation.run_until(
      [&] { return node(leader_).groups().map()->find(group) == nullptr; }, seconds(60)));
  simulation.stall_disk(NodeId(leader_));
  const Answer ticket = send(leader_, [](node::Node& node) { return node.save().value(); });
  simulation.run_for(seconds(6));
  simulation.resume_disk(NodeId(leader_));
  EXPECT_EQ(await(ticket), "+OK\r\n");
}

TEST_F(WholeNodes, ClaimSyncedCopiesOnlyIfEveryWriteIsSynced) {
  shard();
  EXPECT_EQ(node(outsider_).count_replicas(true).text(), "*2\r\n:1\r\n:1\r\n");
  options.log.fsync = store::FsyncMode::never;
  restart(outsider_);
  ASSERT_EQ(ask(outsider_, {"incr", "counter"}), ":1\r\n");
  EXPECT_EQ(node(outsider_).count_replicas(true).text(), "*2\r\n:0\r\n:0\r\n");
  EXPECT_EQ(node(outsider_).count_replicas(false).text(), ":1\r\n");
}

TEST_F(WholeNodes, HandTheirGroupsOverWhenTheyStop) {
  shard();
  bool ended = false;
  simulation.poke(NodeId(leader_), [&] { node(leader_).shut_down([&] { ended = true; }); });
  ASSERT_TRUE(simulation.run_until([&] { return ended; }, seconds(1)));
  simulation.crash(NodeId(leader_));
  const Instant asked_at = simulation.now();
  EXPECT_EQ(ask(outsider_, {"incr", "counter"}), ":1\r\n");
  EXPECT_LT(simulation.now() - asked_at, options.replica.raft.election_timeout_min / 2);
}

node::Ticket await_backlog(node::Node& node) { return node.control().await_eventual({}); }

node::Ticket set_eventually(node::Node& node) {
  const std::string_view args[] = {"key", "other"};
  return node.control().write_eventually(*state::find_command("set"), 0, args, {}, "default");
}

TEST_F(WholeNodes, ApplyEventualWritesWhileSlotsMove) {
  begin_to_shard();
  ASSERT_FALSE(ask(1, set_eventually).starts_with('-'));
  EXPECT_EQ(ask(1, await_backlog), "*2\r\n:0\r\n:0\r\n");
  EXPECT_EQ(ask(2, get("key")), "$5\r\nother\r\n");
}

TEST_F(WholeNodes, KeepEventualWritesUntilThereIsRoom) {
  shard();
  ASSERT_EQ(ask(4, {"set", "key", "value"}), "+OK\r\n");
  ASSERT_EQ(ask(4, {numbered(state::number::configure), "maxmemory", "1"}), "+OK\r\n");
  ASSERT_FALSE(ask(4, set_eventually).starts_with('-'));
  ASSERT_TRUE(simulation.run_until(
      [&] { return node(4).status().eventual.waits_for.starts_with("OOM"); }, seconds(10)));
  ASSERT_EQ(ask(4, {numbered(state::number::configure), "maxmemory", "0"}), "+OK\r\n");
  EXPECT_EQ(ask(4, await_backlog), "*2\r\n:0\r\n:0\r\n");
  EXPECT_EQ(ask(2, get("key")), "$5\r\nother\r\n");
}

TEST_F(WholeNodes, HearWhichSlotsAreLarge) {
  shard();
  ASSERT_EQ(ask(1, {"setrange", "large", "999999", "x"}), ":1000000\r\n");
  simulation.run_for(seconds(2));
  const auto large = node(outsider_).shards()->group_status(group).large_slots;
  ASSERT_EQ(large.size(), 1u);
  EXPECT_EQ(large[0].slot, state::key_slot("large"));
  EXPECT_NEAR(static_cast<double>(large[0].bytes), 1e6, 1e5);
}

TEST_F(WholeNodes, HearOfChangedKeysWhileTheirClientsTrackSome) {
  shard();
  state::Activity& tracking = at(outsider_)->activity;
  tracking.lists_accesses = true;
  ask(outsider_, get("key"));
  ASSERT_EQ(ask(follower_, {"set", "key", "new"}), "+OK\r\n");
  ask(outsider_, get("other"));
  EXPECT_TRUE(std::ranges::any_of(tracking.accesses, [](const state::KeyAccess& one) {
    return one.kind == state::KeyAccess::Kind::changed && one.key == "key";
  }));
}

}  // namespace
}  // namespace coterie::shard
