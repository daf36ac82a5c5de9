// See fetch.h.
#include "coterie/course/labs/21-calls/fetch.h"

#include <algorithm>
#include <cmath>
#include <deque>
#include <variant>

#include <fmt/format.h>

#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::remote_calls {

namespace {

// One end of a connection. The one that is told to begin is the client.
class Endpoint {
 public:
  struct Message {
    bool from_client = true;
    int64_t items = 0;
    int64_t handshakes = 0;  // still to do, this one included; 0: the call or its reply
  };
  struct Begin {};
  using Input = std::variant<Tick, Received<Message>, Begin>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    void clear() { messages.clear(); }
  };

  Endpoint(NodeId peer, const Plan& plan, const Costs& costs)
      : peer_(peer), plan_(&plan), costs_(costs) {}

  void step(Input&& input, Now now, Effects& out) {
    if (std::holds_alternative<Begin>(input)) {
      begun_ = now.monotonic;
      for (int64_t i = 0; i < plan_->in_flight; ++i) call(out);
    } else if (const auto* received = std::get_if<Received<Message>>(&input)) {
      if (received->message.from_client) {
        serve(received->message, now.monotonic, out);
      } else {
        take(received->message, now.monotonic, out);
      }
    }
    for (; next_deadline() <= now.monotonic; pending_.pop_front())
      out.messages.push_back({peer_, {false, pending_.front().items}});
  }
  Instant next_deadline() const {
    return pending_.empty() ? Instant::never() : pending_.front().sent;
  }
  std::optional<Replies> replies() const {
    return received_ == plan_->items ? std::optional(replies_) : std::nullopt;
  }

 private:
  struct Pending {
    Instant sent;  // its last bit
    int64_t items = 0;
  };

  void call(Effects& out) {
    const int64_t items = std::min(plan_->per_call, plan_->items - asked_);
    asked_ += items;
    if (items > 0) out.messages.push_back({peer_, {true, items, plan_->handshakes}});
  }

  void serve(const Message& request, Instant now, Effects& out) {
    if (request.handshakes > 0) {
      out.messages.push_back({peer_, {false, request.items, request.handshakes}});
      return;
    }
    processor_free_ =
        std::max(processor_free_, now) + costs_.overhead + costs_.work * request.items;
    const auto bits = static_cast<double>(8 * (header_bytes + request.items * costs_.item_bytes));
    line_free_ = std::max(line_free_, processor_free_) +
                 nanoseconds(std::llround(1e9 * bits / costs_.bits_per_second));
    pending_.push_back({line_free_, request.items});
  }

  void take(const Message& reply, Instant now, Effects& out) {
    if (reply.handshakes > 0) {
      out.messages.push_back({peer_, {true, reply.items, reply.handshakes - 1}});
      return;
    }
    replies_.last = now - begun_;
    if (received_ == 0) replies_.first = replies_.last;
    received_ += reply.items;
    call(out);
  }

  NodeId peer_;
  const Plan* plan_;
  Costs costs_;
  // Of the client.
  int64_t asked_ = 0, received_ = 0;
  Instant begun_;
  Replies replies_;
  // Of the server.
  Instant processor_free_, line_free_;
  std::deque<Pending> pending_;
};

using Simulator = sim::MessageSimulator<Endpoint>;

sim::Path path_of(const Costs& costs) {
  return {sim::Delay::constant(costs.round_trip / 2), costs.loss};
}

// Adds a client and then its server. `plan` outlives the simulator.
void begin(Simulator& simulator, const Plan& plan, const Costs& costs) {
  const NodeId client(simulator.size() + 1), server(simulator.size() + 2);
  simulator.add(client, [&, server](NodeId, Now) { return Endpoint(server, plan, costs); });
  simulator.add(server, [&, client](NodeId, Now) { return Endpoint(client, plan, costs); });
  simulator.input(client, Endpoint::Begin{});
}

picture::MessageName name_of(const Endpoint::Message& message) {
  if (message.handshakes > 0) return {"handshake"};
  if (!message.from_client) return {"reply"};
  return {"call", fmt::format("get {}", message.items)};
}

}  // namespace

std::optional<Replies> fetch(const Plan& plan, const Costs& costs, uint64_t seed) {
  Simulator simulator({seed, path_of(costs)});
  begin(simulator, plan, costs);
  lab::run_until_idle(simulator);
  return simulator.machine(NodeId(1)).replies();
}

picture::Run diagram(const std::vector<Plan>& plans, const Costs& costs) {
  Simulator simulator({1, path_of(costs)});
  picture::RunRecorder recorder(2 * plans.size());
  picture::record(simulator, recorder, name_of);
  for (const Plan& plan : plans) begin(simulator, plan, costs);
  lab::run_until_idle(simulator);
  for (size_t i = 0; i < plans.size(); ++i) {
    const NodeId client(2 * i + 1), server(2 * i + 2);
    recorder.name(client, plans[i].name);
    recorder.name(server, "its server");
    if (const auto replies = simulator.machine(client).replies())
      recorder.note(Instant{} + replies->last, client, lab::rounded_time(replies->last.seconds()));
  }
  recorder.run().title = fmt::format("Each client fetches the same {} items", plans.front().items);
  return recorder.finish(Instant{simulator.now().ns / 3 * 4});  // with room for the last note
}

}  // namespace coterie::labs::remote_calls
