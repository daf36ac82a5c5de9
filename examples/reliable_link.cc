// How does a lossy line become a reliable one? Three messages, of which the second is lost, and
// then ten thousand over a line that loses one in twenty each way.
#include "coterie/course/algorithms/link/reliable_link.h"

#include <string>
#include <string_view>

#include <fmt/core.h>

#include "coterie/tools/sim/message_simulator.h"

using namespace coterie;
using namespace coterie::link;

namespace {

using Simulator = sim::MessageSimulator<ReliableLink>;
using Kind = sim::TraceEvent::Kind;
constexpr NodeId a(1), b(2);

void add_ends(Simulator& simulator, Options options) {
  for (const NodeId id : {a, b}) {
    options.peer = id == a ? b : a;
    simulator.add(id, [options](NodeId, Now) { return ReliableLink(options); });
  }
}

void print_event(const sim::TraceEvent& event, const Segment* segment) {
  if (event.kind != Kind::sent && event.kind != Kind::cut) return;
  std::string what = fmt::format("up to {} has arrived", segment->arrived);
  for (const Range& range : segment->beyond) what += fmt::format(", and {}", range.first);
  if (segment->sequence != 0) what = segment->payload.text();
  if (event.kind == Kind::cut) what += " is lost";
  fmt::print("{:>5} ms  {}  {}\n", event.when.ms_floor(), event.node == a ? "A ->  " : "  <- B",
             what);
}

void three_messages() {
  Simulator simulator({.path = {.delay = sim::Delay::constant(milliseconds(10))}});
  add_ends(simulator, {});
  simulator.on_event(print_event);
  simulator.on_effects([&](NodeId, const ReliableLink::Effects& effects) {
    for (const Payload& payload : effects.delivered)
      fmt::print("{:>5} ms          B's user gets {}\n", simulator.now().ms_floor(),
                 payload.view());
  });
  for (const std::string_view text : {"MSG1", "MSG2", "MSG3"}) {
    if (text == "MSG2") simulator.block(a, b);
    simulator.input(a, Send{Payload::copy_of(text)});
    simulator.heal();
    simulator.run_for(milliseconds(1));
  }
  simulator.run_for(seconds(2));
}

void ten_thousand(Mode mode, std::string_view name) {
  constexpr uint64_t messages = 10'000;
  Simulator simulator({.path = {.delay = sim::Delay::constant(milliseconds(10)), .loss = 0.05}});
  add_ends(simulator, {.mode = mode, .window_max = 32, .congestion_control = false});
  uint64_t sent = 0, delivered = 0, out_of_order = 0;
  simulator.on_effects([&](NodeId, const ReliableLink::Effects& effects) {
    for (const Payload& payload : effects.delivered)
      out_of_order += payload.view() == std::to_string(++delivered) ? 0 : 1;
  });
  while (delivered < messages) {
    while (sent < messages && simulator.machine(a).may_send())
      simulator.input(a, Send{Payload::copy_of(std::to_string(++sent))});
    simulator.run_for(milliseconds(1));
  }
  fmt::print("{:<17} {:>9} {:>13} {:>12} {:>9.1f} s\n", name, delivered, out_of_order,
             simulator.machine(a).outbox().sent(), (simulator.now() - Instant{}).seconds());
}

}  // namespace

int main() {
  three_messages();
  fmt::print("\n                  delivered  out of order  copies sent        time\n");
  ten_thousand(Mode::selective_repeat, "selective repeat");
  ten_thousand(Mode::go_back_n, "go-back-N");
}
