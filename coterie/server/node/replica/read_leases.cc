// See read_leases.h.
#include "coterie/server/node/replica/read_leases.h"

#include <algorithm>
#include <functional>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"

namespace coterie::node {

namespace {

constexpr Duration lease_renewal_interval = milliseconds(40);
constexpr Duration lease_wanted_after_read = seconds(1);

Instant trusted_end_of(const LeaseMessage& answer) {
  const Duration length =
      std::clamp(nanoseconds(answer.length_ns), Duration(), ReadLeases::promise_length);
  const int64_t percent =
      COTERIE_MUTANT("lease-without-margin") ? 100 : ReadLeases::trusted_percent;
  return Instant{answer.asked_ns} + length * percent / 100;
}

// Without these a replica gives no vote and wins none. Asking for a pre-vote changes nothing.
bool decides_election(const raft::Body& body) {
  if (const auto* request = std::get_if<raft::VoteRequest>(&body)) return !request->pre_vote;
  return std::holds_alternative<raft::VoteReply>(body) ||
         std::holds_alternative<raft::TimeoutNow>(body);
}

bool is_established(const raft::Raft& leader) {
  if (leader.commit_bound() > leader.commit()) return false;  // leases have just been turned on
  if (leader.committed_in_term()) return true;
  COTERIE_COVERAGE_MARK("lease: the leader has not committed in its term");
  return false;
}

bool lacks_no_write(const raft::Raft& holder, Index committed_at_loan) {
  if (holder.commit() != holder.last_index() &&
      !COTERIE_MUTANT("lease-holder-ignores-new-entries")) {
    COTERIE_COVERAGE_MARK("lease: the holder has entries that may be committed");
    return false;
  }
  if (holder.commit() < committed_at_loan && !COTERIE_MUTANT("lease-holder-reads-while-behind")) {
    COTERIE_COVERAGE_MARK("lease: the holder has not caught up");
    return false;
  }
  return true;
}

}  // namespace

ReadLeases::ReadLeases(const raft::Raft& raft, bool may_have_promised, Instant now) : raft_(raft) {
  if (may_have_promised && !COTERIE_MUTANT("lease-promise-forgotten-in-restart"))
    promised_until_ = now + promise_length;
}

// A majority of other members need not meet the one that has promised. Loans stay, because their
// holders rely on them until they hear of the change.
void ReadLeases::follow_raft() {
  if (term_ == raft_.term() && leader_ == raft_.leader() && membership_ == raft_.membership_index())
    return;
  if (term_ != raft_.term()) loans_.clear();
  term_ = raft_.term();
  leader_ = raft_.leader();
  membership_ = raft_.membership_index();
  lease_until_ = long_ago;
  promises_.clear();
}

bool ReadLeases::covers_reads(Instant now) {
  if (mode_ == Mode::off || (mode_ == Mode::leader && !leads())) return false;
  follow_raft();
  wanted_until_ = now + lease_wanted_after_read;
  if (now >= lease_until_) {
    if (lease_until_ != long_ago) COTERIE_COVERAGE_MARK("lease: a read comes after its end");
    return false;
  }
  const bool covered = leads() ? is_established(raft_) : lacks_no_write(raft_, commit_least_);
  if (covered) ++rounds_saved_;
  return covered;
}

void ReadLeases::send(NodeId to, LeaseMessage::Kind kind, LeaseMessage message) {
  message.kind = kind;
  message.term = raft_.term();
  message.replica = raft_.replica();
  messages_.emplace_back(to, message);
}

void ReadLeases::ask(Instant now) {
  follow_raft();
  LeaseMessage request;
  request.incarnation = raft_.incarnation();
  request.asked_ns = now.ns;
  if (!leads()) {
    if (mode_ == Mode::all && leader_) send(leader_, LeaseMessage::Kind::lease_wanted, request);
    return;
  }
  if (raft_.hands_over()) return;  // its successor waits for the promises to end
  for (const auto& [node, peer] : raft_.progress()) {
    if (peer.member.voter && !peer.down) send(node, LeaseMessage::Kind::promise_wanted, request);
  }
  promised_until_ = now + promise_length;
  request.replica = raft_.replica();
  request.length_ns = promise_length.ns;
  count_promise(raft_.node(), request);
}

void ReadLeases::promise(NodeId leader, LeaseMessage request, Instant now) {
  promised_until_ = now + promise_length;
  held_.clear();  // the leader is alive, and whoever still wants an election asks again
  request.length_ns = promise_length.ns;
  send(leader, LeaseMessage::Kind::promise, request);
}

void ReadLeases::count_promise(NodeId voter, const LeaseMessage& message) {
  const raft::Member* member = raft_.membership().find(voter);
  if (member == nullptr || !member->voter || member->replica != message.replica) return;
  Instant& until = promises_.try_emplace(voter, long_ago).first->second;
  until = std::max(until, trusted_end_of(message));
  const size_t needed =
      raft_.membership().majority() - (COTERIE_MUTANT("lease-of-a-minority") ? 1 : 0);
  if (promises_.size() < needed) return;
  std::vector<Instant> ends;
  ends.reserve(promises_.size());
  for (const auto& [node, end] : promises_) ends.push_back(end);
  std::sort(ends.begin(), ends.end(), std::greater<>());
  lease_until_ = ends[needed - 1];
}

void ReadLeases::lend(NodeId follower, LeaseMessage request, Instant now) {
  const auto found = raft_.progress().find(follower);
  if (mode_ == Mode::off || found == raft_.progress().end() || found->second.removed_at ||
      found->second.member.replica != request.replica)
    return;
  wanted_until_ = now + lease_wanted_after_read;
  const Index match = found->second.match;
  Loan& loan =
      loans_.try_emplace(follower, Loan{request.replica, long_ago, raft_.commit()}).first->second;
  // Writes wait for a holder, so it must have stored all that there was when it last asked.
  const bool keeps_up = match >= std::exchange(loan.owed, raft_.last_index()) ||
                        COTERIE_MUTANT("lease-renewed-for-stalled-holder");
  if (!keeps_up) {
    COTERIE_COVERAGE_MARK("lease: refused to a follower that does not keep up");
    return;
  }
  if (now >= lease_until_) {
    COTERIE_COVERAGE_MARK("lease: the leader has none to lend");
    return;
  }
  if (loan.replica != request.replica || !is_established(raft_)) return;
  loan.until = std::max(loan.until, lease_until_);
  request.length_ns = (lease_until_ - now).ns;
  request.commit = raft_.commit();
  request.membership = membership_;
  send(follower, LeaseMessage::Kind::lease, request);
}

void ReadLeases::on_message(NodeId from, const LeaseMessage& message, Instant now) {
  follow_raft();
  if (message.term != term_) return;
  const bool answers_own = message.incarnation == raft_.incarnation() && message.asked_ns <= now.ns;
  switch (message.kind) {
    case LeaseMessage::Kind::promise_wanted:
      if (from == leader_) promise(from, message, now);
      return;
    case LeaseMessage::Kind::promise:
      if (leads() && answers_own) count_promise(from, message);
      return;
    case LeaseMessage::Kind::lease_wanted:
      if (leads()) lend(from, message, now);
      return;
    case LeaseMessage::Kind::lease:
      if (from != leader_ || !answers_own || message.membership != membership_) return;
      lease_until_ = std::max(lease_until_, trusted_end_of(message));
      commit_least_ = std::max(commit_least_, message.commit);
      return;
  }
}

bool ReadLeases::holds_back(const raft::Message& message, Instant now) {
  if (now >= promised_until_ || !decides_election(message.body) ||
      COTERIE_MUTANT("lease-promise-not-kept"))
    return false;
  COTERIE_COVERAGE_MARK("lease: a promise holds an election back");
  held_.insert_or_assign({message.from_node, message.body.index()}, message);
  return true;
}

std::vector<raft::Message> ReadLeases::take_released(Instant now) {
  std::vector<raft::Message> released;
  if (held_.empty() || now < promised_until_) return released;
  for (auto& [sender, message] : std::exchange(held_, {})) released.push_back(std::move(message));
  return released;
}

ReadLeases::Duties ReadLeases::end_turn(Instant now) {
  if (now >= wanted_until_ || mode_ == Mode::off) {
    ask_at_ = Instant::never();
  } else if (ask_at_ == Instant::never() || now >= ask_at_) {
    ask_at_ = now + lease_renewal_interval;
    ask(now);
  }
  Duties duties;
  duties.messages.swap(messages_);
  loans_change_at_ = Instant::never();
  std::erase_if(loans_, [&](const std::pair<const NodeId, Loan>& one) {
    const auto& [node, loan] = one;
    const auto peer = raft_.progress().find(node);
    const bool is_member =
        peer != raft_.progress().end() && peer->second.member.replica == loan.replica;
    if (now >= loan.until) return !is_member;
    const Index held = is_member ? peer->second.match : Index();
    if (!COTERIE_MUTANT("lease-holder-not-awaited"))
      duties.commit_limit = std::min(duties.commit_limit.value_or(held), held);
    duties.holders.push_back(node);
    loans_change_at_ = std::min(loans_change_at_, loan.until);
    return false;
  });
  return duties;
}

Instant ReadLeases::next_deadline() const {
  return std::min({ask_at_, loans_change_at_, held_.empty() ? Instant::never() : promised_until_});
}

}  // namespace coterie::node
