// See cut_run.h.
#include "coterie/course/labs/11-elections/cut_run.h"

#include <memory>
#include <set>

#include "coterie/base/assert.h"
#include "coterie/course/algorithms/elect/bully.h"
#include "coterie/course/lab_runner/raft_recorder.h"
#include "coterie/course/lab_runner/raft_service.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/11-elections/bully_run.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/raft_cluster/raft_cluster.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs {

namespace {

using elect::Bully;

constexpr Duration delay = milliseconds(15);        // of each message: it is seen as a slope
constexpr Duration heartbeats = milliseconds(200);  // few enough to be told apart

// The highest, who leads, and others up to the half.
std::set<NodeId> cut_off(size_t nodes) {
  std::set<NodeId> side;
  for (size_t i = 0; i < nodes / 2; ++i) side.insert(NodeId(nodes - i));
  return side;
}

void note_leaders(UnderCut& result, Duration at, size_t leaders) {
  if (result.changes.empty() || result.changes.back().leaders != leaders)
    result.changes.push_back({at.seconds(), leaders});
}

void tell_cut(picture::RunRecorder& story, Instant at, size_t nodes, const std::set<NodeId>& side) {
  for (const NodeId inside : side) {
    for (uint64_t i = 1; i <= nodes; ++i) {
      if (side.count(NodeId(i)) != 0) continue;
      story.block(at, inside, NodeId(i));
      story.block(at, NodeId(i), inside);
    }
  }
}

}  // namespace

UnderCut bully_under_cut(size_t nodes, bool watched, bool whole) {
  sim::MessageSimulator<Bully> simulator({.path = {.delay = sim::Delay::constant(delay)}});
  elect::BullyOptions options{
      .nodes = lab::node_ids(nodes), .delay_max = delay * 2, .heartbeat_interval = heartbeats};
  lab::add_nodes(simulator, nodes, [options](NodeId self, Now now) mutable {
    options.self = self;
    return Bully(options, now);
  });
  simulator.run_for(settles_within(options));
  const Instant begin = simulator.now();
  COTERIE_ASSERT(simulator.machine(NodeId(nodes)).leads());

  UnderCut result;
  picture::RunRecorder story(nodes);
  if (watched) picture::record(simulator, story, bully_words);
  std::vector<NodeId> told(nodes);
  const auto look = [&] {
    tell_reigns(simulator, story, told);
    size_t leaders = 0;
    for (const NodeId id : options.nodes) leaders += simulator.machine(id).leads() ? 1 : 0;
    note_leaders(result, simulator.now() - begin, leaders);
    return false;
  };
  const auto run_to = [&](Duration end) {
    simulator.run_until(look, begin + end - simulator.now());
  };
  look();
  run_to(cut_at);
  const std::set<NodeId> side = whole ? std::set<NodeId>{} : cut_off(nodes);
  if (!whole) simulator.partition(side);
  tell_cut(story, simulator.now(), nodes, side);
  run_to(cut_heals_at);
  result.when_healed = result.changes.back().leaders;
  simulator.heal();
  story.heal(simulator.now());
  run_to(cut_end);
  if (!watched) return result;
  result.story = lab::finish_since(story, begin, simulator.now());
  result.story->title = "The bully: each side of the cut has a highest node, and both lead.";
  return result;
}

UnderCut raft_under_cut(size_t nodes, uint64_t seed, bool watched) {
  raft::ClusterOptions options = lab::bare_cluster(seed, nodes);
  options.delay_min = options.delay_max = delay;
  options.raft.heartbeat_interval = heartbeats / 2;
  lab::RaftRecorder story(options);
  raft::RaftCluster cluster(options);
  lab::make_leader(cluster, NodeId(nodes));
  cluster.run_for(seconds(1));

  UnderCut result;
  const Instant begin = cluster.now();
  story.begin(cluster);
  const auto look = [&] {
    size_t leaders = 0;
    for (const NodeId node : cluster.nodes())
      leaders += cluster.machine(node).role() == raft::Role::leader ? 1 : 0;
    note_leaders(result, cluster.now() - begin, leaders);
    if (watched) story.look(cluster);
    return false;
  };
  const auto run_to = [&](Duration end) { cluster.run_until(look, begin + end - cluster.now()); };
  look();
  run_to(cut_at);
  const std::set<NodeId> side = cut_off(nodes);
  std::vector<std::vector<NodeId>> sides(2);
  for (const NodeId node : cluster.nodes()) sides[side.count(node)].push_back(node);
  cluster.partition(sides);
  tell_cut(story.run(), story.at(cluster.now()), nodes, side);
  run_to(cut_heals_at);
  result.when_healed = result.changes.back().leaders;
  cluster.heal();
  story.run().heal(story.at(cluster.now()));
  run_to(cut_end);
  if (!watched) return result;
  result.story = story.finish(cluster);
  result.story->commits.clear();
  std::erase_if(result.story->messages, [](const picture::Message& one) { return one.routine; });
  for (picture::Message& one : result.story->messages) one.text = one.kind;
  result.story->omissions.push_back({"heartbeats and their answers"});
  result.story->title = "Raft: without a majority a leader resigns, and nobody is elected.";
  return result;
}

}  // namespace coterie::labs
