// Replicates a CRDT by deltas, where shared.h sends whole states. A replica numbers the deltas that
// changed its state, its own and those it received. At an interval it sends one peer the merge of
// all that this peer has not acknowledged. If it no longer has them all, after a crash or because
// the peer was away for long, it sends its whole state.
//
// Almeida, Shoker & Baquero, "Delta State Replicated Data Types", 2018, algorithm 2. A delta is not
// sent back to where it came from (Enes, Almeida, Baquero & Leitao, "Efficient Synchronization of
// State-based CRDTs", 2019).
// Assumes: any loss, order and repetition of messages; crashes that keep stored().
// Guarantees: every state is one that Shared could have reached; when changes end and partitions
// heal, all replicas are equal, and then send nothing.
// Cost: a change crosses each link about once. Telling whether a delta is news copies the state.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "coterie/course/algorithms/crdt/shared.h"

namespace coterie::crdt {

// REQUIRES: State is as Shared requires it, and merging State{} changes nothing.
template <class State>
class DeltaShared {
 public:
  struct Message {
    std::optional<State> delta;  // none: an acknowledgement
    uint64_t count = 0;          // of the deltas that the receiver has with this one
  };
  struct Change {
    std::function<State(const State&)> delta;
  };
  using Input = std::variant<Tick, Received<Message>, Change>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    void clear() { messages.clear(); }
  };
  // Must be durable before the messages of a step leave. The count too: else a late acknowledgement
  // would be taken for one of newer deltas.
  struct Stored {
    State state;
    uint64_t count = 0;
  };

  // REQUIRES: options.self is one of options.nodes
  DeltaShared(const SharedOptions& options, Now now, Stored stored = {}, size_t deltas_most = 1'000)
      : every_(options.every),
        deltas_most_(deltas_most),
        random_(mix_seed(options.seed, options.self.value)),
        stored_(std::move(stored)),
        next_(now.monotonic + nanoseconds(random_.between(0, options.every.ns))) {
    for (const NodeId node : options.nodes) {
      if (node != options.self) acknowledged_[node] = 0;
    }
    COTERIE_ASSERT(every_ > Duration{} && acknowledged_.size() + 1 == options.nodes.size());
  }

  void step(Input&& input, Now now, Effects& out) {
    if (auto* change = std::get_if<Change>(&input)) {
      take(change->delta(stored_.state), {});
    } else if (auto* received = std::get_if<Received<Message>>(&input)) {
      receive(received->from, received->message, out);
    } else if (now.monotonic >= next_deadline()) {
      next_ = now.monotonic + every_;
      send(out);
    }
    const uint64_t needed = std::min<uint64_t>(unacknowledged(), deltas_most_);
    while (deltas_.size() > needed) deltas_.pop_front();
  }
  Instant next_deadline() const { return unacknowledged() > 0 ? next_ : Instant::never(); }

  const State& state() const { return stored_.state; }
  const Stored& stored() const { return stored_; }

 private:
  struct Delta {
    State state;
    NodeId from;  // 0: made here
  };

  // By the peer that is furthest behind.
  uint64_t unacknowledged() const {
    uint64_t least = stored_.count;
    for (const auto& [peer, count] : acknowledged_) least = std::min(least, count);
    return stored_.count - least;
  }

  void take(State delta, NodeId from) {
    const State before = stored_.state;
    stored_.state.merge(delta);
    if (stored_.state == before) return;
    deltas_.push_back({std::move(delta), from});
    stored_.count += 1;
  }

  void receive(NodeId from, Message& message, Effects& out) {
    const auto peer = acknowledged_.find(from);
    if (peer == acknowledged_.end()) return;
    if (message.delta) {
      take(std::move(*message.delta), from);
      out.messages.push_back({from, {std::nullopt, message.count}});
    } else {
      peer->second = std::max(peer->second, message.count);
    }
  }

  void send(Effects& out) {
    std::vector<NodeId> behind;
    for (const auto& [peer, count] : acknowledged_) {
      if (count < stored_.count) behind.push_back(peer);
    }
    const NodeId to = behind[static_cast<size_t>(random_.below(behind.size()))];
    out.messages.push_back({to, {missing_at(to), stored_.count}});
  }

  State missing_at(NodeId peer) const {
    const uint64_t missing = stored_.count - acknowledged_.at(peer);
    if (missing > deltas_.size()) return stored_.state;
    State merged;
    for (size_t i = deltas_.size() - static_cast<size_t>(missing); i < deltas_.size(); ++i) {
      if (deltas_[i].from != peer) merged.merge(deltas_[i].state);
    }
    return merged;
  }

  Duration every_;
  size_t deltas_most_;
  Random random_;
  Stored stored_;
  Instant next_;
  std::deque<Delta> deltas_;  // the newest of the stored_.count that there were
  std::map<NodeId, uint64_t> acknowledged_;
};

}  // namespace coterie::crdt
