// A MessageSimulator runs bare machines (base/machine.h) on virtual time and lets their messages
// travel as values: no bytes, connections or disks, so that a thousand machines, or a million short
// runs, cost little. Whole nodes, with all that can break under them, live in a Simulation instead.
//
//   sim::MessageSimulator<elect::Bully> simulator({.seed = 7});
//   for (uint64_t i = 1; i <= 5; ++i) simulator.add(NodeId(i), make);
//   simulator.run_for(seconds(10));
//
// Messages are datagrams: each takes a time of its own, so they may overtake each other; one may be
// lost or come twice. The same seed and the same calls give the same run. Every sender draws from a
// stream of its own, so that what one node sends changes nothing for the others.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/machine.h"
#include "coterie/base/random.h"
#include "coterie/tools/sim/clock.h"
#include "coterie/tools/sim/delay.h"
#include "coterie/tools/sim/kernel.h"
#include "coterie/tools/sim/trace.h"

namespace coterie::sim {

struct Path {
  Delay delay = Delay::constant(milliseconds(1));
  double loss = 0;       // probability
  double duplicate = 0;  // likewise; the copy takes a time of its own
};

struct MessageSimulatorOptions {
  uint64_t seed = 1;
  Path path = {};           // between any two nodes, unless set_path() says otherwise
  ClockOptions clock = {};  // of all nodes; honest ones by default
};

template <class Machine>
class MessageSimulator {
  static_assert(SpeaksInMessages<Machine>);

 public:
  using Message = typename Machine::Message;
  using Input = typename Machine::Input;
  using Effects = typename Machine::Effects;
  // Makes the machine of a node at each of its starts.
  using Make = std::function<Machine(NodeId, Now)>;

  explicit MessageSimulator(const MessageSimulatorOptions& options) : options_(options) {}
  MessageSimulator(const MessageSimulator&) = delete;
  MessageSimulator& operator=(const MessageSimulator&) = delete;

  // Nodes. REQUIRES: added in the order 1, 2, 3 ...
  void add(NodeId id, Make make);
  size_t size() const { return nodes_.size(); }
  bool running(NodeId id) const { return at(id).machine.has_value(); }
  // REQUIRES: running(id). To change it, use input().
  const Machine& machine(NodeId id) const { return *at(id).machine; }
  // What its user asks of it, now. Nothing when it is down; while it is paused it waits.
  void input(NodeId id, Input input);
  // Its machine is gone, and what is under way to it is lost. An observer that sees a message leave
  // may stop the sender before the next one does.
  void crash(NodeId id);
  void restart(NodeId id);  // with a new machine. REQUIRES: !running(id)
  void pause(NodeId id);    // no steps; what arrives waits
  void unpause(NodeId id);
  Now clock(NodeId id) const { return at(id).clock.at(kernel_.now()); }
  void step_wall_clock(NodeId id, Duration by) { at(id).clock.step_wall(by); }
  void set_drift(NodeId id, int64_t ppm);

  // Messages. Paths and cuts hold for what is sent from now on.
  void set_path(NodeId from, NodeId to, const Path& path) { paths_[{from, to}] = path; }
  void set_path(const Path& path) { options_.path = path, paths_.clear(); }
  void block(NodeId from, NodeId to) { blocked_.insert({from, to}); }
  void unblock(NodeId from, NodeId to) { blocked_.erase({from, to}); }
  void partition(const std::set<NodeId>& side);  // from the others, both ways
  void heal() { blocked_.clear(); }

  // Time.
  Instant now() const { return kernel_.now(); }
  void at(Instant when, std::function<void()> action) {
    kernel_.schedule_action(when, std::move(action));
  }
  void after(Duration delay, std::function<void()> action) { at(now() + delay, std::move(action)); }
  bool step();                // one event; false when there is none, ever
  void run_to(Instant when);  // all events up to `when`; then it is `when`
  void run_for(Duration how_long) { run_to(now() + how_long); }
  // Until the condition holds, asked after every event. False when `at_most` has passed before.
  bool run_until(const std::function<bool()>& condition, Duration at_most);

  // Called after each step of a machine, before its messages leave.
  void on_effects(std::function<void(NodeId, const Effects&)> hook) { hook_ = std::move(hook); }
  // Called with all that happens to nodes and messages; `message` is null for the former.
  using Observer = std::function<void(const TraceEvent&, const Message*)>;
  void on_event(Observer observer) { observer_ = std::move(observer); }
  uint64_t events() const { return kernel_.events(); }
  uint64_t count(TraceEvent::Kind kind) const { return counts_[static_cast<size_t>(kind)]; }
  uint64_t sent() const { return count(TraceEvent::Kind::sent); }
  uint64_t digest() const { return kernel_.digest(); }

 private:
  struct Node {
    Make make;
    SimClock clock;
    Random random;  // of what it sends
    std::optional<Machine> machine;
    uint64_t incarnation = 0;
    bool paused = false;
    std::vector<Input> waiting;        // while it is paused
    Instant armed = Instant::never();  // virtual time of the alarm that counts
  };
  struct Flight {
    NodeId from, to;
    uint64_t number = 0;
    uint64_t incarnation = 0;  // of the receiver when it was sent
    Message message;
  };

  Node& at(NodeId id) { return nodes_[id.value - 1]; }
  const Node& at(NodeId id) const { return nodes_[id.value - 1]; }
  void start(NodeId id);
  void give(NodeId id, Input&& input);
  void arm(NodeId id);
  void send(NodeId from, Outgoing<Message>&& outgoing);
  void fly(NodeId from, const Path& path, uint64_t number, Outgoing<Message>&& outgoing);
  void arrive(uint64_t slot);
  void tell(TraceEvent::Kind kind, NodeId node, NodeId peer = {}, uint64_t number = 0,
            const Message* message = nullptr) {
    counts_[static_cast<size_t>(kind)] += 1;
    if (observer_) observer_({now(), kind, node, peer, number, 0, {}, nullptr}, message);
  }

  MessageSimulatorOptions options_;
  Kernel kernel_;
  std::vector<Node> nodes_;  // by NodeId
  std::map<std::pair<NodeId, NodeId>, Path> paths_;
  std::set<std::pair<NodeId, NodeId>> blocked_;
  std::vector<Flight> flights_;
  std::vector<uint64_t> free_flights_;
  std::vector<Effects> spare_;  // reused from step to step
  uint64_t messages_ = 0;
  std::array<uint64_t, trace_kinds> counts_{};
  std::function<void(NodeId, const Effects&)> hook_;
  Observer observer_;
};

}  // namespace coterie::sim

#include "coterie/tools/sim/message_simulator_impl.h"
