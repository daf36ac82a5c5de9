// The incidents (incidents.h) about who belongs to a cluster, and may serve.

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/tools/trial/side/incidents.h"

namespace coterie::trial {

namespace {

// As faulty memory might. The number of keys enters every digest, so the next one shows it.
void add_key_behind_the_log(Stage& stage, NodeId node) {
  if (stage.broken()) return;
  state::State& state = node::inspect(&stage.running(node)->control())->state_to_defragment();
  state::Keyspace& keys = const_cast<state::StateData&>(state.data()).keyspace;
  keys.put(0, state::KeyPlace("stray"), std::string_view("wrong"), state.revision(),
           state::no_deadline);
}

// Digests are taken only when entries move the log's time on.
void await_finding(Stage& stage, NodeId node, const std::string& words) {
  const auto is_reported = [&] {
    if (stage.random().chance(0.1)) stage.send(stage.any(), "INCR clock");
    return stage.status(node).divergence.contains(words);
  };
  stage.await(is_reported, fmt::format("node {} does not report `{}`", node, words));
}

std::string listed_member(uint64_t node, std::string_view role, int votes, std::string_view state,
                          std::string_view host) {
  return fmt::format(
      R"(*["node", {}, "role", "{}", "votes", {}, "state", "{}", "log", *, "peer", "{}:7579", *)",
      node, role, votes, state, host);
}

void refuse_senseless_changes(Stage& stage) {
  constexpr std::pair<std::string_view, std::string_view> steps[] = {
      {"ADD 4 node-2:7579", "(error) ERR node-2:7579 is the peer address of node 2"},
      {"UPDATE 3 node-1:7579", "(error) ERR node-1:7579 is the peer address of node 1"},
      {"ADD 2 other:7579", "(error) ERR node 2 is already a member, at node-2:7579*"},
      {"ADD 2 node-2:7579", "0"},
      {"ADD 2 node-2:7579 READREPLICA", "(error) ERR node 2 is already a member, and not a read*"},
      {"ADD 2 node-2:7579 WITNESS",
       "(error) ERR node 2 is already a member, and is not a witness*"},
      {"ADD 4 node-4", "(error) ERR 'node-4' is not a peer address*"},
      {"ADD 4 0.0.0.0:7579", "(error) ERR nobody can connect to *"},
      {"REMOVE 4", "(error) ERR node 4 is not a member*"},
      {"PROMOTE 4", "(error) ERR node 4 is not a member*"},
      {"UPDATE 4 node-4:7579", "(error) ERR node 4 is not a member*"},
      {"PROMOTE 1", "0"},
      {"ADD 4 node-4:7579 DRYRUN", "1"},
      {"UPDATE 2 other:7579 DRYRUN", "1"},
      {"REMOVE 3 DRYRUN", "1"},
      {"LIST", R"(*"version", 0, "leader", *, "majority", 2, *)"}};
  for (const auto& [words, pattern] : steps)
    stage.expect(stage.any(), fmt::format("COTERIE MEMBER {}", words), pattern);
}

// Without a replica, it must still answer and look after its memory.
void wait_to_be_added(Stage& stage) {
  const NodeId spare(4);
  stage.machine(spare).flags["governor"] = "yes";
  stage.simulation().start(spare);
  stage.simulation().stall_disk(spare);  // so it has no identity either
  stage.pass(milliseconds(200));
  stage.simulation().resume_disk(spare);
  stage.expect(spare, "COTERIE MEMBER REMOVE 1", "(error) LOADING *");
  stage.expect(spare, "EVENTUAL SET key 2", "(error) LOADING *");
  stage.pass(seconds(1));
  stage.require(!stage.status(spare).ready, "a node that is in no cluster is ready");
  stage.machine(spare).flags.clear();
  stage.simulation().wipe(spare);
}

// Of three voters, one is down. No learner makes up for a second one.
void refuse_to_lose_majority(Stage& stage) {
  const NodeId leader = stage.leader(), other = Stage::after(leader), down = Stage::after(other);
  stage.simulation().crash(down, {.kind = sim::CrashKind::process});
  stage.insist(leader, "COTERIE MEMBER LIST", listed_member(down.value, "voter", 1, "down", "*"));
  stage.expect(leader, fmt::format("COTERIE MEMBER REMOVE {}", other),
               "(error) ERR the majority would be lost*");
  stage.simulation().start(down);
  stage.await_whole();
}

// A leader that has just been cut off still takes a change, and must take it back.
void take_change_back(Stage& stage) {
  const NodeId deposed = stage.leader();
  stage.simulation().partition({deposed});
  stage.expect(deposed, "COTERIE MEMBER ADD 5 node-5:7579", "(error) UNKNOWN*");
  stage.simulation().heal();
  stage.await_whole();
  stage.require(stage.status(deposed).members.size() == 3, "a change outlasts its entry");
}

void add_and_promote_read_replica(Stage& stage, NodeId asked) {
  stage.expect(asked, "COTERIE MEMBER ADD 4 node-4:7579 READREPLICA", "1");
  stage.expect(asked, "COTERIE MEMBER LIST",
               listed_member(4, "read-replica", 0, "awaited", "node-4"));
  stage.expect(asked, "COTERIE MEMBER ADD 4 node-4:7579", "(error) ERR node 4 is already a read*");
  stage.expect(asked, "COTERIE MEMBER PROMOTE 4", "(error) ERR node 4 cannot vote yet*");
  stage.simulation().start(NodeId(4));
  stage.insist(NodeId(4), "GET key", R"("1")");
  stage.insist(asked, "COTERIE MEMBER LIST", listed_member(4, "read-replica", 0, "up", "node-4"));
  refuse_to_lose_majority(stage);
  stage.insist(asked, "COTERIE MEMBER PROMOTE 4", "1");
  stage.expect(asked, "COTERIE MEMBER LIST", listed_member(4, "voter", 1, "up", "node-4"));
}

void add_witness_as_fourth(Stage& stage, NodeId asked) {
  stage.expect(asked, "COTERIE MEMBER ADD 4 node-4:7579 WITNESS", "1");
  stage.expect(asked, "COTERIE MEMBER ADD 4 node-4:7579", "(error) ERR *and is a witness*");
  stage.insist(asked, "COTERIE MEMBER ADD 5 node-5:7579 WITNESS",
               "(error) ERR *one witness at most*");
  stage.options(NodeId(4)).replica.raft.witness = true;
  stage.simulation().start(NodeId(4));
  stage.insist(asked, "COTERIE MEMBER LIST", listed_member(4, "witness", 1, "up", "node-4"));
}

void put_back_old_directory(Stage& stage, NodeId node) {
  sim::Simulation& simulation = stage.simulation();
  const std::string replica = stage.status(node).replica;
  sim::SimDisk old(1);
  old.copy_files(simulation.disk(node));
  // Its peers then know either of a later start, or only of later entries.
  if (stage.random().chance(0.5)) stage.restart(node);
  stage.insist(node, "SET key 2", "OK");
  stage.pass(milliseconds(2'200));
  simulation.crash(node);
  simulation.disk(node).copy_files(old);
  simulation.start(node);
  stage.await_stop(node, "went back in time");
  if (stage.broken()) return;
  simulation.start(node);
  stage.await_whole();
  stage.require(stage.status(node).replica != replica, "an old directory keeps its replica");
  stage.insist(node, "GET key", R"("2")");
}

}  // namespace

void divergence_incident(Stage& stage) {
  stage.found();
  const NodeId bad = stage.any(), good = Stage::after(bad), third = Stage::after(good);
  const std::string finding = fmt::format("node {} diverged at index", bad);
  const bool lacks_majority = stage.random().chance(0.5);
  if (lacks_majority) stage.simulation().crash(third);
  stage.insist(bad, "SET key right", "OK");
  add_key_behind_the_log(stage, bad);
  if (lacks_majority) {
    await_finding(stage, good, fmt::format("node {} differs from node {}", bad, good));
    for (const NodeId node : {bad, good})
      stage.insist(node, "GET stray", "(error) CLUSTERDOWN *--accept-differing-replicas");
    stage.simulation().start(third);
  }
  for (const NodeId node : Stage::founders) await_finding(stage, node, finding);
  stage.expect(bad, "GET stray", "(error) CLUSTERDOWN not executed: *differ from the majority's*");
  stage.expect(bad, "SAVE", "(error) CLUSTERDOWN *");
  stage.await([&] { return stage.leader() != bad; }, "a leader with wrong data stays");
  stage.insist(good, "MGET key stray", R"(["right", nil])");

  stage.restart(bad);
  await_finding(stage, bad, finding);
  stage.require(!stage.status(bad).ready, "a restart makes a node with wrong data ready");
  stage.simulation().wipe(bad);
  stage.simulation().start(bad);
  stage.await_whole();
  stage.insist(bad, "MGET key stray", R"(["right", nil])");
  for (const NodeId node : Stage::founders)
    stage.await([&] { return stage.status(node).divergence.empty(); },
                "a finding outlasts its cause");
}

void members_incident(Stage& stage) {
  stage.found();
  const NodeId asked = stage.leader(), other = Stage::after(asked), down = Stage::after(other);
  stage.insist(asked, "SET key 1", "OK");
  stage.expect(asked, "WAIT 2 0", "2");
  stage.pass(milliseconds(100));
  refuse_senseless_changes(stage);
  wait_to_be_added(stage);
  const std::string update = fmt::format("COTERIE MEMBER UPDATE {} moved:7579", down);
  stage.expect(other, update, "1");
  stage.expect(other, "COTERIE MEMBER LIST", listed_member(down.value, "voter", 1, "up", "moved"));
  stage.expect(other, update, "0");

  take_change_back(stage);

  (stage.random().chance(0.5) ? add_and_promote_read_replica : add_witness_as_fourth)(stage, other);
  stage.expect(other, "COTERIE MEMBER LIST", R"(*"majority", 3, *)");
  stage.insist(other, "COTERIE MEMBER REMOVE 4", "1");
  stage.expect(other, "COTERIE MEMBER REMOVE 4", "0");
  stage.await_stop(NodeId(4), "was removed");
}

void wrong_directory_incident(Stage& stage) {
  sim::Simulation& simulation = stage.simulation();
  const NodeId node = stage.any();
  for (const NodeId founder : Stage::founders) stage.options(founder).safeguards.has = 1;
  stage.found();
  stage.insist(node, "SET key 1", "OK");
  put_back_old_directory(stage, node);

  simulation.crash(node);
  sim::SimDisk own(1);
  own.copy_files(simulation.disk(node));
  const auto expect_refusal = [&](const sim::SimDisk& directory, std::string_view reason) {
    simulation.crash(node);
    simulation.disk(node).copy_files(directory);
    simulation.start(node);
    stage.await_stop(node, reason);
  };
  expect_refusal(simulation.disk(Stage::after(node)), "the data directory belongs to node");
  stage.options(node).replica.raft.witness = true;
  expect_refusal(own, "is that of a node with data");
  stage.options(node).replica.raft.witness = false;
  if (stage.random().chance(0.5)) {
    stage.options(node).safeguards = {.lacks = 1};
    expect_refusal(sim::SimDisk(1), "less protected");
  } else {
    Stage elsewhere(stage.random().next());
    elsewhere.found();
    expect_refusal(elsewhere.simulation().disk(node), "belongs to another cluster");
  }
  stage.insist(Stage::after(node), "INCR key", "3");
}

// Claims travel as notices of the real network, which the simulated one lacks. So they are handed in here.
void claim_incident(Stage& stage) {
  sim::Simulation& simulation = stage.simulation();
  stage.found();
  const NodeId node = stage.any(), first = Stage::after(node), second = Stage::after(first);
  stage.insist(first, "COTERIE MEMBER ADD 4 node-4:7579 READREPLICA", "1");
  if (stage.broken()) return;
  const node::RosterNotice notice{stage.running(first)->control().roster()};
  const auto claim = [&](NodeId from) {
    simulation.poke(node, [&simulation, node, from, notice] {
      simulation.process(node)->on_frame(from,
                                         node::encode_frame(node::NodeMessage{notice}).front());
    });
    stage.pass(milliseconds(20));
  };
  simulation.partition({node});
  simulation.wipe(node);
  node::NodeOptions& options = stage.options(node);
  std::erase_if(options.named, [&](const auto& one) { return one.first != node; });
  options.claim_patience = milliseconds(300);
  simulation.start(node);
  stage.pass(milliseconds(250));
  stage.require(stage.status(node).cluster.empty(), "a lone node does not wait for claims");
  stage.insist(node, "SET key alone", "OK");
  if (stage.random().chance(0.5)) {
    stage.restart(node);
    stage.insist(node, "GET key", R"("alone")");
  }
  for (const NodeId from : {first, first, NodeId(4)}) {  // a read replica has no vote
    claim(from);
    stage.expect(node, "GET key", "(error) CLUSTERDOWN not executed: another cluster *");
    stage.require(!stage.status(node).ready, "a claimed node is ready");
  }
  claim(second);
  stage.await_stop(node, "expects this node");
}

void upgrade_incident(Stage& stage) {
  const auto old_level = static_cast<uint16_t>(
      stage.random().between(first_level_of(Feature::baseline), feature_level_known - 1));
  const auto level_at = [&](NodeId node) { return stage.status(node).feature_level.in_force; };
  for (const NodeId node : Stage::founders) stage.options(node).replica.feature_level = old_level;
  stage.found();
  NodeId node = stage.any();
  for (int upgraded = 0; upgraded < 3; ++upgraded, node = Stage::after(node)) {
    stage.insist(node, fmt::format("SET key{} 1", upgraded), "OK");
    stage.shut_down(node);
    // A node that is down holds the level too.
    stage.insist(Stage::after(node), "SET other 1", "OK");
    stage.require(level_at(Stage::after(node)) == old_level, "the level rises too early");
    stage.options(node).replica.feature_level = feature_level_known;
    if (!stage.broken()) stage.simulation().start(node);
    stage.await_whole();
  }
  for (const NodeId one : Stage::founders) {
    stage.await([&] { return level_at(one) == feature_level_known; }, "the level does not rise");
    stage.insist(one, "EXISTS key0 key1 key2", "3");
  }
}

void shard_figures_incident(Stage& stage) {
  stage.found();
  const NodeId asked = stage.any(), down = Stage::after(asked);
  const auto await_groups = [&](std::string_view leader, int copies_up) {
    const std::string figures =
        fmt::format("leader={},here=1,slots=8192,copies=3,copies_up={},keys=3,", leader, copies_up);
    stage.insist(asked, "INFO sharding",
                 fmt::format("*shard_groups:2*group2:{0}*group3:{0}*", figures));
  };
  stage.insist(asked, "COTERIE SHARD ADD 2", "\"*");
  stage.insist(asked, "INFO sharding", "*shard_settled:1*shard_slots_to_move:0*");
  // The slots of b and c are in the lower half, and those of a and d in the upper.
  stage.insist(asked, "MSET a 1 b 1 c 1 d 1", "OK");
  stage.expect(asked, "EXPIRE c 1000", "1");
  stage.expect(asked, "SELECT 15", "OK");
  stage.expect(asked, "MSETEX 2 a 1 b 1 EX 1000", "1");
  await_groups("*", 3);
  for (const NodeId node : Stage::founders)
    stage.insist(node, "INFO keyspace", "*db0:keys=4,expires=1,*db15:keys=2,expires=2,*");
  stage.require(stage.status(asked).keys == 6, "the status has a wrong number of keys");

  stage.simulation().crash(down, {.kind = sim::CrashKind::process});
  await_groups("*", 2);
  stage.insist(asked, "COTERIE STATUS",
               fmt::format("*unreachable*:[{0}]*unreachable*:[{0}]*", down));
  stage.await([&] { return stage.status(asked).ready; }, "a node with a majority is not ready");
  if (stage.random().chance(0.5)) return;
  stage.simulation().pause(Stage::after(down));
  await_groups("0", 0);
  stage.await([&] { return !stage.status(asked).ready; }, "a node without a majority stays ready");
  stage.expect(asked, "GET a", "(error) CLUSTERDOWN *");
}

}  // namespace coterie::trial
