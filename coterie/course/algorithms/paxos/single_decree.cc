// See single_decree.h.
#include "coterie/course/algorithms/paxos/single_decree.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/majority.h"

namespace coterie::paxos {

using Kind = DecreeMessage::Kind;

const char* kind_name(DecreeMessage::Kind kind) {
  static constexpr const char* names[] = {"prepare",  "promise",  "accept",
                                          "accepted", "rejected", "chosen"};
  return names[static_cast<size_t>(kind)];
}

SingleDecree::SingleDecree(const SingleDecreeOptions& options, AcceptorState stored)
    : options_(options),
      random_(options.seed),
      acceptor_(std::move(stored)),
      highest_round_(acceptor_.promised.round) {
  COTERIE_ASSERT(options.self && options.self.value <= options.nodes);
  COTERIE_ASSERT(options.timeout.ns > 0 && options.backoff.ns >= 0);
}

void SingleDecree::step(Input&& input, Now now, Effects& out) {
  const Turn turn{now.monotonic, out};
  if (const auto* received = std::get_if<Received<Message>>(&input)) {
    if (received->from && received->from.value <= options_.nodes)
      receive(received->from, received->message, turn);
  } else if (auto* propose = std::get_if<Propose>(&input)) {
    if (learned_ || phase_ != Phase::idle) return;
    own_value_ = std::move(propose->value);
    start_ballot(turn);
  } else if (next_ballot_at_ <= turn.now) {
    start_ballot(turn);
  }
}

void SingleDecree::receive(NodeId from, const Message& message, const Turn& turn) {
  notice(message.ballot, turn);
  switch (message.kind) {
    case Kind::prepare:
    case Kind::accept:
      return answer_as_acceptor(from, message, turn);
    case Kind::promise:
      return count_promise(from, message, turn);
    case Kind::accepted:
      return count_acceptance(from, message, turn);
    case Kind::chosen:
      return learn(message.proposal, turn);
    case Kind::rejected:
      return;  // its ballot is all that it says
  }
}

void SingleDecree::answer_as_acceptor(NodeId from, const Message& message, const Turn& turn) {
  if (message.ballot < acceptor_.promised)
    return send(from, {Kind::rejected, acceptor_.promised}, turn);
  const bool accepts = message.kind == Kind::accept;
  const AcceptorState next{message.ballot, accepts ? message.proposal : acceptor_.accepted};
  if (next != acceptor_) turn.out.write = acceptor_ = next;
  send(from, {accepts ? Kind::accepted : Kind::promise, message.ballot, acceptor_.accepted}, turn);
}

void SingleDecree::start_ballot(const Turn& turn) {
  phase_ = Phase::preparing;
  ballot_ = {++highest_round_, options_.self};
  highest_reported_ = {{}, own_value_};
  promises_.clear();
  next_ballot_at_ = turn.now + options_.timeout + draw_backoff();
  broadcast({Kind::prepare, ballot_}, turn);
}

void SingleDecree::count_promise(NodeId from, const Message& message, const Turn& turn) {
  if (phase_ != Phase::preparing || message.ballot != ballot_) return;
  if (message.proposal.ballot > highest_reported_.ballot) {
    COTERIE_COVERAGE_MARK("paxos: a proposer takes over an accepted value");
    highest_reported_ = message.proposal;
  }
  promises_.insert(from);
  if (promises_.size() < quorum::majority(options_.nodes)) return;
  phase_ = Phase::accepting;
  proposed_ = {ballot_, highest_reported_.value};
  acceptances_.clear();
  broadcast({Kind::accept, ballot_, proposed_}, turn);
}

// In any phase: what a majority has accepted is chosen, even if its ballot was outbid since.
void SingleDecree::count_acceptance(NodeId from, const Message& message, const Turn& turn) {
  if (learned_ || message.ballot != proposed_.ballot) return;
  acceptances_.insert(from);
  if (acceptances_.size() >= quorum::majority(options_.nodes))
    broadcast({Kind::chosen, proposed_.ballot, proposed_}, turn);
}

// A proposer that hears of a higher ballot gives up its own.
void SingleDecree::notice(Ballot ballot, const Turn& turn) {
  highest_round_ = std::max(highest_round_, ballot.round);
  if (ballot <= ballot_ || phase_ == Phase::idle || phase_ == Phase::backing_off) return;
  phase_ = Phase::backing_off;
  next_ballot_at_ = turn.now + draw_backoff();
}

void SingleDecree::learn(const Proposal& proposal, const Turn& turn) {
  if (learned_) return;
  turn.out.learned = learned_ = proposal;
  phase_ = Phase::idle;
  next_ballot_at_ = Instant::never();
}

Duration SingleDecree::draw_backoff() { return {random_.between(0, options_.backoff.ns)}; }

void SingleDecree::send(NodeId to, const Message& message, const Turn& turn) {
  if (to == options_.self) return receive(to, message, turn);
  turn.out.messages.push_back({to, message});
}

void SingleDecree::broadcast(const Message& message, const Turn& turn) {
  for (NodeId to(1); to.value <= options_.nodes; to = to.next()) send(to, message, turn);
}

}  // namespace coterie::paxos
