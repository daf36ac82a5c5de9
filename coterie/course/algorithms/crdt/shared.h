// Replicates a state-based CRDT by gossip. Every replica holds the value and changes it
// alone; at an interval each sends its whole state to one of the others, drawn at random;
// that one merges, and sends its own back when the sender lacked something. Since merging the
// same state again, or an older one, changes nothing, no message needs a number, an
// acknowledgement or an order.
//
//   using Cart = crdt::Shared<crdt::OrSet<std::string>>;
//   sim::MessageSimulator<Cart> simulator({});
//   simulator.add(id, [](NodeId self, Now now) {
//     return Cart({.self = self, .nodes = all}, now);
//   });
//   simulator.input(NodeId(1), Cart::Change{[](auto& cart) { cart.add(NodeId(1), "tea"); }});
//
// Shapiro, Preguica, Baquero & Zawirski 2011, section 2.2 (state-based objects).
// Assumes: crashes that keep the state; any loss, order and repetition of messages, as long as some
// arrive between any two replicas or through others.
// Guarantees: available on every side of a cut; when changes end and cuts heal, all replicas come
// to the same state. Cost: a state each interval and replica, and at most as many in reply; a
// change needs about log2(n) + ln(n) intervals to reach all n (Pittel 1987).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <variant>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/machine.h"
#include "coterie/base/random.h"
#include "coterie/base/time.h"

namespace coterie::crdt {

struct SharedOptions {
  NodeId self;
  std::vector<NodeId> nodes = {};  // all that share the value, this one too
  Duration every = milliseconds(100);
  uint64_t seed = 1;  // alike on all nodes or not
};

// REQUIRES: State has merge() and ==, and merge() is commutative, associative and idempotent.
template <class State>
class Shared {
 public:
  struct Message {
    State state;
    bool answer = false;  // to one who lacked something; not answered again
  };
  // What the user does to the state. It may only do what the type allows a replica.
  struct Change {
    std::function<void(State&)> apply;
  };
  using Input = std::variant<Tick, Received<Message>, Change>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    void clear() { messages.clear(); }
  };

  // `state`: what it held when it stopped; a new one begins empty. Its first message leaves at a
  // random moment of the first interval. REQUIRES: options.self is one of options.nodes
  Shared(const SharedOptions& options, Now now, State state = {})
      : options_(options),
        random_(mix_seed(options.seed, options.self.value)),
        state_(std::move(state)),
        next_(now.monotonic + nanoseconds(random_.between(0, options.every.ns))) {
    const auto self = std::find(options.nodes.begin(), options.nodes.end(), options.self);
    COTERIE_ASSERT(options.every > Duration{} && self != options.nodes.end());
    place_ = static_cast<size_t>(self - options.nodes.begin());
  }

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return options_.nodes.size() > 1 ? next_ : Instant::never(); }

  const State& state() const { return state_; }

 private:
  SharedOptions options_;
  Random random_;
  State state_;
  Instant next_;
  size_t place_ = 0;  // its own among the nodes
};

template <class State>
void Shared<State>::step(Input&& input, Now now, Effects& out) {
  if (auto* change = std::get_if<Change>(&input)) {
    change->apply(state_);
  } else if (auto* received = std::get_if<Received<Message>>(&input)) {
    state_.merge(received->message.state);
    if (!received->message.answer && !(state_ == received->message.state))
      out.messages.push_back({received->from, {state_, true}});
  } else if (now.monotonic >= next_deadline()) {
    next_ = now.monotonic + options_.every;
    const size_t count = options_.nodes.size();
    const size_t other = (place_ + 1 + random_.below(count - 1)) % count;
    out.messages.push_back({options_.nodes[other], {state_, false}});
  }
}

}  // namespace coterie::crdt
