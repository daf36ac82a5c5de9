// See multi_paxos.h.
#include "coterie/course/algorithms/paxos/multi_paxos.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/majority.h"

namespace coterie::paxos {

using Kind = LogMessage::Kind;

const char* kind_name(LogMessage::Kind kind) {
  static constexpr const char* names[] = {"prepare",  "promise",   "accept",   "accepted",
                                          "rejected", "heartbeat", "catch up", "chosen"};
  return names[static_cast<size_t>(kind)];
}

void AcceptorLog::apply(const AcceptorLog& write) {
  promised = write.promised;
  for (const auto& [index, proposal] : write.accepted) accepted[index] = proposal;
}

MultiPaxos::MultiPaxos(const MultiPaxosOptions& options, AcceptorLog stored, Now now)
    : options_(options), random_(options.seed), acceptor_(std::move(stored)) {
  COTERIE_ASSERT(options.self && options.self.value <= options.nodes);
  COTERIE_ASSERT(options.heartbeat_interval.ns > 0 && options.heartbeat_interval < options.timeout);
  COTERIE_ASSERT(options.window_max > 0 && options.catch_up_max > 0 && options.log_max > 0);
  wait_for_leader(now.monotonic);
}

void MultiPaxos::step(Input&& input, Now now, Effects& out) {
  const Turn turn{now.monotonic, out};
  if (const auto* received = std::get_if<Received<Message>>(&input)) {
    if (received->from && received->from.value <= options_.nodes)
      receive(received->from, received->message, turn);
  } else if (auto* propose = std::get_if<Propose>(&input)) {
    const bool full =
        pending_.size() >= options_.window_max || log_.size() + pending_.size() >= options_.log_max;
    if (role_ != Role::leader || full) return out.refused.push_back(std::move(propose->value));
    propose_next(propose->value, turn);
  } else if (std::holds_alternative<StandForElection>(input)) {
    stand(turn);
  } else if (deadline_ <= turn.now) {
    if (role_ == Role::leader) return heartbeat(turn);
    stand(turn);
  }
}

void MultiPaxos::receive(NodeId from, const Message& message, const Turn& turn) {
  if (message.ballot < ballot()) {
    if (message.ballot.proposer == from && message.kind != Kind::rejected)
      send(from, {Kind::rejected}, turn);
    return;
  }
  // To promise more than one was asked for is always safe.
  if (message.ballot > ballot()) promise(message.ballot, turn);
  switch (message.kind) {
    case Kind::prepare:
      return send(from, {.kind = Kind::promise, .proposals = accepted_above(message.commit)}, turn);
    case Kind::promise:
      return count_promise(from, message.proposals, turn);
    case Kind::accept:
      accept(message.index, message.value, turn);
      send(from, {.kind = Kind::accepted, .index = message.index}, turn);
      return follow(from, message, turn);
    case Kind::accepted:
      return count_acceptance(from, message.index, turn);
    case Kind::heartbeat:
      return follow(from, message, turn);
    case Kind::catch_up:
      return send_chosen(from, message.commit, turn);
    case Kind::chosen:
      return catch_up(from, message, turn);
    case Kind::rejected:
      return;  // its ballot is all that it says
  }
}

// Acceptor and learner ------------------------------------------------------------------------

void MultiPaxos::promise(Ballot ballot, const Turn& turn) {
  acceptor_.promised = ballot;
  turn.out.writes.push_back({ballot});
  role_ = Role::follower;
  promises_.clear();
  reported_.clear();
  pending_.clear();
  wait_for_leader(turn.now);
}

void MultiPaxos::accept(Index index, const std::string& value, const Turn& turn) {
  Proposal& accepted = acceptor_.accepted[index];
  if (accepted.ballot == ballot()) return;  // a ballot has one value for a position
  accepted = {ballot(), value};
  turn.out.writes.push_back({ballot(), {{index, accepted}}});
}

Proposals MultiPaxos::accepted_above(Index index) const {
  return {acceptor_.accepted.upper_bound(index), acceptor_.accepted.end()};
}

// The leader says how far the log is chosen, not what was. A value that was accepted in its ballot
// is the chosen one; one of an earlier ballot may have lost.
void MultiPaxos::follow(NodeId leader, const Message& message, const Turn& turn) {
  wait_for_leader(turn.now);
  while (commit() < message.commit) {
    const auto next = acceptor_.accepted.find(commit().next());
    if (next == acceptor_.accepted.end() || next->second.ballot != message.ballot) break;
    commit_next(next->second.value, turn);
  }
  if (commit() < message.commit && message.kind == Kind::heartbeat)
    send(leader, {Kind::catch_up}, turn);
}

void MultiPaxos::send_chosen(NodeId to, Index above, const Turn& turn) const {
  Message message{Kind::chosen};
  const Index last = std::min(commit(), above + options_.catch_up_max);
  for (Index index = above; index < last; index = index.next())
    message.proposals[index.next()].value = log_[static_cast<size_t>(index.value)];
  send(to, std::move(message), turn);
}

void MultiPaxos::catch_up(NodeId from, const Message& message, const Turn& turn) {
  const Index before = commit();
  for (const auto& [index, proposal] : message.proposals)
    if (index == commit().next()) commit_next(proposal.value, turn);
  if (commit() == before || commit() >= message.commit) return;
  COTERIE_COVERAGE_MARK("paxos: catching up takes several messages");
  send(from, {Kind::catch_up}, turn);
}

void MultiPaxos::commit_next(const std::string& value, const Turn& turn) {
  log_.push_back(value);
  turn.out.committed.push_back({commit(), value});
}

void MultiPaxos::wait_for_leader(Instant now) {
  deadline_ = now + options_.timeout + Duration{random_.between(0, options_.timeout.ns)};
}

// Proposer ------------------------------------------------------------------------------------

void MultiPaxos::stand(const Turn& turn) {
  promise({ballot().round + 1, options_.self}, turn);
  role_ = Role::candidate;
  broadcast({Kind::prepare}, turn);
  count_promise(options_.self, accepted_above(commit()), turn);
}

void MultiPaxos::count_promise(NodeId from, const Proposals& accepted, const Turn& turn) {
  if (role_ != Role::candidate) return;
  for (const auto& [index, proposal] : accepted) {
    Proposal& highest = reported_[index];
    if (proposal.ballot > highest.ballot) highest = proposal;
  }
  promises_.insert(from);
  if (promises_.size() >= quorum::majority(options_.nodes)) lead(turn);
}

// Whatever was reported may have been chosen, so it is proposed again. Where a majority reports
// nothing, nothing was chosen, and a no-op lets the later positions be committed.
void MultiPaxos::lead(const Turn& turn) {
  role_ = Role::leader;
  heartbeat(turn);
  for (const auto& [index, proposal] : reported_) {
    while (commit().next() + pending_.size() < index) {
      COTERIE_COVERAGE_MARK("paxos: a gap is filled with a no-op");
      propose_next({}, turn);
    }
    propose_next(proposal.value, turn);
  }
  reported_.clear();
}

void MultiPaxos::propose_next(const std::string& value, const Turn& turn) {
  const Index index = commit().next() + pending_.size();
  pending_[index].sent_at = turn.now;
  accept(index, value, turn);
  broadcast({.kind = Kind::accept, .index = index, .value = value}, turn);
  count_acceptance(options_.self, index, turn);
}

void MultiPaxos::count_acceptance(NodeId from, Index index, const Turn& turn) {
  const auto found = pending_.find(index);
  if (found == pending_.end()) return;
  found->second.acceptances.insert(from);
  const size_t majority = quorum::majority(options_.nodes);
  while (!pending_.empty() && pending_.begin()->second.acceptances.size() >= majority) {
    commit_next(acceptor_.accepted[pending_.begin()->first].value, turn);
    pending_.erase(pending_.begin());
  }
}

void MultiPaxos::heartbeat(const Turn& turn) {
  deadline_ = turn.now + options_.heartbeat_interval;
  broadcast({Kind::heartbeat}, turn);
  for (const auto& [index, pending] : pending_) {
    if (turn.now - pending.sent_at < options_.heartbeat_interval) break;
    const Message again{
        .kind = Kind::accept, .index = index, .value = acceptor_.accepted[index].value};
    for (NodeId to(1); to.value <= options_.nodes; to = to.next())
      if (!pending.acceptances.contains(to)) send(to, again, turn);
  }
}

void MultiPaxos::send(NodeId to, Message message, const Turn& turn) const {
  message.ballot = ballot();
  message.commit = commit();
  turn.out.messages.push_back({to, std::move(message)});
}

void MultiPaxos::broadcast(const Message& message, const Turn& turn) const {
  for (NodeId to(1); to.value <= options_.nodes; to = to.next())
    if (to != options_.self) send(to, message, turn);
}

}  // namespace coterie::paxos
