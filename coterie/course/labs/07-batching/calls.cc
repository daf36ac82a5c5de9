// See calls.h.
#include "coterie/course/labs/07-batching/calls.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::batch {

Instant Caller::next_deadline() const {
  return next_ < works_.size() ? works_[next_].done : Instant::never();
}

void Caller::call(Effects& out) {
  const size_t items = std::min(wanted_.in_a_call, wanted_.items - asked_);
  asked_ += items;
  out.messages.push_back({server_, {Message::Kind::call, items}});
}

void Caller::step(Input&& input, Now now, Effects& out) {
  if (const auto* begin = std::get_if<Begin>(&input)) {
    wanted_ = begin->wanted;
    asked_ = had_ = 0;
    for (size_t i = 0; i < wanted_.at_a_time && asked_ < wanted_.items; ++i) call(out);
  } else if (const auto* received = std::get_if<Received<Message>>(&input)) {
    const Message& message = received->message;
    if (message.kind == Message::Kind::call) {
      const Instant begins =
          std::max(now.monotonic, works_.empty() ? Instant{} : works_.back().done);
      const Duration work = cost_.call + cost_.item * static_cast<int64_t>(message.items);
      works_.push_back({received->from, message.items, begins + work});
    } else {
      had_ += message.items;
      if (asked_ < wanted_.items) call(out);
      out.done = had_ == wanted_.items;
    }
  }
  for (; next_ < works_.size() && works_[next_].done <= now.monotonic; ++next_)
    out.messages.push_back({works_[next_].from, {Message::Kind::answer, works_[next_].items}});
}

namespace {}  // namespace

Duration time_of(const Wanted& wanted, const CallCost& cost) {
  sim::MessageSimulator<Caller> simulator({1, {sim::Delay::constant(cost.way)}});
  const NodeId server(2);
  lab::add_nodes(simulator, 2, [=](NodeId, Now) { return Caller(server, cost); });
  bool done = false;
  simulator.on_effects([&](NodeId, const Caller::Effects& out) { done |= out.done; });
  simulator.input(NodeId(1), Caller::Begin{wanted});
  while (!done) COTERIE_ASSERT(simulator.step());
  return simulator.now() - Instant{};
}

}  // namespace coterie::labs::batch
