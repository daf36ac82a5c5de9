// A ScriptedNetwork is a MessageSimulator for nodes that are too simple to deserve a machine each:
// one function says what any of them does with a message. Delays, losses, crashes and pauses are
// the simulator's. What the function remembers survives a crash.
//
//   sim::ScriptedNetwork<int> network({.seed = 7}, 2);
//   network.on_receive([&](NodeId self, NodeId from, int n) { network.send(self, from, n + 1); });
//   network.send(NodeId(1), NodeId(2), 0);
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <variant>
#include <vector>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::sim {

// Sends what it is given, and hands over what it receives.
template <class Content>
struct Mailbox {
  using Message = Content;
  using Input = std::variant<Tick, Received<Message>, Outgoing<Message>>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Received<Message>> received;
    void clear() { messages.clear(), received.clear(); }
  };

  void step(Input&& input, Now, Effects& out) {
    if (auto* in = std::get_if<Received<Message>>(&input)) out.received.push_back(std::move(*in));
    if (auto* on = std::get_if<Outgoing<Message>>(&input)) out.messages.push_back(std::move(*on));
  }
  Instant next_deadline() const { return Instant::never(); }
};

template <class Content>
class ScriptedNetwork : public MessageSimulator<Mailbox<Content>> {
 public:
  // With the nodes 1 to `nodes`.
  ScriptedNetwork(const MessageSimulatorOptions& options, uint64_t nodes)
      : MessageSimulator<Mailbox<Content>>(options) {
    for (uint64_t i = 1; i <= nodes; ++i)
      this->add(NodeId(i), [](NodeId, Now) { return Mailbox<Content>(); });
  }

  // Nothing if the sender is down; later if it is paused.
  void send(NodeId from, NodeId to, Content content) {
    this->input(from, Outgoing<Content>{to, std::move(content)});
  }
  // The script may send. It takes the place of on_effects().
  void on_receive(std::function<void(NodeId self, NodeId from, const Content&)> script) {
    this->on_effects([run = std::move(script)](NodeId self, const auto& effects) {
      for (const Received<Content>& one : effects.received) run(self, one.from, one.message);
    });
  }
};

}  // namespace coterie::sim
