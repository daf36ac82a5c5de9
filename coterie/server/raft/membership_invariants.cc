// See membership_invariants.h.
#include "coterie/server/raft/membership_invariants.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace coterie::raft {

namespace {

template <class... Args>
std::unexpected<Error> wrong_members(fmt::format_string<Args...> text, Args&&... args) {
  return fail(Fault::corrupt, "membership: " + fmt::format(text, std::forward<Args>(args)...));
}

bool votes_in(const Membership& membership, ReplicaId replica) {
  const Member* member = membership.find(replica);
  return member != nullptr && member->voter;
}

}  // namespace

void MembershipInvariants::asked(MembershipChange::Kind kind, NodeId node) {
  if (kind == MembershipChange::Kind::promote) may_be_promoted_.insert(node);
  if (kind == MembershipChange::Kind::remove) may_be_removed_.insert(node);
}

Result<void> MembershipInvariants::observe(const Raft& machine) {
  Seen& seen = seen_[machine.replica()];
  seen.longest = std::max(seen.longest, machine.last_index());
  const Index commit = machine.commit();
  if (std::exchange(seen.commit, commit) != commit && commit && commit >= committed_at_) {
    if (const Membership& members = machine.membership_at(commit); members != committed_) {
      if (commit == committed_at_)
        return wrong_members("node {} has other members at entry {}", machine.node(), commit);
      COTERIE_CHECK(check_successor(members));
      committed_ = members;
      changed_after_ = committed_at_;
      for (const RemovedMember& gone : members.removed)
        removed_in_.emplace(gone.replica, machine.term_at(commit));
    }
    committed_at_ = commit;
  }
  const auto removal = removed_in_.find(machine.replica());
  if (rules_ && removal == removed_in_.end() && machine.removed())
    return wrong_members("node {} knows of its removal before it is committed", machine.node());
  if (machine.role() != Role::leader) return {};
  if (removal != removed_in_.end() && machine.term() >= removal->second)
    return wrong_members("node {} was removed, and leads term {}", machine.node(), machine.term());
  const Index index = machine.membership_index();
  if (!rules_ || index <= commit || machine.term_at(index) != machine.term()) return {};
  if (seen.proposed == index && seen.proposed_in == machine.term()) return {};
  seen.proposed = index;
  seen.proposed_in = machine.term();
  return check_proposal(machine, index);
}

Result<void> MembershipInvariants::check_proposal(const Raft& leader, Index index) const {
  const Membership& before = leader.membership_at(index.previous());
  const Membership& next = leader.membership();
  if (leader.term_at(leader.commit()) != leader.term()) {
    return wrong_members("node {} changes the members before it has committed an entry in term {}",
                         leader.node(), leader.term());
  }
  if (before != leader.membership_at(leader.commit()))
    return wrong_members("node {} has two changes under way", leader.node());
  if (!votes_in(next, leader.replica()))
    return wrong_members("node {} takes its own vote away", leader.node());
  for (const Member& member : next.members) {
    if (!member.voter || votes_in(before, member.replica)) continue;
    const auto seen = seen_.find(member.replica);
    const Index has = seen == seen_.end() ? Index() : seen->second.longest;
    if (has < changed_after_) {
      return wrong_members("node {} is promoted at entry {}, and its log ends at {}", member.node,
                           index, has);
    }
  }
  return {};
}

Result<void> MembershipInvariants::check_successor(const Membership& next) const {
  if (next.context.empty() && !committed_.context.empty())
    return wrong_members("the context is lost");
  if (next.removed.size() < committed_.removed.size())
    return wrong_members("a removal is forgotten");
  for (const RemovedMember& gone : next.removed) {
    if (!may_be_removed_.contains(gone.node))
      return wrong_members("node {} is removed, and nobody has asked for that", gone.node);
  }
  for (const Member& member : next.members) {
    if (member.replica && removed_in_.contains(member.replica))
      return wrong_members("node {} was removed, and is back with its old data", member.node);
    if (member.voter && member.read_replica)
      return wrong_members("node {} is a read replica, and votes", member.node);
    if (member.standby && (member.voter || member.read_replica))
      return wrong_members("node {} is a standby, and has another role too", member.node);
    const Member* before = committed_.find(member.node);
    if (before != nullptr && before->read_replica && !member.read_replica &&
        !may_be_promoted_.contains(member.node)) {
      return wrong_members("node {} is no read replica any more, and nobody has asked for that",
                           member.node);
    }
  }
  return {};
}

}  // namespace coterie::raft
