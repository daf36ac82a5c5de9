// See quorums.h.
#include "coterie/course/labs/06-cap/quorums.h"

#include <string>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/random.h"
#include "coterie/course/algorithms/replicate/replica.h"
#include "coterie/course/lab_runner/raft_service.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/raft_cluster/raft_cluster.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::split {

size_t refuse_when_halved(size_t replicas, bool own_memory, uint64_t seed) {
  raft::ClusterOptions options = lab::bare_cluster(seed, replicas);
  options.raft.heartbeat_interval = milliseconds(100);
  options.keep_notes = true;  // and the answers to reads
  raft::RaftCluster cluster(options);
  const auto serves = [&cluster] {
    return cluster.leader() && cluster.machine(cluster.leader()).committed_in_term();
  };
  const bool bootstrapped = cluster.run_until(serves, seconds(1'000));
  COTERIE_ASSERT(bootstrapped);
  std::vector<std::vector<NodeId>> halves(2);
  for (const NodeId node : cluster.nodes())
    halves[2 * node.value > replicas ? 1 : 0].push_back(node);
  cluster.partition(halves);
  cluster.run_for(seconds(2));
  std::vector<uint64_t> reads;
  reads.reserve(replicas);
  for (const NodeId node : cluster.nodes()) reads.push_back(cluster.read(node));
  cluster.run_for(milliseconds(500));
  size_t refused = 0;
  for (const uint64_t read : reads) {
    const auto grant = cluster.granted(read);
    refused += own_memory || (grant && grant->granted) ? 0 : 1;
  }
  return refused;
}

lab::Share fresh_reads(const quorum::ReadWrite& sizes, uint64_t reads, uint64_t seed) {
  sim::MessageSimulator<replicate::Replica> simulator({.seed = seed});
  replicate::Options options;
  options.nodes = lab::node_ids(sizes.n);
  options.quorums = sizes;
  options.expanding = false;  // who need not answer is not asked, and hears of it later
  options.read_repair = false;
  options.seed = seed;
  lab::add_nodes(simulator, sizes.n, [options](NodeId self, Now now) mutable {
    options.self = self;
    return replicate::Replica(options, now);
  });
  std::vector<std::string> found;
  bool answered = false;
  simulator.on_effects([&](NodeId, const replicate::Replica::Effects& effects) {
    for (const replicate::Answer& answer : effects.answers) {
      found = answer.values;
      answered = true;
    }
  });
  Random random(mix_seed(seed, 1));
  const auto ask = [&](auto request) {
    answered = false;
    simulator.input(NodeId(1 + random.below(sizes.n)), std::move(request));
    const bool came = simulator.run_until([&answered] { return answered; }, seconds(10));
    COTERIE_ASSERT(came);
  };
  lab::Share fresh;
  for (uint64_t read = 0; read < reads; ++read) {
    const std::string key = std::to_string(read);
    ask(replicate::Put{0, key, "new"});
    ask(replicate::Get{0, key});
    fresh.add(!found.empty());
  }
  return fresh;
}

}  // namespace coterie::labs::split
