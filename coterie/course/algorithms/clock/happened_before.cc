// See happened_before.h.
#include "coterie/course/algorithms/clock/happened_before.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::clock {

Result<HappenedBefore> HappenedBefore::of(std::vector<Event> events) {
  HappenedBefore run(std::move(events));
  COTERIE_CHECK(run.find_places());
  COTERIE_CHECK(run.find_order());
  return run;
}

Result<void> HappenedBefore::find_places() {
  std::map<NodeId, uint32_t> nodes;
  for (const Event& event : events_) nodes.try_emplace(event.node, 0);
  uint32_t count = 0;
  for (auto& [id, node] : nodes) node = count++;
  const auto received =
      static_cast<size_t>(std::count_if(events_.begin(), events_.end(), [](const Event& event) {
        return event.kind == Event::Kind::receive;
      }));
  if (events_.size() > cells_max || (received + 1) * nodes.size() > cells_max)
    return fail(
        Fault::invalid,
        fmt::format("{} nodes with {} received messages are too many: take a part of the run",
                    nodes.size(), received));
  known_.reserve((received + 1) * nodes.size());

  logs_.resize(nodes.size());
  places_.resize(events_.size());
  std::map<uint64_t, size_t> sent;
  for (size_t i = 0; i < events_.size(); ++i) {
    std::vector<size_t>& log = logs_[nodes[events_[i].node]];
    log.push_back(i);
    places_[i].node = nodes[events_[i].node];
    places_[i].position = static_cast<uint32_t>(log.size());
    if (events_[i].kind == Event::Kind::send && !sent.emplace(events_[i].message, i).second)
      return fail(Fault::invalid, fmt::format("message {} was sent twice", events_[i].message));
  }
  for (size_t i = 0; i < events_.size(); ++i) {
    if (events_[i].kind != Event::Kind::receive) continue;
    const auto from = sent.find(events_[i].message);
    if (from == sent.end())
      return fail(Fault::invalid, fmt::format("message {} was received by node {}, but never sent",
                                              events_[i].message, events_[i].node));
    places_[i].sent = from->second;
  }
  return {};
}

// Reads every log as far as it goes. One that comes to a message which has not been sent yet waits,
// and is read on when it has.
Result<void> HappenedBefore::find_order() {
  known_.assign(logs_.size(), 0);
  sums_.assign(1, 0);
  order_.reserve(events_.size());
  std::vector<size_t> read(logs_.size());  // how far, by node
  std::vector<bool> taken(events_.size());
  std::multimap<size_t, size_t> waiting;  // sending event -> node
  std::vector<size_t> ready;
  for (size_t node = logs_.size(); node > 0; --node) ready.push_back(node - 1);
  while (!ready.empty()) {
    const size_t node = ready.back();
    ready.pop_back();
    for (; read[node] < logs_[node].size(); ++read[node]) {
      const size_t event = logs_[node][read[node]];
      if (events_[event].kind == Event::Kind::receive && !taken[places_[event].sent]) {
        waiting.emplace(places_[event].sent, node);
        break;
      }
      take(event);
      taken[event] = true;
      const auto [first, last] = waiting.equal_range(event);
      for (auto at = first; at != last; ++at) ready.push_back(at->second);
      waiting.erase(first, last);
    }
  }
  return waiting.empty() ? Result<void>() : contradiction(read, waiting.begin()->second);
}

// Every log that was not read to its end waits for another one: following them leads into a circle.
Result<void> HappenedBefore::contradiction(const std::vector<size_t>& read, size_t node) const {
  for (size_t i = 0; i < logs_.size(); ++i)
    node = places_[places_[logs_[node][read[node]]].sent].node;
  const Event& received = events_[logs_[node][read[node]]];
  return fail(Fault::invalid,
              fmt::format("the logs contradict each other: node {} received message "
                          "{} before something that led to its sending",
                          received.node, received.message));
}

void HappenedBefore::take(size_t event) {
  Place& place = places_[event];
  const uint32_t row = place.position > 1 ? places_[logs_[place.node][place.position - 2]].row : 0;
  place.row = row;
  if (events_[event].kind == Event::Kind::receive) hear(event, row);
  ordered_pairs_ += place.position - 1 + sums_[place.row];
  order_.push_back(event);
}

// A new row: what was known here, and what was known where the message was sent.
void HappenedBefore::hear(size_t event, uint32_t row_before) {
  const size_t nodes = logs_.size();
  Place& place = places_[event];
  const Place& sent = places_[places_[event].sent];
  place.row = static_cast<uint32_t>(sums_.size());
  uint64_t sum = 0;
  for (size_t node = 0; node < nodes; ++node) {
    uint32_t there = known_[sent.row * nodes + node];
    if (node == sent.node) there = sent.position;
    if (node == place.node) there = 0;  // its own position says it
    known_.push_back(std::max(known_[row_before * nodes + node], there));
    sum += known_.back();
  }
  sums_.push_back(sum);
}

bool HappenedBefore::sees(size_t later, size_t earlier) const {
  const Place& a = places_[earlier];
  const Place& b = places_[later];
  if (a.node == b.node) return a.position <= b.position;
  return a.position <= known_[b.row * logs_.size() + a.node];
}

Order HappenedBefore::compare(size_t a, size_t b) const {
  if (a == b) return Order::equal;
  if (sees(b, a)) return Order::before;
  return sees(a, b) ? Order::after : Order::concurrent;
}

uint64_t HappenedBefore::concurrent_pairs() const {
  const uint64_t events = events_.size();
  return (events == 0 ? 0 : events * (events - 1) / 2) - ordered_pairs_;
}

}  // namespace coterie::clock
