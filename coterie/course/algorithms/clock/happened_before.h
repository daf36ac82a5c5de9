// The happened-before relation of a run that is over (Lamport 1978). Each node's log says in which
// order things happened there; a message was sent before it was received; the rest follows from
// these two. Nothing else is certain, whatever the clocks on the log lines say. Two events of which
// neither came before the other are concurrent.
//
//   const auto run = HappenedBefore::of({{a, Event::Kind::send, 1}, {b, Event::Kind::receive, 1}});
//   run->before(0, 1);
//
// Lamport 1978, section 1. One pass gives every event its vector time (Fidge 1988, Mattern 1989),
// after which a question costs no more than a look at two numbers. A node's vector only changes
// when it receives, so vectors are kept for receive events alone.
// Cost: time and memory of receive events x nodes; pairs are counted without being visited.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"
#include "coterie/course/algorithms/clock/version_vector.h"

namespace coterie::clock {

struct Event {
  enum class Kind : uint8_t { local, send, receive };
  NodeId node;
  Kind kind = Kind::local;
  uint64_t message = 0;  // sent once; received by nobody, by one, or by many
};

class HappenedBefore {
 public:
  static constexpr size_t cells_max = 100'000'000;  // receive events x nodes, 4 bytes each

  // `events`: the nodes' logs, each in its own order; they may follow each other or be mixed in any
  // way. From here on an event is known by its place in there. Refused when a message is received
  // that nobody sent, or is sent twice; when logs contradict each other; and when it is too large.
  static Result<HappenedBefore> of(std::vector<Event> events);

  bool before(size_t a, size_t b) const { return a != b && sees(b, a); }
  bool concurrent(size_t a, size_t b) const { return compare(a, b) == Order::concurrent; }
  Order compare(size_t a, size_t b) const;  // `equal` is the event itself

  // Pairs of different events, each counted once; the two make up n (n - 1) / 2.
  uint64_t ordered_pairs() const { return ordered_pairs_; }
  uint64_t concurrent_pairs() const;

  size_t size() const { return events_.size(); }
  const Event& event(size_t event) const { return events_[event]; }
  // REQUIRES: event(receipt).kind is receive
  size_t sending_of(size_t receipt) const { return places_[receipt].sent; }
  // All events, each after all that came before it.
  const std::vector<size_t>& causal_order() const { return order_; }

  // What the clocks of the nodes would have stamped the events with, had they run along: a
  // LamportClock or a VectorClock on each.
  template <class Clock>
  std::vector<typename Clock::Stamp> stamps() const;

 private:
  struct Place {
    uint32_t node = 0;      // 0, 1, 2 ... in the order of ids
    uint32_t position = 0;  // among the events of its node, from 1
    uint32_t row = 0;       // of known_: what the node had heard by then
    size_t sent = 0;        // of a receive event: the event that sent it
  };

  explicit HappenedBefore(std::vector<Event> events) : events_(std::move(events)) {}
  Result<void> find_places();
  Result<void> find_order();
  Result<void> contradiction(const std::vector<size_t>& read, size_t node) const;
  void take(size_t event);
  void hear(size_t event, uint32_t row_before);
  bool sees(size_t later, size_t earlier) const;

  std::vector<Event> events_;
  std::vector<Place> places_;
  std::vector<std::vector<size_t>> logs_;  // by node
  std::vector<size_t> order_;
  std::vector<uint32_t> known_;  // in rows: for each other node, how many of its events. First: 0s
  std::vector<uint64_t> sums_;   // of each row
  uint64_t ordered_pairs_ = 0;
};

template <class Clock>
std::vector<typename Clock::Stamp> HappenedBefore::stamps() const {
  std::map<NodeId, Clock> clocks;
  std::vector<typename Clock::Stamp> stamps(events_.size());
  for (const size_t event : order_) {
    Clock& clock = clocks.try_emplace(events_[event].node, events_[event].node).first->second;
    stamps[event] = events_[event].kind == Event::Kind::receive
                        ? clock.receive(stamps[places_[event].sent])
                        : clock.tick();
  }
  return stamps;
}

}  // namespace coterie::clock
