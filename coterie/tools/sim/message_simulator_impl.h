// The insides of message_simulator.h, which includes it; templates must stand in a header.
#pragma once

#include <algorithm>

#include "coterie/tools/sim/message_simulator.h"

namespace coterie::sim {

template <class Machine>
void MessageSimulator<Machine>::add(NodeId id, Make make) {
  COTERIE_ASSERT(id.value == nodes_.size() + 1);
  Random clock_random(mix_seed(options_.seed, 2 * id.value));
  nodes_.push_back({std::move(make),
                    SimClock(options_.clock, clock_random),
                    Random(mix_seed(options_.seed, 2 * id.value + 1)),
                    std::nullopt,
                    0,
                    false,
                    {},
                    Instant::never()});
  start(id);
}

template <class Machine>
void MessageSimulator<Machine>::start(NodeId id) {
  Node& node = at(id);
  node.incarnation += 1;
  node.paused = false;
  node.waiting.clear();
  node.armed = Instant::never();
  node.machine.emplace(node.make(id, node.clock.at(now())));
  tell(TraceEvent::Kind::started, id);
  arm(id);
}

template <class Machine>
void MessageSimulator<Machine>::crash(NodeId id) {
  Node& node = at(id);
  if (!node.machine) return;
  node.machine.reset();
  node.incarnation += 1;
  tell(TraceEvent::Kind::crashed, id);
}

template <class Machine>
void MessageSimulator<Machine>::restart(NodeId id) {
  COTERIE_ASSERT(!running(id));
  start(id);
}

template <class Machine>
void MessageSimulator<Machine>::pause(NodeId id) {
  at(id).paused = true;
  tell(TraceEvent::Kind::paused, id);
}

template <class Machine>
void MessageSimulator<Machine>::unpause(NodeId id) {
  Node& node = at(id);
  if (!node.paused) return;
  node.paused = false;
  tell(TraceEvent::Kind::resumed, id);
  if (!node.machine) return;
  // A process that was held up finds its timers due before it reads what has come.
  if (node.machine->next_deadline() <= node.clock.monotonic(now())) give(id, Tick{});
  std::vector<Input> waiting = std::move(node.waiting);
  node.waiting.clear();
  for (Input& input : waiting) give(id, std::move(input));
  arm(id);
}

template <class Machine>
void MessageSimulator<Machine>::set_drift(NodeId id, int64_t ppm) {
  at(id).clock.set_drift(ppm, now());
  arm(id);  // an alarm that is too early now sets the next one
}

template <class Machine>
void MessageSimulator<Machine>::partition(const std::set<NodeId>& side) {
  for (uint64_t a = 1; a <= nodes_.size(); ++a) {
    for (const NodeId b : side) {
      if (side.count(NodeId(a)) == 0) block(NodeId(a), b), block(b, NodeId(a));
    }
  }
}

template <class Machine>
void MessageSimulator<Machine>::input(NodeId id, Input input) {
  give(id, std::move(input));
}

template <class Machine>
void MessageSimulator<Machine>::give(NodeId id, Input&& input) {
  Node& node = at(id);
  if (!node.machine) return;
  if (node.paused) {
    node.waiting.push_back(std::move(input));
    return;
  }
  Effects effects;
  if (!spare_.empty()) {
    effects = std::move(spare_.back());
    spare_.pop_back();
  }
  const uint64_t incarnation = node.incarnation;
  node.machine->step(std::move(input), node.clock.at(now()), effects);
  if (hook_) hook_(id, effects);
  for (Outgoing<Message>& outgoing : effects.messages) {
    if (node.incarnation != incarnation) break;
    send(id, std::move(outgoing));
  }
  effects.clear();
  spare_.push_back(std::move(effects));
  arm(id);
}

template <class Machine>
void MessageSimulator<Machine>::arm(NodeId id) {
  Node& node = at(id);
  if (!node.machine || node.paused) return;
  const Instant due = node.clock.when(node.machine->next_deadline(), now());
  if (due == Instant::never() || due >= node.armed) return;
  node.armed = due;
  kernel_.schedule(due, EventKind::wake, static_cast<uint32_t>(id.value), node.incarnation);
}

template <class Machine>
void MessageSimulator<Machine>::send(NodeId from, Outgoing<Message>&& outgoing) {
  COTERIE_ASSERT(outgoing.to.value >= 1 && outgoing.to.value <= nodes_.size());
  const uint64_t number = ++messages_;
  tell(TraceEvent::Kind::sent, from, outgoing.to, number, &outgoing.message);
  const auto own = paths_.empty() ? paths_.end() : paths_.find({from, outgoing.to});
  const Path& path = own == paths_.end() ? options_.path : own->second;
  // All is drawn whatever comes of it, so that a cut changes nothing for other messages.
  Random& random = at(from).random;
  const bool lost = random.chance(path.loss);
  const bool twice = random.chance(path.duplicate);
  if (!blocked_.empty() && blocked_.count({from, outgoing.to}) != 0) {
    for (int copy = 0; copy < (twice ? 2 : 1); ++copy) path.delay.sample(random);
    return tell(TraceEvent::Kind::cut, from, outgoing.to, number, &outgoing.message);
  }
  if (twice) {
    tell(TraceEvent::Kind::duplicated, from, outgoing.to, number, &outgoing.message);
    fly(from, path, number, Outgoing<Message>(outgoing));
  }
  if (lost) {
    path.delay.sample(random);
    return tell(TraceEvent::Kind::lost, from, outgoing.to, number, &outgoing.message);
  }
  fly(from, path, number, std::move(outgoing));
}

template <class Machine>
void MessageSimulator<Machine>::fly(NodeId from, const Path& path, uint64_t number,
                                    Outgoing<Message>&& outgoing) {
  Flight flight{from, outgoing.to, number, at(outgoing.to).incarnation,
                std::move(outgoing.message)};
  uint64_t slot = flights_.size();
  if (free_flights_.empty()) {
    flights_.push_back(std::move(flight));
  } else {
    slot = free_flights_.back();
    free_flights_.pop_back();
    flights_[slot] = std::move(flight);
  }
  kernel_.schedule(now() + path.delay.sample(at(from).random), EventKind::arrival, 0, slot);
}

template <class Machine>
void MessageSimulator<Machine>::arrive(uint64_t slot) {
  Flight flight = std::move(flights_[slot]);
  free_flights_.push_back(slot);
  const Node& node = at(flight.to);
  if (!node.machine || node.incarnation != flight.incarnation) {
    return tell(TraceEvent::Kind::lost, flight.from, flight.to, flight.number, &flight.message);
  }
  tell(TraceEvent::Kind::delivered, flight.to, flight.from, flight.number, &flight.message);
  give(flight.to, Received<Message>{flight.from, std::move(flight.message)});
}

template <class Machine>
bool MessageSimulator<Machine>::step() {
  if (kernel_.idle()) return false;
  const Event event = kernel_.take();
  if (event.kind == EventKind::action) {
    kernel_.take_action(event.argument)();
  } else if (event.kind == EventKind::arrival) {
    arrive(event.argument);
  } else {
    const NodeId id(event.subject);
    Node& node = at(id);
    if (node.incarnation != event.argument || node.armed != event.when) return true;  // not the one
    node.armed = Instant::never();
    if (node.paused) return true;
    if (node.machine->next_deadline() <= node.clock.monotonic(now())) return give(id, Tick{}), true;
    arm(id);
  }
  return true;
}

template <class Machine>
void MessageSimulator<Machine>::run_to(Instant when) {
  while (kernel_.next_at() <= when) step();
  kernel_.advance(when);
}

template <class Machine>
bool MessageSimulator<Machine>::run_until(const std::function<bool()>& condition,
                                          Duration at_most) {
  const Instant end = now() + at_most;
  while (!condition()) {
    if (kernel_.next_at() > end) return kernel_.advance(end), false;
    step();
  }
  return true;
}

}  // namespace coterie::sim
