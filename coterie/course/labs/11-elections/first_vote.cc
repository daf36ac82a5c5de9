// See first_vote.h.
#include "coterie/course/labs/11-elections/first_vote.h"

#include <set>

#include "coterie/course/algorithms/elect/course_vote.h"
#include "coterie/course/algorithms/quorum/chance.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/11-elections/vote_run.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs {

FirstVote first_vote(size_t nodes, Duration spread, uint64_t seed, Duration delay) {
  using elect::CourseElection;
  sim::MessageSimulator<CourseElection> simulator(
      {.seed = seed, .path = {.delay = sim::Delay::constant(delay)}});
  std::set<NodeId> stood;
  simulator.on_effects([&stood](NodeId node, const CourseElection::Effects& effects) {
    for (const auto& outgoing : effects.messages)
      if (outgoing.message.kind == elect::CourseMessage::Kind::request) stood.insert(node);
  });
  lab::add_nodes(simulator, nodes, [=](NodeId node, Now now) {
    return CourseElection({.self = node,
                           .nodes = nodes,
                           .seed = seed,
                           .mistakes = elect::no_mistakes,
                           .election_timeout_min = paper_timeout,
                           .election_timeout_max = paper_timeout + spread},
                          now);
  });
  simulator.crash(NodeId(nodes));
  simulator.run_until([&stood] { return !stood.empty(); }, paper_timeout * 2 + spread);
  simulator.run_for(delay * 4);  // a second try begins later
  FirstVote result{stood.size(), false};
  for (uint64_t i = 1; i < nodes; ++i)
    result.elected = result.elected || simulator.machine(NodeId(i)).leads();
  return result;
}

namespace {
double share_of(Duration spread) {
  return spread <= first_vote_delay ? 1 : first_vote_delay.seconds() / spread.seconds();
}
}  // namespace

double stands_alone(size_t nodes, Duration spread) {
  return quorum::exactly(0, nodes - 1, share_of(spread));
}

double splits(size_t nodes, Duration spread) {
  const size_t alive = nodes - 1, majority = nodes / 2 + 1;
  return quorum::at_least(alive - majority + 1, alive, share_of(spread));
}

}  // namespace coterie::labs
