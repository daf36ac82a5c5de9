// See questions.h.
#include "coterie/server/node/control/questions.h"

#include <algorithm>

namespace coterie::node {

namespace {

// A peer whose round trip was longer may be left out of a question, and so has to be probed.
constexpr Duration slow_round_trip = question_timeout_min;
constexpr size_t remembered_answer_bytes_max = 256;

Payload too_large() {
  return reply_error("ERR at most " + std::to_string(question_bytes_max) +
                     " bytes wait between two nodes for this: ask for less, or ask again");
}

}  // namespace

bool Questions::ask(Ticket ticket, const std::vector<std::string>& words, Duration timeout) {
  std::set<NodeId> peers;
  for (const auto& [peer, round_trip] : round_trips_) {
    if (round_trip < timeout) peers.insert(peer);
  }
  if (peers.empty()) return false;
  const Instant now = world_.now().monotonic;
  Open& open = open_[ticket] = {{ticket, now.ns, words}, now + timeout, peers, {}};
  due_.emplace(open.due, ticket);
  for (NodeId peer : peers) send(peer, open);
  return true;
}

size_t Questions::peers_in_touch(std::optional<Duration> timeout) const {
  return static_cast<size_t>(std::ranges::count_if(
      round_trips_, [&](const auto& peer) { return !timeout || peer.second < *timeout; }));
}

// A link whose queue is full drops frames, those of Raft too.
bool Questions::has_room(NodeId peer, size_t bytes) const {
  return world_.network().queued_bytes(peer) + bytes <= question_bytes_max;
}

void Questions::send(NodeId peer, Open& open) {
  std::vector<Payload> frame = encode_frame(NodeMessage{open.question});
  if (has_room(peer, frame.front().size())) return world_.network().send(peer, std::move(frame));
  open.answers[peer] = too_large();
  stop_waiting(peer, open);
}

void Questions::probe(NodeId peer) {
  const Question empty{0, world_.now().monotonic.ns, {}};
  world_.network().send(peer, encode_frame(NodeMessage{empty}));
}

void Questions::stop_waiting(NodeId peer, Open& open) {
  if (open.awaited.erase(peer) == 0 || !open.awaited.empty()) return;
  due_.erase({open.due, open.question.number});
  open.due = world_.now().monotonic;
  due_.emplace(open.due, open.question.number);
}

void Questions::on_hello(const Hello& hello) {
  if (round_trips_[hello.node] >= slow_round_trip) probe(hello.node);
}

void Questions::on_question(NodeId from, const Question& question) {
  const Asked asked{from, question.number, question.asked_ns};
  if (question.words.empty()) return send_answer(asked, {});
  if (const auto [given, is_new] = given_.try_emplace(asked); !is_new) {
    if (const std::optional<Payload>& reply = given->second) send_answer(asked, *reply);
    return;
  }
  asked_.push_back(asked);
  if (asked_.size() > remembered_max) {
    given_.erase(asked_.front());
    asked_.pop_front();
  }
  send_answer_ = [this, asked](Payload reply) {
    // Only reports have long answers, and a report may be made again.
    if (reply.size() > remembered_answer_bytes_max) given_.erase(asked);
    if (const auto given = given_.find(asked); given != given_.end()) given->second = reply;
    send_answer(asked, std::move(reply));
  };
  Payload reply = sink_.on_question(question.words);
  if (const auto send_now = defer_answer()) send_now(std::move(reply));
}

void Questions::send_answer(const Asked& asked, Payload reply) {
  const auto& [from, number, asked_ns] = asked;
  if (!has_room(from, reply.size())) reply = too_large();
  world_.network().send(from,
                        encode_frame(NodeMessage{Answer{number, asked_ns, std::move(reply)}}));
}

void Questions::on_answer(NodeId from, Answer&& answer) {
  const Instant now = world_.now().monotonic;
  const auto peer = round_trips_.find(from);
  if (peer == round_trips_.end() || answer.asked_ns < 0 || answer.asked_ns > now.ns) return;
  peer->second = now - Instant{answer.asked_ns};
  if (answer.number != 0 && peer->second >= slow_round_trip) probe(from);
  const auto found = open_.find(answer.number);
  // An earlier process of this node has used the same numbers.
  if (found == open_.end() || found->second.question.asked_ns != answer.asked_ns) return;
  found->second.answers.emplace(from, std::move(answer.reply));
  stop_waiting(from, found->second);
}

void Questions::on_link(NodeId peer, world::LinkChange change) {
  if (change == world::LinkChange::incoming_down) {
    round_trips_.erase(peer);
    for (auto& [ticket, open] : open_) stop_waiting(peer, open);
  } else if (change == world::LinkChange::outgoing_up) {
    // A node that has just started is heard, and has clients, before our link to it is up.
    for (auto& [ticket, open] : open_) {
      if (open.awaited.contains(peer)) send(peer, open);
    }
  }
}

void Questions::end_turn() {
  while (!due_.empty() && due_.begin()->first <= world_.now().monotonic) {
    Open open = std::move(open_.extract(due_.begin()->second).mapped());
    due_.erase(due_.begin());
    for (NodeId late : open.awaited) {
      if (const auto peer = round_trips_.find(late); peer != round_trips_.end())
        peer->second = std::max(peer->second, open.due - Instant{open.question.asked_ns});
    }
    std::vector<Payload> answers;
    answers.reserve(open.answers.size());
    for (auto& [peer, answer] : open.answers) answers.push_back(std::move(answer));
    sink_.on_answers(open.question.number, answers);
  }
}

}  // namespace coterie::node
