// See duel.h.
#include "coterie/course/labs/14-paxos/duel.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/majority.h"
#include "coterie/course/algorithms/paxos/single_decree.h"
#include "coterie/course/lab_runner/simulation.h"

namespace coterie::labs::consensus {

namespace {

using paxos::DecreeMessage;
using paxos::SingleDecree;

struct Node : SingleDecree {
  bool own_value = false;

  void step(Input&& input, Now now, Effects& out) {
    auto* received = std::get_if<Received<Message>>(&input);
    if (own_value && received != nullptr && received->message.kind == Message::Kind::promise)
      received->message.proposal = {};
    SingleDecree::step(std::move(input), now, out);
  }
};

std::string ballot_text(paxos::Ballot ballot) {
  return fmt::format("{}.{}", ballot.round, ballot.proposer);
}

picture::MessageName name_message(const DecreeMessage& message) {
  const std::string& value = message.proposal.value;
  return {kind_name(message.kind),
          fmt::format("{} {}{}{}", kind_name(message.kind), ballot_text(message.ballot),
                      value.empty() ? "" : ": ", value)};
}

// Returns the duel, and when it was over.
std::pair<Duel, Instant> run(const Given& given, uint64_t seed, picture::RunRecorder* recorder) {
  sim::MessageSimulator<Node> simulator({seed, {sim::Delay::constant(given.delay)}});
  lab::add_nodes(simulator, given.nodes, [&](NodeId node, Now) {
    return Node{
        SingleDecree({node, given.nodes, mix_seed(seed, node.value), given.timeout, given.backoff}),
        given.own_value};
  });
  Duel result;
  uint64_t round = 0;
  std::map<paxos::Ballot, size_t> acceptances;
  std::set<std::string> chosen;
  if (recorder != nullptr) picture::record(simulator, *recorder, name_message);
  simulator.on_effects([&](NodeId node, const Node::Effects& out) {
    if (!out.write) return;
    const auto& [promised, accepted] = *out.write;
    round = std::max(round, promised.round);
    if (recorder != nullptr)
      recorder->stands(simulator.now(), node, picture::Standing::Role::other, ballot_text(promised),
                       promised.proposer.value);
    if (accepted.ballot != promised || ++acceptances[promised] != quorum::majority(given.nodes))
      return;
    result.failed_rounds = std::min(result.failed_rounds, promised.round - 1);
    if (chosen.insert(accepted.value).second && recorder != nullptr)
      recorder->note(simulator.now(), node, accepted.value + " is chosen");
  });
  simulator.input(NodeId(1), paxos::Propose{"tea"});
  simulator.input(NodeId(given.nodes), paxos::Propose{"coffee"});
  simulator.run_until([&] { return !chosen.empty() || round > rounds_watched; },
                      given.timeout * 10);
  simulator.run_for(given.delay * 4);  // the loser may have a ballot under way
  result.values_chosen = chosen.size();
  return {result, simulator.now()};
}

}  // namespace

Duel duel(const Given& given, uint64_t seed) { return run(given, seed, nullptr).first; }

picture::Run tell_duel(const Given& given, uint64_t seed) {
  const auto worth_telling = [&](const Duel& one) {
    return given.own_value ? one.values_chosen > 1 : one.failed_rounds == 2;
  };
  for (int tries = 0; tries < 50 && !worth_telling(duel(given, seed)); ++tries) seed += 1;
  picture::RunRecorder recorder(given.nodes);
  recorder.name(NodeId(1), "for tea");
  recorder.name(NodeId(given.nodes), "for coffee");
  const auto [result, end] = run(given, seed, &recorder);
  picture::Run story = recorder.finish(end);
  story.title =
      fmt::format("Two proposers, and the ballot that each node has promised: {}",
                  result.values_chosen > 1 ? "both values are chosen"
                  : result.failed_rounds == rounds_watched
                      ? fmt::format("{} rounds choose nothing", rounds_watched)
                      : fmt::format("round {} chooses a value", result.failed_rounds + 1));
  return story;
}

}  // namespace coterie::labs::consensus
