// Three people edit one list, and every copy must end the same. Sent as they are, edits arrive in
// another order everywhere. As a total order multicast all copies apply them in one order, though
// nobody leads.
#include <map>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/course/algorithms/clock/total_order_multicast.h"
#include "coterie/tools/sim/message_simulator.h"

using namespace coterie;

namespace {

using clock::TotalOrderMulticast;

// A copy of the list: "+tea" adds at the end, "-tea" removes.
struct List {
  std::vector<std::string> items;

  void apply(const std::string& edit) {
    const std::string item = edit.substr(1);
    std::erase(items, item);
    if (edit[0] == '+') items.push_back(item);
  }
};

void show(const char* what, const std::map<NodeId, List>& copies) {
  fmt::print("{}\n", what);
  for (const auto& [node, list] : copies)
    fmt::print("  copy {}: {}\n", node, fmt::join(list.items, " "));
}

}  // namespace

int main() {
  sim::MessageSimulator<TotalOrderMulticast> simulator(
      {.seed = 4, .path = {.delay = sim::Delay::exponential({}, milliseconds(30))}});
  for (uint64_t i = 1; i <= 3; ++i) {
    simulator.add(NodeId(i), [](NodeId self, Now) {
      return TotalOrderMulticast({.self = self, .nodes = {NodeId(1), NodeId(2), NodeId(3)}});
    });
  }
  std::map<NodeId, List> as_they_came, in_one_order;
  simulator.on_event(
      [&](const sim::TraceEvent& event, const TotalOrderMulticast::Message* message) {
        if (event.kind != sim::TraceEvent::Kind::delivered || !message->text) return;
        as_they_came[event.node].apply(*message->text);
      });
  simulator.on_effects([&](NodeId node, const TotalOrderMulticast::Effects& effects) {
    for (const auto& delivery : effects.deliveries) in_one_order[node].apply(delivery.text);
  });
  const auto edit = [&](uint64_t node, const char* text) {
    as_they_came[NodeId(node)].apply(text);  // one's own edit is there at once
    simulator.input(NodeId(node), TotalOrderMulticast::Publish{text});
  };
  edit(1, "+tea");
  edit(2, "+milk");
  edit(3, "+bread");
  simulator.run_for(milliseconds(10));
  edit(1, "-milk");
  edit(2, "+eggs");
  edit(3, "+jam");
  simulator.run_for(seconds(1));

  show("Edits applied as they came:", as_they_came);
  show("Edits applied in the order of the multicast:", in_one_order);
  fmt::print("{} messages for 6 edits: everybody acknowledges to everybody.\n", simulator.sent());
}
