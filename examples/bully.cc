// Who leads? Five nodes elect the highest that is alive, while leaders die and come back and a cut
// divides them. Then the price: the messages of one election.
#include "coterie/course/algorithms/elect/bully.h"

#include <map>
#include <vector>

#include <fmt/core.h>

#include "coterie/tools/sim/message_simulator.h"

using namespace coterie;
using namespace coterie::elect;

namespace {

using Simulator = sim::MessageSimulator<Bully>;

void add_nodes(Simulator& simulator, uint64_t count, BullyOptions options) {
  for (uint64_t i = 1; i <= count; ++i) options.nodes.push_back(NodeId(i));
  for (const NodeId id : options.nodes) {
    options.self = id;
    simulator.add(id, [options](NodeId, Now now) { return Bully(options, now); });
  }
}

void show_leaders(Simulator& simulator, const char* what) {
  simulator.run_for(seconds(1));
  fmt::print("{:<28}", what);
  for (uint64_t i = 1; i <= simulator.size(); ++i) {
    if (!simulator.running(NodeId(i))) {
      fmt::print("   -");
    } else {
      fmt::print("{:>4}", simulator.machine(NodeId(i)).reign().leader);
    }
  }
  fmt::print("\n");
}

void a_life() {
  Simulator simulator({});
  add_nodes(simulator, 5, {});
  fmt::print("whom each follows, node        1   2   3   4   5\n");
  show_leaders(simulator, "all are alive");
  simulator.crash(NodeId(5));
  show_leaders(simulator, "5 crashes");
  simulator.restart(NodeId(5));
  show_leaders(simulator, "5 comes back");
  simulator.partition({NodeId(1), NodeId(2)});
  show_leaders(simulator, "a cut: 1 2 | 3 4 5");
  simulator.heal();
  show_leaders(simulator, "the cut heals");
  fmt::print("During the cut there were two leaders: ask a majority where that must not be.\n\n");
}

// The highest of `nodes` has died, and `who` notices.
void an_election(uint64_t nodes, NodeId who) {
  Simulator simulator({});
  add_nodes(simulator, nodes, {.heartbeat_interval = {}, .stand_at_start = false});
  simulator.input(NodeId(1), StandForElection{});
  simulator.run_for(seconds(1));
  simulator.crash(NodeId(nodes));

  std::map<BullyMessage::Kind, int> sent;
  simulator.on_event([&](const sim::TraceEvent& event, const BullyMessage* message) {
    if (event.kind == sim::TraceEvent::Kind::sent) ++sent[message->kind];
  });
  const uint64_t before = simulator.sent();
  simulator.input(who, SuspectLeader{});
  simulator.run_for(seconds(1));
  fmt::print("{:>5} {:>8} {:>9} {:>4} {:>12} {:>5}\n", nodes, who,
             sent[BullyMessage::Kind::election], sent[BullyMessage::Kind::ok],
             sent[BullyMessage::Kind::coordinator], simulator.sent() - before);
}

}  // namespace

int main() {
  a_life();
  fmt::print("nodes  noticed  ELECTION   OK  COORDINATOR   all\n");
  for (const uint64_t nodes : {5, 10}) {
    an_election(nodes, NodeId(1));
    an_election(nodes, NodeId(nodes - 1));
  }
}
