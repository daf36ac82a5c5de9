// For tests: simulated clusters whose members change, and a schedule for each of the node's rules.
// The tests of planted bugs run the same schedules.
#pragma once

#include <string>

#include <gtest/gtest.h>

#include "coterie/server/host/testing/restore_test_util.h"
#include "coterie/server/node/messages/roster.h"

namespace coterie::node::testing {

using MemberAction = MemberChange::Kind;

// Three nodes that have stored "key".
inline ClusterSetup in_service(uint64_t seed = 1) {
  return {.seed = seed, .prepare = [](NodeCluster& cluster) {
            EXPECT_TRUE(cluster.becomes_whole());
            EXPECT_TRUE(cluster.set(1, "key", "value"));
          }};
}

inline NodeCluster::Request member_change(MemberAction action, uint64_t id) {
  const MemberChange wanted{action, NodeId(id), "node" + std::to_string(id) + ":7579"};
  return [wanted](Node& node) { return node.change_members(wanted); };
}
inline NodeCluster::Request addition(uint64_t id) { return member_change(MemberAction::add, id); }
inline NodeCluster::Request removal(uint64_t id) { return member_change(MemberAction::remove, id); }

inline bool exits_as_removed(NodeCluster& cluster, uint64_t id) {
  return cluster.await_stop(id, seconds(10)).contains("was removed");
}

inline void tell_roster(NodeCluster& cluster, uint64_t from, uint64_t to, const Roster& roster) {
  cluster.simulation.poke(NodeId(to), [=, &cluster] {
    cluster.at(to)->on_frame(NodeId(from), encode_frame(NodeMessage{RosterNotice{roster}})[0]);
  });
}

inline ::testing::AssertionResult verdict(bool holds, const char* otherwise) {
  return holds ? ::testing::AssertionSuccess() : ::testing::AssertionFailure() << otherwise;
}

inline ::testing::AssertionResult a_node_removed_while_down_stays_out(uint64_t seed) {
  NodeCluster cluster(in_service(seed));
  cluster.simulation.crash(NodeId(3));
  cluster.simulation.run_for(seconds(2));
  EXPECT_EQ(cluster.ask(1, removal(3)), ":1\r\n");
  cluster.simulation.run_for(seconds(5));
  cluster.simulation.start(NodeId(3));
  if (!exits_as_removed(cluster, 3)) return verdict(false, "it goes on after it has met members");
  cluster.simulation.partition({NodeId(3)});
  cluster.simulation.start(NodeId(3));
  return verdict(exits_as_removed(cluster, 3), "it has forgotten its removal");
}

// The old data are of a replica that was replaced before the removal, so Raft does not know them.
inline ::testing::AssertionResult an_id_returns_without_its_old_data(uint64_t seed) {
  NodeCluster cluster(in_service(seed));
  const Directory old_data = back_up(cluster, 3);
  restore(cluster, 3, {});
  EXPECT_TRUE(cluster.comes_to_vote(3));
  EXPECT_EQ(cluster.ask(1, removal(3)), ":1\r\n");
  EXPECT_TRUE(exits_as_removed(cluster, 3));
  EXPECT_EQ(cluster.ask(1, addition(3)), ":1\r\n");
  cluster.simulation.run_for(seconds(5));
  restore(cluster, 3, old_data);
  if (!exits_as_removed(cluster, 3)) return verdict(false, "the old data have taken the new seat");
  restore(cluster, 3, {});
  if (!cluster.comes_to_vote(3)) return verdict(false, "the new node is not taken in");
  cluster.restart(3);
  return cluster.set(3, "key", "after a restart");
}

// Node 1 runs alone, and hears from two members of a cluster of three that has a seat for it.
inline ::testing::AssertionResult only_a_majority_makes_a_lone_node_yield(uint64_t seed) {
  NodeCluster cluster(1, seed);
  cluster.options.claim_patience = seconds(3);
  restore(cluster, 1, {});
  cluster.simulation.run_for(seconds(2));
  if (cluster.replica(1) != nullptr) return verdict(false, "it has not waited for a claim");
  EXPECT_TRUE(cluster.becomes_whole());
  EXPECT_TRUE(cluster.set(1, "key", "alone"));
  Roster other{.cluster = {}, .version = 2, .seats = {{NodeId(1)}, {NodeId(2)}, {NodeId(3)}}};
  other.cluster.low = 7;
  other.seats.push_back({.node = NodeId(4), .read_replica = true});
  const auto survives_claim_of = [&](uint64_t id) {
    tell_roster(cluster, id, 1, other);
    cluster.simulation.run_for(milliseconds(100));
    return cluster.simulation.running(NodeId(1));
  };
  if (!survives_claim_of(2) || !survives_claim_of(2) || !survives_claim_of(4))
    return verdict(false, "it has yielded to one voter");
  if (!cluster.ask(1, {"get", "key"}).starts_with("-CLUSTERDOWN"))
    return verdict(false, "it serves in spite of a claim");
  return verdict(!survives_claim_of(3), "it has not yielded to a majority");
}

// Nodes 1 and 2 gain a safeguard, and then node 3 is replaced.
inline ::testing::AssertionResult a_less_protected_node_gets_no_data(uint64_t seed) {
  NodeCluster cluster(in_service(seed));
  cluster.options.safeguards = {.has = 1};
  for (const uint64_t id : {1u, 2u}) {
    EXPECT_TRUE(cluster.stop(id));
    cluster.simulation.start(NodeId(id));
    EXPECT_TRUE(cluster.becomes_whole()) << "beside node 3 without it";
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
  NodeCluster cluster(in_service(seed));
  const uint64_t leader = cluster.leader(), needed = leader % 3 + 1, leaving = needed % 3 + 1;
  cluster.simulation.pause(NodeId(needed));
  cluster.post(leader, removal(leaving));
  cluster.simulation.run_for(seconds(5));
  EXPECT_EQ(cluster.replica(leader)->raft().membership().voters(), 2u);
  return verdict(cluster.simulation.running(NodeId(leaving)), "it has left before the commit");
}

inline Ticket count_eventually(Node& node) {
  const std::string_view key = "count";
  return node.control().write_eventually(*state::find_command("incr"), 0, {&key, 1}, {}, "default");
}

// A write arrives just after the leader has begun the removal, and the node reaches nobody again.
inline ::testing::AssertionResult a_leaving_node_accepts_no_write_that_it_may_lose(uint64_t seed) {
  NodeCluster cluster(in_service(seed));
  cluster.simulation.run_for(seconds(1));
  const uint64_t leader = cluster.leader(), leaving = leader % 3 + 1;
  cluster.post(leader, removal(leaving));
  EXPECT_TRUE(cluster.run_until(
      [&] { return cluster.replica(leader)->raft().membership().voters() == 2; }));
  cluster.simulation.partition({NodeId(leaving)});
  return verdict(cluster.ask(leaving, count_eventually).starts_with("-TRYAGAIN not stored"),
                 "the write is not refused");
}

inline ::testing::AssertionResult a_late_request_undoes_nothing(uint64_t seed) {
  NodeCluster cluster(in_service(seed));
  const uint64_t leader = cluster.leader(), asked = leader % 3 + 1;
  EXPECT_EQ(cluster.ask(asked, addition(4)), ":1\r\n");
  Payload request;
  cluster.simulation.on_frame([&](NodeId, const std::vector<Payload>& parts) {
    const auto frame = decode_frame(parts.front());
    const auto* message = frame ? std::get_if<NodeMessage>(&*frame) : nullptr;
    if (message != nullptr && std::holds_alternative<MemberRequest>(*message)) request = parts[0];
  });
  EXPECT_EQ(cluster.ask(asked, removal(4)), ":1\r\n");
  cluster.simulation.on_frame({});
  EXPECT_EQ(cluster.ask(asked, addition(4)), ":1\r\n");
  cluster.simulation.poke(NodeId(leader),
                          [&] { cluster.at(leader)->on_frame(NodeId(asked), request); });
  cluster.simulation.run_for(seconds(1));
  return verdict(cluster.control(leader).roster().find(NodeId(4)) != nullptr,
                 "the copy of an old request has removed the new node");
}

}  // namespace coterie::node::testing
