// For tests: simulated clusters whose members change, and a schedule for each of the node's rules.
// The tests of planted bugs run the same schedules.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "coterie/server/host/testing/restore_test_util.h"
#include "coterie/server/node/messages/roster.h"

namespace coterie::node::testing {

class ChangingCluster : public NodeCluster {
 public:
  using Kind = MemberChange::Kind;

  ChangingCluster(uint64_t nodes, uint64_t seed) : NodeCluster(nodes, seed) {
    EXPECT_TRUE(run_until([&] { return whole(); }));
    EXPECT_TRUE(set(1, "key", "value"));
  }

  // The ticket, once the node has taken the request.
  std::shared_ptr<Ticket> begin(uint64_t through, Kind kind, uint64_t id) {
    const auto ticket = std::make_shared<Ticket>(0);
    const MemberChange wanted{kind, NodeId(id), "node" + std::to_string(id) + ":7579"};
    simulation.poke(NodeId(through), [this, ticket, through, wanted] {
      *ticket = at(through)->node()->change_members(wanted);
    });
    return ticket;
  }
  std::string change(uint64_t through, Kind kind, uint64_t id) {
    const auto ticket = begin(through, kind, id);
    if (!run_until([&] { return at(through)->replies.contains(*ticket); })) return "no answer";
    return at(through)->replies[*ticket];
  }
  // Starts an empty node that knows no peer.
  void start_new(uint64_t id) {
    simulation.add_node(NodeId(id), [this, id](world::World& world) {
      NodeOptions own = options;
      own.node = NodeId(id);
      own.named = {{own.node, ""}};
      own.joins = true;
      return std::make_unique<TestNode>(world, own);
    });
  }
  bool comes_to_vote(uint64_t id) {
    return run_until([&] { return replica(id) != nullptr && replica(id)->raft().may_vote(); });
  }
  bool exits_as_removed(uint64_t id) {
    run_until([&] { return !simulation.running(NodeId(id)); }, seconds(10));
    return simulation.stop_reason(NodeId(id)).value_or("").find("was removed") != std::string::npos;
  }
};

inline ::testing::AssertionResult verdict(bool holds, const char* otherwise) {
  return holds ? ::testing::AssertionSuccess() : ::testing::AssertionFailure() << otherwise;
}

inline ::testing::AssertionResult a_node_removed_while_down_stays_out(uint64_t seed) {
  ChangingCluster cluster(3, seed);
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.run_for(seconds(2));
  EXPECT_EQ(cluster.change(1, ChangingCluster::Kind::remove, 3), ":1\r\n");
  cluster.simulation.run_for(seconds(5));
  cluster.simulation.start(NodeId(3));
  if (!cluster.exits_as_removed(3)) return verdict(false, "it goes on after it has met members");
  cluster.simulation.partition({NodeId(3)});
  cluster.simulation.start(NodeId(3));
  return verdict(cluster.exits_as_removed(3), "it has forgotten its removal");
}

// The old data are of a replica that was replaced before the removal, so Raft does not know them.
inline ::testing::AssertionResult an_id_returns_without_its_old_data(uint64_t seed) {
  ChangingCluster cluster(3, seed);
  const Directory old_data = back_up(cluster, 3);
  restore(cluster, 3, {});
  EXPECT_TRUE(cluster.comes_to_vote(3));
  EXPECT_EQ(cluster.change(1, ChangingCluster::Kind::remove, 3), ":1\r\n");
  EXPECT_TRUE(cluster.exits_as_removed(3));
  EXPECT_EQ(cluster.change(1, ChangingCluster::Kind::add, 3), ":1\r\n");
  cluster.simulation.run_for(seconds(5));
  restore(cluster, 3, old_data);
  if (!cluster.exits_as_removed(3)) return verdict(false, "the old data have taken the new seat");
  restore(cluster, 3, {});
  if (!cluster.comes_to_vote(3)) return verdict(false, "the new node is not taken in");
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.start(NodeId(3));
  return cluster.set(3, "key", "after a restart");
}

// Node 1 runs alone, and hears from two members of a cluster of three that has a seat for it.
inline ::testing::AssertionResult only_a_majority_makes_a_lone_node_yield(uint64_t seed) {
  NodeCluster cluster(1, seed);
  cluster.options.claim_patience = seconds(3);
  restore(cluster, 1, {});
  cluster.simulation.run_for(seconds(2));
  if (cluster.replica(1) != nullptr) return verdict(false, "it has not waited for a claim");
  EXPECT_TRUE(cluster.run_until([&] { return cluster.whole(); }));
  EXPECT_TRUE(cluster.set(1, "key", "alone"));
  Roster other{.cluster = {}, .version = 2, .seats = {{NodeId(1)}, {NodeId(2)}, {NodeId(3)}}};
  other.cluster.low = 7;
  other.seats.push_back({.node = NodeId(4), .read_replica = true});
  const auto survives_claim_of = [&](uint64_t id) {
    cluster.simulation.poke(NodeId(1), [&] {
      cluster.at(1)->on_frame(NodeId(id), encode_frame(NodeMessage{RosterNotice{other}})[0]);
    });
    cluster.simulation.run_for(milliseconds(100));
    return cluster.simulation.running(NodeId(1));
  };
  if (!survives_claim_of(2) || !survives_claim_of(2) || !survives_claim_of(4))
    return verdict(false, "it has yielded to one voter");
  if (!cluster.ask(1, "get", {"key"}).value_or("").starts_with("-CLUSTERDOWN"))
    return verdict(false, "it serves in spite of a claim");
  return verdict(!survives_claim_of(3), "it has not yielded to a majority");
}

// Nodes 1 and 2 gain a safeguard, and then node 3 is replaced.
inline ::testing::AssertionResult a_less_protected_node_gets_no_data(uint64_t seed) {
  ChangingCluster cluster(3, seed);
  cluster.options.safeguards = {.has = 1};
  for (const uint64_t id : {1u, 2u}) {
    EXPECT_TRUE(cluster.stop(id));
    cluster.simulation.start(NodeId(id));
    EXPECT_TRUE(cluster.run_until([&] { return cluster.whole(); })) << "beside node 3 without it";
  }
  // At first only the members can know.
  const ReplicaId former = cluster.replica(3)->raft().replica();
  for (const uint64_t id : {1u, 2u}) cluster.simulation.block(NodeId(id), NodeId(3));
  cluster.options.safeguards = {.lacks = 1};
  restore(cluster, 3, {});
  cluster.simulation.run_for(seconds(10));
  if (cluster.replica(1)->raft().membership().find(former) == nullptr)
    return verdict(false, "the members have given it the place of the old replica");
  cluster.simulation.heal();
  cluster.simulation.run_for(seconds(10));
  if (cluster.simulation.running(NodeId(3))) return verdict(false, "it runs without the safeguard");
  cluster.options.safeguards = {};  // it was told to drop it
  cluster.simulation.start(NodeId(3));
  return verdict(cluster.comes_to_vote(3), "it is not taken in after it has dropped it");
}

// A node that has lost its file `members` meets the removal of its predecessor in the log.
inline ::testing::AssertionResult an_old_roster_does_not_bar_a_new_node() {
  Roster old{.cluster = {}, .version = 1, .seats = {{NodeId(1)}, {NodeId(2)}}};
  old.remove(NodeId(2));
  Roster next = old;
  ++next.version;
  next.add({NodeId(2)});
  return verdict(old.bars(NodeId(2), 0) && !old.bars(NodeId(2), next.find(NodeId(2))->generation),
                 "the removal of an id counts against its next holder");
}

inline ::testing::AssertionResult an_uncommitted_removal_stops_nobody(uint64_t seed) {
  ChangingCluster cluster(3, seed);
  const uint64_t leader = cluster.leader(), needed = leader % 3 + 1, leaving = needed % 3 + 1;
  cluster.simulation.pause(NodeId(needed));
  cluster.begin(leader, ChangingCluster::Kind::remove, leaving);
  cluster.simulation.run_for(seconds(5));
  EXPECT_EQ(cluster.replica(leader)->raft().membership().voters(), 2u);
  return verdict(cluster.simulation.running(NodeId(leaving)), "it has left before the commit");
}

// The reply comes to `replies` of that node.
inline void count_eventually(ChangingCluster& cluster, uint64_t id) {
  cluster.simulation.poke(NodeId(id), [&cluster, id] {
    const std::string_view key = "count";
    cluster.at(id)->node()->write_eventually(*state::find_command("incr"), 0, {&key, 1}, {},
                                             "default");
  });
}

// A write arrives just after the leader has begun the removal, and the node reaches nobody again.
inline ::testing::AssertionResult a_leaving_node_accepts_no_write_that_it_may_lose(uint64_t seed) {
  ChangingCluster cluster(3, seed);
  cluster.simulation.run_for(seconds(1));
  const uint64_t leader = cluster.leader(), leaving = leader % 3 + 1;
  cluster.begin(leader, ChangingCluster::Kind::remove, leaving);
  EXPECT_TRUE(cluster.run_until(
      [&] { return cluster.replica(leader)->raft().membership().voters() == 2; }));
  cluster.simulation.partition({NodeId(leaving)});
  auto& replies = cluster.at(leaving)->replies;
  replies.clear();
  count_eventually(cluster, leaving);
  return verdict(cluster.run_until([&] { return !replies.empty(); }) &&
                     replies.begin()->second.starts_with("-TRYAGAIN not stored"),
                 "the write is not refused");
}

inline ::testing::AssertionResult a_late_request_undoes_nothing(uint64_t seed) {
  ChangingCluster cluster(3, seed);
  const uint64_t leader = cluster.leader(), asked = leader % 3 + 1;
  EXPECT_EQ(cluster.change(asked, ChangingCluster::Kind::add, 4), ":1\r\n");
  Payload request;
  cluster.simulation.on_frame([&](NodeId, const std::vector<Payload>& parts) {
    const auto frame = decode_frame(parts.front());
    const auto* message = frame ? std::get_if<NodeMessage>(&*frame) : nullptr;
    if (message != nullptr && std::holds_alternative<MemberRequest>(*message)) request = parts[0];
  });
  EXPECT_EQ(cluster.change(asked, ChangingCluster::Kind::remove, 4), ":1\r\n");
  cluster.simulation.on_frame({});
  EXPECT_EQ(cluster.change(asked, ChangingCluster::Kind::add, 4), ":1\r\n");
  cluster.simulation.poke(NodeId(leader),
                          [&] { cluster.at(leader)->on_frame(NodeId(asked), request); });
  cluster.simulation.run_for(seconds(1));
  return verdict(cluster.at(leader)->node()->roster().find(NodeId(4)) != nullptr,
                 "the copy of an old request has removed the new node");
}

}  // namespace coterie::node::testing
