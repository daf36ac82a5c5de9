// See raft_commit.h.
#include "coterie/course/labs/05-geo/raft_commit.h"

#include <algorithm>
#include <cmath>
#include <memory>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/raft_recorder.h"
#include "coterie/course/lab_runner/raft_service.h"
#include "coterie/course/labs/05-geo/world.h"
#include "coterie/tools/raft_cluster/raft_cluster.h"

namespace coterie::labs {

namespace {

Duration of_ms(double ms) { return {std::llround(ms * 1e6)}; }

raft::ClusterOptions options_for(const std::vector<size_t>& replicas, double detour,
                                 uint64_t seed) {
  raft::ClusterOptions options = lab::bare_cluster(seed, replicas.size());
  options.delay_min = options.delay_max = {};
  options.sync_min = options.sync_max = of_ms(sync_ms);
  // Timeouts for the size of the Earth: some round trips.
  options.raft.heartbeat_interval = milliseconds(500);
  options.raft.election_timeout_min = seconds(3);
  options.raft.election_timeout_max = seconds(6);
  options.distance = [replicas, detour](NodeId from, NodeId to) {
    return of_ms(round_trip_ms(replicas[from.value - 1], replicas[to.value - 1], detour) / 2);
  };
  return options;
}

// What a reader finds in each city, and what is said for it; the rest of Raft is another lab's.
picture::Run in_plain_words(picture::Run run, const std::vector<size_t>& replicas,
                            const std::vector<Instant>& shown) {
  using Role = picture::Standing::Role;
  run.title = "One write goes around the world";
  run.commits.clear(), run.standings.clear();
  for (uint32_t node = 1; node <= replicas.size(); ++node) {
    const int64_t new_ns = shown[node - 1].ns;
    run.nodes[node - 1].name = cities[replicas[node - 1]].title;
    run.standings.push_back({node, {0, new_ns}, Role::other, 0, 0, "old value"});
    run.standings.push_back({node, {new_ns, run.span.end_ns}, Role::other, 1, 0, "new value"});
  }
  const auto said = [](const picture::Message& message) {
    return message.kind == "append"          ? "write"
           : message.kind == "append reply"  ? "has it"
           : message.kind == "append, empty" ? "committed"
                                             : "";
  };
  if (std::erase_if(run.messages, [&](const auto& message) { return *said(message) == 0; }) > 0)
    run.omissions.push_back({"heartbeats"});
  for (picture::Message& message : run.messages) message.kind = message.text = said(message);
  return run;
}

}  // namespace

RaftCommit measure_commit(const std::vector<size_t>& replicas, double detour, uint64_t seed,
                          bool to_the_end, bool story) {
  raft::ClusterOptions options = options_for(replicas, detour, seed);
  std::unique_ptr<lab::RaftRecorder> telling;
  if (story) telling = std::make_unique<lab::RaftRecorder>(options);
  raft::RaftCluster cluster(options);
  const NodeId leader(1);
  // Whoever is elected first hands over to the city that was asked for.
  lab::make_leader(cluster, leader);
  cluster.run_for(seconds(2));
  if (telling) telling->begin(cluster);
  const Instant began = cluster.now();
  const bool proposed = cluster.propose(leader, "SET greeting hello");
  COTERIE_ASSERT(proposed);
  const Index index = cluster.machine(leader).last_index();
  const bool committed =
      cluster.run_until([&] { return cluster.machine(leader).commit() >= index; }, seconds(10));
  COTERIE_ASSERT(committed);
  const Instant answered = cluster.now();
  RaftCommit result{(answered - began).seconds() * 1e3, 0, {}};
  if (!to_the_end && !telling) return result;
  std::vector<Instant> shown(replicas.size(), Instant::never());
  const bool all = cluster.run_until(
      [&] {
        for (size_t i = 0; i < replicas.size(); ++i)
          if (cluster.applied(NodeId(i + 1)) >= index) shown[i] = std::min(shown[i], cluster.now());
        return std::count(shown.begin(), shown.end(), Instant::never()) == 0;
      },
      seconds(10));
  COTERIE_ASSERT(all);
  result.stale_ms = (shown.back() - answered).seconds() * 1e3;
  if (!telling) return result;
  telling->run().note(telling->at(answered), leader, "a majority has it: answered");
  for (Instant& at : shown) at = telling->at(at);
  cluster.run_for(milliseconds(60));
  result.story = in_plain_words(telling->finish(cluster), replicas, shown);
  return result;
}

}  // namespace coterie::labs
