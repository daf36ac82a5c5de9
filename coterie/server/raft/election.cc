// Leader election: randomised timeouts, a pre-vote that changes nothing, a vote that is durable
// before it is given, and only for a log that is at least as complete (Ongaro & Ousterhout 2014,
// sections 5.2 and 5.4.1; dissertation, 9.6).
#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/raft/quorum.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

void Raft::expect_leader_until(Instant from, Duration low, Duration high) {
  const auto width = static_cast<uint64_t>(high.ns - low.ns);
  election_deadline_ = from + low + nanoseconds(static_cast<int64_t>(random_.below(width)));
}

void Raft::election_timeout(Turn& turn) {
  COTERIE_ASSERT(!leads());
  if (tolerates_leaders_silence(turn.now.monotonic)) {
    return expect_leader_until(heard_leader_at_ + options_.tolerated_silence, Duration(),
                               options_.election_timeout_min);
  }
  if (!may_vote() || (is_witness() && COTERIE_MUTANT("witness-never-stands"))) {
    leader_ = Member();
    refuse_reads(turn);
    return expect_leader_until(turn.now.monotonic, options_.election_timeout_min,
                               options_.election_timeout_max);
  }
  if (disk_hangs(turn.now.monotonic) || (adapts_to_disks() && !hard_state_is_durable())) {
    // It could not even make its own vote durable.
    COTERIE_COVERAGE_MARK("no candidate while the disk hangs");
    return expect_leader_until(turn.now.monotonic, options_.election_timeout_min,
                               options_.election_timeout_max);
  }
  const Instant others_first_until = heard_leader_at_ + options_.election_timeout_max * 2;
  if (lets_others_stand_ && turn.now.monotonic < others_first_until)
    return expect_leader_until(others_first_until, Duration(), options_.heartbeat_interval);
  if (role_ == Role::candidate) {
    COTERIE_COVERAGE_MARK("vote split");
    note(turn, false, fmt::format("the election of term {} gave no majority in time", term()));
  }
  become_pre_candidate(leader_down_ ? "the leader's connection closed" : "no word of a leader",
                       turn);
}

void Raft::request_votes(bool pre_vote, bool transfer, Turn& turn) {
  VoteRequest request;
  request.pre_vote = pre_vote;
  request.transfer = transfer;
  request.last_index = log_.last();
  request.last_term = log_.last_term();
  for (const Member& member : membership().members) {
    if (!member.voter || member.replica == options_.replica) continue;
    send(member, pre_vote ? term().next() : term(), request, turn);
  }
}

void Raft::count_own_vote(Turn& turn) {
  COTERIE_ASSERT(role_ == Role::candidate && hard_state_is_durable());
  count_vote(options_.node, true, turn);
}

void Raft::count_vote(NodeId node, bool granted, Turn& turn) {
  COTERIE_ASSERT(role_ == Role::candidate || role_ == Role::pre_candidate);
  for (const auto& [voter, given] : votes_) {
    if (voter == node) return;
  }
  votes_.emplace_back(node, granted);
  size_t yes = 0;
  for (const auto& [voter, given] : votes_) yes += given ? 1 : 0;
  const size_t no = votes_.size() - yes;
  const size_t needed = quorum_size(membership().voters());
  if (yes >= needed) {
    if (role_ == Role::pre_candidate) return become_candidate(false, turn);
    return become_leader(turn);
  }
  if (membership().voters() - no >= needed || role_ == Role::pre_candidate) return;
  COTERIE_COVERAGE_MARK("election lost");
  become_follower(term(), "refused by a majority", turn);
  // Soon again, but not at the same time as another who lost.
  expect_leader_until(turn.now.monotonic, Duration(), options_.election_timeout_min);
}

bool Raft::tolerates_leaders_silence(Instant now) const {
  return options_.tolerated_silence.ns > 0 && leader_.node && !leader_down_ &&
         now - heard_leader_at_ < options_.tolerated_silence;
}

bool Raft::in_lease(Instant now) const {
  if (tolerates_leaders_silence(now)) return true;
  return !leader_down_ && now - heard_leader_at_ < options_.election_timeout_min;
}

// A learner may be asked by a candidate whose log already says that it was promoted: it was asked
// as the replica it is, so it may answer. Who is no member at all was never promised anything
// about, and is silent.
bool Raft::may_grant() const {
  if (COTERIE_MUTANT("wiped-replica-votes")) return true;
  if (told_removed_) return false;
  if (COTERIE_MUTANT("damaged-votes")) return membership().find(options_.replica) != nullptr;
  return !hard_state_.damaged && membership().find(options_.replica) != nullptr;
}

bool Raft::log_is_up_to_date(const VoteRequest& request) const {
  if (COTERIE_MUTANT("course-vote-log")) return true;
  if (COTERIE_MUTANT("vote-for-shorter-log")) return request.last_term >= log_.last_term();
  if (request.last_term != log_.last_term()) return request.last_term > log_.last_term();
  return request.last_index >= log_.last();
}

void Raft::handle(const Message& message, VoteRequest& request, Turn& turn) {
  if (!request.pre_vote) return vote(message, request, turn);
  const bool granted = would_pre_vote(message, request, turn);
  const Member to{message.from_node, message.from};
  send(to, granted ? message.term : term(), VoteReply{true, granted}, turn);
  stand_for_shorter_log(request, turn);
}

bool Raft::would_pre_vote(const Message& message, const VoteRequest& request, Turn& turn) const {
  if (!may_grant() || leads() || message.term <= term()) return false;
  if (in_lease(turn.now.monotonic)) {
    COTERIE_COVERAGE_MARK("pre-vote refused while a leader is heard");
    return false;
  }
  if (!log_is_up_to_date(request)) return false;
  if (role_ != Role::pre_candidate) return true;
  // Two who ask at once would each win and then split the vote: between equal logs the smaller node
  // goes first.
  const bool equal = request.last_term == log_.last_term() && request.last_index == log_.last();
  if (equal && message.from_node > options_.node) {
    COTERIE_COVERAGE_MARK("two pre-candidates at once");
    return false;
  }
  return true;
}

void Raft::vote(const Message& message, const VoteRequest& request, Turn& turn) {
  const Member to{message.from_node, message.from};
  const bool free = !hard_state_.vote || hard_state_.vote == message.from;
  const bool granted = free && may_grant() && log_is_up_to_date(request) && !leads();
  if (granted && hard_state_.vote != message.from) {
    cast_vote(message.from, term(), turn.now.monotonic);
  }
  if (!granted && free && may_grant()) COTERIE_COVERAGE_MARK("vote refused to a shorter log");
  const Term answered = COTERIE_MUTANT("course-vote-term") ? message.term : term();
  send(to, answered, VoteReply{false, granted}, turn);
}

void Raft::handle(const Message& message, VoteReply& reply, Turn& turn) {
  const Member* member = membership().find(message.from);
  if (COTERIE_MUTANT("wiped-replica-votes")) member = membership().find(message.from_node);
  if (member == nullptr || !member->voter) return;
  if (!reply.pre_vote && reply.granted && !votes_before_timeout_.empty()) resume_election(turn);
  if (reply.pre_vote) {
    if (role_ != Role::pre_candidate || (reply.granted && message.term != term().next())) return;
  } else if (role_ != Role::candidate) {
    return;
  }
  count_vote(message.from_node, reply.granted, turn);
}

// A leader hands over: it brings one follower up to date and asks it to stand at once
// (dissertation, section 3.10). From then on it sends nobody a new entry, so that no voter finds
// the successor's log too short; after an election timeout it gives up and goes on.

void Raft::on(TransferLeadership&& input, Turn& turn) {
  if (!leads() || transfer_) return;
  const Progress* best = nullptr;
  for (const auto& [node, peer] : progress_) {
    if (!peer.member.voter || peer.member.witness || peer.damaged || (input.to && node != input.to))
      continue;
    if (!input.to && !peer.recently_active) continue;
    if (best == nullptr || peer.match > best->match) best = &peer;
  }
  if (best == nullptr) {
    note(turn, true, "leadership is kept: there is no voter to take it over");
    return;
  }
  Transfer transfer;
  transfer.to = best->member.node;
  // The successor writes its last entries, and then its vote twice, before anybody hears of it.
  transfer.give_up_at = turn.now.monotonic + options_.election_timeout_max + slow_write_ * 4;
  transfer_ = transfer;
  note(turn, false, fmt::format("hands leadership over to node {}", best->member.node));
}

void Raft::drive_transfer(Turn& turn) {
  if (!transfer_) return;
  const auto at = progress_.find(transfer_->to);
  if (at == progress_.end() || turn.now.monotonic >= transfer_->give_up_at) {
    COTERIE_COVERAGE_MARK("transfer given up");
    note(turn, true,
         fmt::format("node {} did not take leadership over: it stays here", transfer_->to));
    transfer_.reset();
    return;
  }
  const Progress& peer = at->second;
  if (transfer_->sent && peer.next <= transfer_->needs) {
    // What it needs was lost on the way: it gets it first, or it would stand and lose.
    COTERIE_COVERAGE_MARK("transfer: the successor lacks entries after all");
    transfer_->sent = false;
  }
  if (peer.probing || peer.snapshotting) return;
  if (!transfer_->sent && peer.next <= log_.last()) return;
  const bool again = transfer_->sent;
  if (again && turn.now.monotonic < transfer_->ask_again_at) return;
  if (!again) transfer_->needs = log_.last();
  transfer_->sent = true;
  transfer_->ask_again_at = turn.now.monotonic + options_.heartbeat_interval;
  send(peer.member, term(), TimeoutNow{transfer_->needs}, turn);
}

void Raft::handle(const Message&, TimeoutNow& request, Turn& turn) {
  stand_at_ = request.last_index;
  stand_if_asked(turn);
}

void Raft::stand_if_asked(Turn& turn) {
  if (!stand_at_ || log_.last() < *stand_at_) return;
  stand_at_.reset();
  if (!may_vote()) return;
  COTERIE_COVERAGE_MARK("stands because the leader asked");
  become_candidate(true, turn);
}

}  // namespace coterie::raft
