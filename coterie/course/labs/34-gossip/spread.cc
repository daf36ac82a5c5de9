// See spread.h.
#include "coterie/course/labs/34-gossip/spread.h"

#include <fmt/format.h>

#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::rumours {

namespace {

using Simulator = sim::MessageSimulator<gossip::Epidemic>;

picture::MessageName name_of(const gossip::Message& message) {
  if (!message.rumours.empty()) return {"rumour"};
  return {message.kind == gossip::Message::Kind::reply ? "knew it" : "any news?"};
}

void add_nodes(Simulator& simulator, const Group& group) {
  lab::add_nodes(simulator, group.options.nodes, [&group](NodeId self, Now now) {
    gossip::Options options = group.options;
    options.self = self;
    const uint64_t nodes = options.nodes;
    const uint64_t reach = group.neighbours_only ? (nodes + 19) / 20 : 0;
    for (uint64_t step = 1; step <= reach; ++step) {
      options.view.emplace_back((self.value - 1 + step) % nodes + 1);
      options.view.emplace_back((self.value - 1 + nodes - step) % nodes + 1);
    }
    return gossip::Epidemic(options, now);
  });
}

bool silent(const Simulator& simulator) {
  for (uint64_t id = 1; id <= simulator.size(); ++id) {
    if (simulator.machine(NodeId(id)).next_deadline() != Instant::never()) return false;
  }
  return true;
}

Spread run(const Group& group, picture::RunRecorder* recorder) {
  const Duration round = group.options.round;
  Simulator simulator({.seed = mix_seed(group.options.seed, 0),
                       .path = {sim::Delay::constant(round * 2 / 5), group.loss}});
  add_nodes(simulator, group);
  if (recorder != nullptr) picture::record(simulator, *recorder, name_of);
  size_t informed = 0;
  simulator.on_effects([&](NodeId node, const gossip::Epidemic::Effects& effects) {
    informed += effects.delivered.size();
    if (recorder == nullptr || !simulator.machine(node).knows(1)) return;
    const bool spreads = simulator.machine(node).spreading() > 0;
    recorder->stands(simulator.now(), node, picture::Standing::Role::other,
                     spreads ? "spreads it" : "has stopped", spreads ? 1 : 2);
  });
  simulator.input(NodeId(1), gossip::Rumour{1});
  simulator.run_for(round - nanoseconds(1));

  Spread result{{informed}};
  while (informed < simulator.size() && !silent(simulator)) {
    simulator.run_for(round);
    result.informed.push_back(informed);
  }
  result.messages = static_cast<size_t>(simulator.sent());
  return result;
}

}  // namespace

Spread spread(const Group& group) { return run(group, nullptr); }

picture::Run draw_spread(const Group& group) {
  picture::RunRecorder recorder(static_cast<size_t>(group.options.nodes));
  const Spread result = run(group, &recorder);
  recorder.run().title = fmt::format(
      "A small group: after {} rounds, {} of {} nodes know the rumour{}", result.rounds(),
      result.informed.back(), group.options.nodes,
      result.informed.back() < group.options.nodes ? ", and nobody tells it any more" : "");
  return recorder.finish(Instant{} +
                         group.options.round * static_cast<int64_t>(result.rounds() + 1));
}

}  // namespace coterie::labs::rumours
