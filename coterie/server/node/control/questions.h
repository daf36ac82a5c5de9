// Questions to the other nodes about what is not in the log: their subscribers and connections. A
// question goes to each of them directly, and is complete when all have answered or its time is
// over. It needs neither a leader nor a majority. What the words mean is up to the ClientSink.
//
// A node is asked only if its last round trip was shorter than the time that the question has. So
// one that hangs delays the questions that were under way and no later ones; empty questions find
// out when it is back. A question is sent again when its link returns, and is still executed only once,
// since it may be an order. See docs/decisions/0020-questions-to-all-nodes.md.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "coterie/server/node/messages/administration.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/world/world.h"

namespace coterie::node {

class Questions {
 public:
  static constexpr size_t remembered_max = 1'024;  // of the questions that this node was asked

  // `world` and `sink` outlive it.
  Questions(world::World& world, ClientSink& sink) : world_(world), sink_(sink) {}

  // See Administration::ask_others. False: there is nobody to ask.
  bool ask(Ticket ticket, const std::vector<std::string>& words, Duration timeout);
  size_t peers_in_touch(std::optional<Duration> timeout) const;
  std::function<void(Payload)> defer_answer() { return std::exchange(send_answer_, nullptr); }

  // Of nodes of this cluster only.
  void on_hello(const Hello& hello);
  void on_question(NodeId from, const Question& question);
  void on_answer(NodeId from, Answer&& answer);
  void on_link(NodeId peer, world::LinkChange change);

  // Gives the sink the answers to the questions that are complete.
  void end_turn();
  Instant next_deadline() const { return due_.empty() ? Instant::never() : due_.begin()->first; }
  bool idle() const { return open_.empty(); }

 private:
  struct Open {
    Question question;
    Instant due;
    std::set<NodeId> awaited;
    std::map<NodeId, Payload> answers;
  };

  using Asked = std::tuple<NodeId, uint64_t, int64_t>;  // by whom, its number, and when

  void send_answer(const Asked& asked, Payload reply);
  bool has_room(NodeId peer, size_t bytes) const;
  void send(NodeId peer, Open& open);
  void probe(NodeId peer);
  void stop_waiting(NodeId peer, Open& open);

  world::World& world_;
  ClientSink& sink_;
  std::map<NodeId, Duration> round_trips_;         // of the peers that run and know questions
  std::function<void(Payload)> send_answer_;       // while the sink has a question
  std::map<Asked, std::optional<Payload>> given_;  // none: the answer is deferred
  std::deque<Asked> asked_;                        // the oldest first
  std::map<Ticket, Open> open_;
  std::set<std::pair<Instant, Ticket>> due_;
};

}  // namespace coterie::node
