// See bully_run.h.
#include "coterie/course/labs/11-elections/bully_run.h"

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/simulation.h"

namespace coterie::labs {

using elect::Bully;
using BullySimulator = sim::MessageSimulator<Bully>;

namespace {

// The highest leads. Nobody watches: only an election's own messages are sent.
void found(BullySimulator& simulator, size_t nodes) {
  elect::BullyOptions quiet{
      .nodes = lab::node_ids(nodes), .heartbeat_interval = {}, .stand_at_start = false};
  lab::add_nodes(simulator, nodes, [quiet](NodeId self, Now now) mutable {
    quiet.self = self;
    return Bully(quiet, now);
  });
  simulator.input(NodeId(1), elect::StandForElection{});
  simulator.run_for(seconds(1));
  COTERIE_ASSERT(simulator.machine(NodeId(nodes)).leads());
}

}  // namespace

uint64_t bully_messages(size_t nodes, Notices who, bool heard) {
  BullySimulator simulator({});
  found(simulator, nodes);
  simulator.crash(NodeId(nodes));
  const auto counted = [&] {
    return heard ? simulator.count(sim::TraceEvent::Kind::delivered) : simulator.sent();
  };
  const uint64_t before = counted();
  simulator.input(NodeId(who == Notices::lowest ? 1 : nodes - 1), elect::SuspectLeader{});
  simulator.run_for(seconds(1));
  COTERIE_ASSERT(simulator.machine(NodeId(nodes - 1)).leads());
  return counted() - before;
}

picture::Run tell_bully(size_t nodes) {
  BullySimulator simulator({.path = {.delay = sim::Delay::constant(milliseconds(15))}});
  found(simulator, nodes);
  const Instant begin = simulator.now();
  const uint64_t before = simulator.sent();
  picture::RunRecorder story(nodes);
  picture::record(simulator, story, bully_words);
  std::vector<NodeId> told(nodes);
  const auto look = [&] {
    tell_reigns(simulator, story, told);
    return false;
  };
  look();
  simulator.run_for(milliseconds(20));
  simulator.crash(NodeId(nodes));
  look();
  simulator.run_for(milliseconds(20));
  story.note(simulator.now(), NodeId(1), "notices");
  simulator.input(NodeId(1), elect::SuspectLeader{});
  simulator.run_until(look, milliseconds(180));
  picture::Run run = lab::finish_since(story, begin, simulator.now());
  run.title = fmt::format(
      "The bully: each challenged node challenges all higher ones. After {} messages all know that "
      "{} leads.",
      simulator.sent() - before, nodes - 1);
  return run;
}

picture::MessageName bully_words(const elect::BullyMessage& message) {
  using Kind = elect::BullyMessage::Kind;
  switch (message.kind) {
    case Kind::election:
      return {"ELECTION", "are you there?"};
    case Kind::ok:
      return {"OK", "yes, leave it to me"};
    case Kind::coordinator:
      return {"COORDINATOR", "I lead"};
    case Kind::heartbeat:
      return {"heartbeat", "I lead", true};
    case Kind::question:
      break;
  }
  return {"question", "do you lead?", true};
}

void tell_reigns(const BullySimulator& simulator, picture::RunRecorder& story,
                 std::vector<NodeId>& told) {
  for (size_t i = 0; i < told.size(); ++i) {
    const NodeId id(i + 1);
    if (!simulator.running(id)) {
      story.rests(simulator.now(), id);
      continue;
    }
    const NodeId leader = simulator.machine(id).reign().leader;
    if (told[i] == leader) continue;
    told[i] = leader;
    const std::string text = leader == id ? "I lead"
                             : leader     ? fmt::format("{} leads", leader.value)
                                          : "who leads?";
    story.stands(simulator.now(), id, picture::Standing::Role::other, text, leader.value);
  }
}

}  // namespace coterie::labs
