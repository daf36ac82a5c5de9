// See vote_run.h.
#include "coterie/course/labs/11-elections/vote_run.h"

#include <algorithm>
#include <map>
#include <set>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs {

namespace {

using elect::CourseElection;
using elect::CourseOptions;
using ElectionSimulator = sim::MessageSimulator<CourseElection>;

bool leads(const ElectionSimulator& simulator, uint64_t node) {
  return simulator.running(NodeId(node)) && simulator.machine(NodeId(node)).leads();
}

bool anybody_leads(const ElectionSimulator& simulator, size_t nodes) {
  for (uint64_t i = 1; i <= nodes; ++i)
    if (leads(simulator, i)) return true;
  return false;
}

}  // namespace

std::optional<Duration> paper_outage(const PaperElection& election, uint64_t seed) {
  const size_t nodes = election.nodes;
  const Duration spread = election.spread;
  // A message takes 2 to 4 ms; with the disks that is the paper's broadcast time of 15 ms.
  const Duration quickest = milliseconds(2) * election.slower;
  const Duration slowest = milliseconds(4) * election.slower;
  ElectionSimulator simulator(
      {.seed = seed, .path = {.delay = sim::Delay::uniform(quickest, slowest)}});
  Random random(mix_seed(seed, 1));
  for (uint64_t i = 1; i <= nodes; ++i) {
    // Each begins when it hears the last heartbeat.
    simulator.run_for(Duration{random.between(0, (slowest - quickest).ns / 3)});
    const Duration apart = election.apart_at_start / static_cast<int64_t>(nodes);
    if (apart > Duration{} && i > 1) simulator.run_for(Duration{random.between(0, apart.ns)});
    simulator.add(NodeId(i), [=](NodeId node, Now now) {
      CourseOptions options{node, nodes, mix_seed(seed, 10 + node.value), elect::no_mistakes};
      options.log = {Term(1), Index(node.value)};
      options.election_timeout_min = paper_timeout;
      options.election_timeout_max = paper_timeout + spread;
      return CourseElection(options, now);
    });
  }
  const Instant heard = simulator.now();
  simulator.crash(NodeId(nodes));
  const bool led =
      simulator.run_until([&] { return anybody_leads(simulator, nodes); }, paper_patience);
  // It lived on for a part of half a timeout.
  const Duration lived{random.between(0, paper_timeout.ns / 2)};
  if (!led) return std::nullopt;
  return simulator.now() - heard - lived;
}

Reigns elect_again(const elect::CourseMistakes& mistakes, uint64_t seed) {
  constexpr uint64_t nodes = paper_nodes;
  ElectionSimulator simulator({.seed = seed});
  std::map<NodeId, elect::Ballot> kept;  // what each has written down
  std::map<Term, std::set<NodeId>> leaders;
  simulator.on_effects([&](NodeId node, const CourseElection::Effects& effects) {
    if (effects.keep) kept[node] = *effects.keep;
    if (effects.leads) leaders[*effects.leads].insert(node);
  });
  std::map<NodeId, uint64_t> lives;
  lab::add_nodes(simulator, nodes, [&, seed](NodeId node, Now now) {
    const uint64_t own_seed = mix_seed(seed, 100 * ++lives[node] + node.value);
    return CourseElection(
        {.self = node, .nodes = nodes, .seed = own_seed, .mistakes = mistakes, .kept = kept[node]},
        now);
  });
  // Restarts while votes are being given: a power cut that comes and goes.
  Random random(mix_seed(seed, 1));
  for (int restart = 0; restart < 40; ++restart) {
    simulator.run_for(Duration{random.between(0, milliseconds(60).ns)});
    const NodeId node(1 + random.below(nodes));
    simulator.crash(node);
    simulator.restart(node);
  }
  simulator.run_for(seconds(2));
  for (uint64_t i = 1; i <= nodes; ++i)
    if (leads(simulator, i)) simulator.crash(NodeId(i));
  Reigns reigns;
  reigns.again = simulator.run_until([&] { return anybody_leads(simulator, nodes); }, seconds(10));
  for (const auto& [term, those] : leaders) reigns.twice |= those.size() > 1;
  return reigns;
}

}  // namespace coterie::labs
