// Changes of membership that the owner of a group asks for (Ongaro's dissertation 2014, chapter 4).
// The changes that a leader makes by itself, in replace_replica.cc, obey the same first two rules.
//
//   1. One change at a time. Memberships that differ by one voter have no two majorities that miss
//      each other, so the next change waits until the last one is committed.
//   2. No change before the leader has committed an entry of its own term. Otherwise an uncommitted
//      change of an earlier leader, which this one has never seen, may come back and differ from
//      this one's by two voters (Ongaro, "bug in single-server membership changes", raft-dev 2015).
//   3. A change is in force as soon as it is appended, and cannot be taken back without a majority
//      of the new voters. So these must be reachable and caught up beforehand.
//   4. A leader does not remove itself. It hands over, and its successor removes it.
//   5. A removed member is sent the entry that removes it only after that entry is committed. If it
//      had the entry earlier and the others lost it, they might need a vote that it no longer gives.
//      The same goes for a demoted member, which would refuse their shorter logs and not stand itself.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/raft/quorum.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

namespace {

using ChangeKind = MembershipChange::Kind;
using ChangeOutcome = ChangeResult::Outcome;

template <class... Args>
ChangeResult result_of(ChangeOutcome outcome, fmt::format_string<Args...> text, Args&&... args) {
  return {outcome, Index(), fmt::format(text, std::forward<Args>(args)...)};
}

std::string objection_about_witness(const Membership& members, const MembershipChange& change) {
  const NodeId witness = members.witness();
  if (change.kind == ChangeKind::remove && witness && witness != change.node &&
      std::ranges::none_of(members.members, [&](const Member& one) {
        return one.voter && !one.witness && one.node != change.node;
      }))
    return fmt::format("node {} is the last voter with data: add another voter first", change.node);
  if (change.kind != ChangeKind::add_witness || witness == change.node) return {};
  if (witness)
    return fmt::format("a cluster has one witness at most: remove node {} first", witness);
  return members.voters() < 2 ? "a witness needs two voters with data: add another voter first"
                              : "";
}

// Why the change makes no sense for these members, whoever of them is reachable. Empty: it does.
std::string objection(const Membership& members, const MembershipChange& change) {
  if (change.context && change.context->size() > context_bytes_max)
    return fmt::format("the members' description takes more than {} bytes", context_bytes_max);
  if (change.kind == ChangeKind::set_context) return {};
  if (!change.node) return "0 is not a node id";
  if (std::string why = objection_about_witness(members, change); !why.empty()) return why;
  const Member* member = members.find(change.node);
  if (change.kind == ChangeKind::promote || change.kind == ChangeKind::demote)
    return member != nullptr ? "" : fmt::format("node {} is not a member", change.node);
  if (change.kind == ChangeKind::remove) {
    if (member == nullptr || !member->voter || members.voters() > 1) return {};
    if (COTERIE_MUTANT("member-last-voter-removed")) return {};
    return fmt::format("node {} is the last voter: add another voter first", change.node);
  }
  if (members.was_removed(change.replica))
    return fmt::format("node {} was removed, and cannot come back with its old data", change.node);
  if (const Member* holder = change.replica ? members.find(change.replica) : nullptr;
      holder != nullptr && holder != member) {
    return fmt::format("node {} has a copy of the data of node {}", change.node, holder->node);
  }
  if (member == nullptr) {
    if (members.members.size() < members_max) return {};
    return fmt::format("there are {} members, which is the limit: remove one first", members_max);
  }
  if (member->read_replica == (change.kind == ChangeKind::add_read_replica)) return {};
  return fmt::format("node {} is already a member, and is {}a read replica", change.node,
                     member->read_replica ? "" : "not ");
}

// REQUIRES: there is no objection.
Membership changed(Membership next, const MembershipChange& change) {
  if (change.context) next.context = *change.context;
  const auto at = std::find_if(next.members.begin(), next.members.end(),
                               [&](const Member& one) { return one.node >= change.node; });
  const bool is_member = at != next.members.end() && at->node == change.node;
  switch (change.kind) {
    case ChangeKind::add_learner:
    case ChangeKind::add_read_replica:
    case ChangeKind::add_witness:
      if (is_member) break;  // another replica on that node is replaced as after a wipe
      next.members.insert(at, {.node = change.node,
                               .replica = change.replica,
                               .voter = false,
                               .read_replica = change.kind == ChangeKind::add_read_replica,
                               .witness = change.kind == ChangeKind::add_witness});
      break;
    case ChangeKind::promote:
      at->voter = true;
      at->read_replica = at->standby = false;
      break;
    case ChangeKind::demote:
      at->standby = at->standby || at->voter;
      at->voter = false;
      break;
    case ChangeKind::remove:
      if (!is_member && next.was_removed(change.node)) break;
      if (next.removed.size() >= removed_max) next.removed.erase(next.removed.begin());
      next.removed.push_back({change.node, is_member ? at->replica : ReplicaId()});
      if (is_member) next.members.erase(at);
      break;
    case ChangeKind::set_context:
      break;
  }
  return next;
}

std::string change_text(const MembershipChange& change) {
  switch (change.kind) {
    case ChangeKind::add_learner:
      return fmt::format("node {} is added as a learner", change.node);
    case ChangeKind::add_read_replica:
      return fmt::format("node {} is added as a read replica", change.node);
    case ChangeKind::add_witness:
      return fmt::format("node {} is added as a witness", change.node);
    case ChangeKind::promote:
      return fmt::format("node {} is promoted: it votes from now on", change.node);
    case ChangeKind::demote:
      return fmt::format("node {} becomes a standby: it follows without a vote", change.node);
    case ChangeKind::remove:
      return fmt::format("node {} is removed", change.node);
    case ChangeKind::set_context:
      break;
  }
  return "the description of the members is updated";
}

// What keeps a peer from acknowledging entries for more than a moment; nullptr: nothing.
const char* handicap(const Progress& peer) {
  if (!peer.member.replica) return "has not started yet";
  if (!peer.recently_active) return "is not reachable";
  if (peer.damaged) return "is repairing its log";
  if (peer.snapshotting) return "is still receiving a snapshot";
  return nullptr;
}

}  // namespace

// Rules 1 and 2. REQUIRES: leads()
const char* Raft::why_changes_wait() const {
  if (!committed_in_term() && !COTERIE_MUTANT("member-change-before-own-commit"))
    return "the leader is new and has not committed an entry yet";
  if (commit_ < memberships_.latest_index() && !COTERIE_MUTANT("member-two-changes-at-once"))
    return "an earlier change of the members is not committed yet";
  if (transfer_ || is_witness()) return "the leader is handing over to another node";
  return nullptr;
}

// Under load, a distant node is always many entries behind, but only a short time (Ongaro's
// dissertation, 2014, section 4.2.1).
void Raft::time_lap(Progress& peer, Instant now) const {
  const bool is_short = peer.lap_end && now - peer.lap_began_at < options_.election_timeout_max * 2;
  if (!is_short) peer.keeps_pace = false;
  if (peer.match < peer.lap_end) return;
  peer.lap_end = peer.match + options_.promote_lag_max < log_.last() ? log_.last() : Index();
  peer.lap_began_at = now;
  peer.keeps_pace = is_short && peer.lap_end;
}

bool Raft::has_caught_up(const Progress& peer, Index with) const {
  return peer.keeps_pace || peer.match + options_.promote_lag_max >= with;
}

bool Raft::may_be_promoted(const Progress& peer) const {
  if (COTERIE_MUTANT("member-promoted-before-caught-up")) return bool{peer.member.replica};
  return is_fit_to_vote(peer) && reaches_witness(peer);
}

bool Raft::is_fit_to_vote(const Progress& peer) const {
  if (handicap(peer) != nullptr || peer.probing) return false;
  // It must know by its own log that it is a member: then it may answer whoever asks for its vote.
  return peer.match >= memberships_.latest_index() && has_caught_up(peer, log_.last());
}

// Rule 3. A new leader takes every peer for active, so only an answer in its own term counts.
ChangeResult Raft::check_majority(const Membership& next, Instant now) const {
  size_t able = 0;
  size_t ready = 0;
  std::string unable;
  std::string behind;
  for (const Member& member : next.members) {
    if (!member.voter) continue;
    const Progress* peer = member.node == options_.node ? nullptr : &progress_.at(member.node);
    if (const char* why = peer != nullptr ? handicap(*peer) : nullptr) {
      unable += fmt::format("{}node {} {}", unable.empty() ? "" : ", ", member.node, why);
      continue;
    }
    ++able;
    const bool answered = peer == nullptr || peer->match >= std::min(term_start_, commit_);
    if (peer == nullptr || (answered && has_caught_up(*peer, commit_) &&
                            now - peer->heard_at < options_.election_timeout_min)) {
      ++ready;
    } else {
      behind += fmt::format("{}node {} has not caught up", behind.empty() ? "" : ", ", member.node);
    }
  }
  const size_t needed = quorum_size(next.voters());
  if (ready >= needed || COTERIE_MUTANT("member-change-loses-majority"))
    return {ChangeOutcome::accepted};
  COTERIE_COVERAGE_MARK("change would lose the majority");
  const bool soon = able >= needed;
  return result_of(soon ? ChangeOutcome::wait : ChangeOutcome::refused,
                   "the majority would be lost: {} of the {} voters would be needed, but {}",
                   needed, next.voters(), soon ? behind : unable);
}

ChangeResult Raft::check_change(const MembershipChange& change, Now now) const {
  if (!leads()) return result_of(ChangeOutcome::not_leader, "node {} is not the leader", node());
  if (const char* why = why_changes_wait()) return {ChangeOutcome::wait, Index(), why};
  if (std::string why = objection(membership(), change); !why.empty())
    return {ChangeOutcome::refused, Index(), std::move(why)};
  if (change.kind == ChangeKind::demote && change.node == options_.node)
    return result_of(ChangeOutcome::refused, "node {} leads: hand over first", change.node);
  const Membership next = changed(membership(), change);
  if (next == membership()) return {ChangeOutcome::unchanged, Index(), "nothing is to be changed"};
  if (next.voters() == membership().voters()) return {ChangeOutcome::accepted};
  if (next.voters() == 0 && COTERIE_MUTANT("member-last-voter-removed"))
    return {ChangeOutcome::accepted};
  if (change.kind == ChangeKind::promote && !may_be_promoted(progress_.at(change.node))) {
    const char* why = handicap(progress_.at(change.node));
    return result_of(why != nullptr ? ChangeOutcome::refused : ChangeOutcome::wait,
                     "node {} cannot vote yet: it {}", change.node,
                     why != nullptr ? why : "has not caught up");
  }
  return check_majority(next, now.monotonic);
}

ChangeResult Raft::change_membership(const MembershipChange& change, Now now, Effects& out) {
  Turn turn{now, out};
  ChangeResult result = check_change(change, now);
  if (result.outcome != ChangeOutcome::accepted) return result;
  if (change.kind == ChangeKind::remove && change.node == options_.node &&
      !COTERIE_MUTANT("member-leader-removes-itself")) {
    COTERIE_COVERAGE_MARK("leader hands over to be removed");
    on(TransferLeadership{}, turn);
    return result_of(ChangeOutcome::wait, "node {} leads, and hands over before it is removed",
                     change.node);
  }
  note(turn, false, change_text(change));
  propose_membership(changed(membership(), change), turn);
  result.index = log_.last();
  return result;
}

// The removed side -----------------------------------------------------------------------------

// By rule 5, a removal in its own log is committed.
bool Raft::removed() const { return told_removed_ || membership().was_removed(options_.replica); }

// Rule 5. Until then heartbeats keep it from standing for election.
bool Raft::awaits_its_removal(const Progress& peer) const {
  if (COTERIE_MUTANT("member-removal-sent-before-commit")) return false;
  if (peer.removed_at > commit_) return true;
  if (!peer.member.standby || memberships_.latest_index() <= commit_) return false;
  const Member* before = memberships_.at(commit_).find(peer.member.replica);
  return before != nullptr && before->voter;
}

// A removed member that has not taken the news by now hears it when it asks for votes.
void Raft::forget_removed_peers(Instant now) {
  for (auto at = progress_.begin(); at != progress_.end();) {
    Progress& peer = at->second;
    if (peer.removed_at > commit_) peer.forget_at = now + options_.election_timeout_max;
    const bool done = peer.removed_at && (now >= peer.forget_at || peer.snapshotting);
    at = done ? progress_.erase(at) : std::next(at);
  }
}

// Whatever its term and its log, a removed replica changes nothing here. Returns whether the message
// was from one.
bool Raft::turn_away_removed(const Message& message, Turn& turn) {
  const auto* request = std::get_if<VoteRequest>(&message.body);
  if (request == nullptr || !memberships_.at(commit_).was_removed(message.from)) return false;
  if (COTERIE_MUTANT("member-removed-is-heard")) return false;
  COTERIE_COVERAGE_MARK("a removed replica asks for a vote");
  send({message.from_node, message.from}, term(), VoteReply{request->pre_vote, false, true}, turn);
  return true;
}

void Raft::hear_of_removal(const Message& message, Turn& turn) {
  if (told_removed_) return;
  told_removed_ = true;
  become_follower(term(), "this replica was removed", turn);
  note(turn, true, fmt::format("node {} says that this replica was removed", message.from_node));
}

}  // namespace coterie::raft
