// See member_chaos.h.
#include "coterie/tools/raft_cluster/member_chaos.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::raft {

MemberChaos::MemberChaos(RaftCluster& cluster, uint64_t seed)
    : cluster_(cluster),
      random_(seed),
      eagerness_(random_.chance(0.5) ? 1 : 0.15),
      describes_(random_.chance(0.5)) {}

bool MemberChaos::all_have_their_data(const Membership& membership) const {
  return std::ranges::all_of(membership.members, [&](const Member& member) {
    if (!member.replica) return true;
    return member.replica == cluster_.replica(member.node) &&
           !cluster_.disk_state(member.node).damaged;
  });
}

void MemberChaos::ask() {
  using Kind = MembershipChange::Kind;
  if (!random_.chance(eagerness_)) return;
  const NodeId asked = random_.chance(0.7) ? cluster_.leader() : any();
  if (!asked || !cluster_.up(asked)) return;
  const Membership& members = cluster_.machine(asked).membership();
  // It heads for one size after the other, so that groups of every size come about.
  if (members.voters() == wanted_voters_ || random_.chance(0.01))
    wanted_voters_ = 1 + random_.below(5);
  MembershipChange change{.node = any()};
  if (random_.chance(0.25)) {
    change.kind = static_cast<Kind>(random_.below(static_cast<uint64_t>(Kind::set_context) + 1));
  } else {
    change.kind = members.voters() > wanted_voters_ ? Kind::remove : Kind::add_learner;
  }
  // A leader takes a moment to notice a lost disk. A majority that is lost meanwhile stays lost.
  if (change.kind == Kind::remove && !all_have_their_data(members)) return;
  if (change.kind == Kind::add_learner || change.kind == Kind::add_read_replica) {
    const bool was_removed = cluster_.members().removal_is_committed(cluster_.replica(change.node));
    if (was_removed && random_.chance(0.3)) cluster_.wipe(change.node);
    if (random_.chance(0.7)) change.replica = cluster_.replica(change.node);
  }
  if (describes_) change.context = fmt::format("change {}", accepted_);
  if (cluster_.change(asked, change).outcome == ChangeResult::Outcome::accepted) ++accepted_;
}

bool MemberChaos::can_spare(NodeId spared) const {
  const NodeId leader = cluster_.leader();
  if (!leader) return false;
  const Raft& machine = cluster_.machine(leader);
  // Then no other membership than this leader's can come into force.
  for (NodeId node : cluster_.nodes()) {
    if (cluster_.disk_state(node).term > machine.term()) return false;
  }
  if (!machine.committed_in_term() || machine.membership_index() > machine.commit()) return false;
  const Member* member = machine.membership().find(spared);
  return member != nullptr && all_have_their_data(machine.membership()) &&
         (machine.membership().voters() >= 3 || member->read_replica);
}

bool MemberChaos::whole() const {
  const NodeId leader = cluster_.leader();
  if (!leader) return false;
  const Raft& first = cluster_.machine(leader);
  return std::ranges::all_of(cluster_.nodes(), [&](NodeId node) {
    const Raft& machine = cluster_.machine(node);
    const Member* member = first.membership().find(node);
    // All whom it knows may have gone since. Then nobody can tell it.
    const bool knows_or_cannot =
        !machine.may_vote() ||
        std::ranges::none_of(machine.membership().members, [&](const Member& known) {
          return known.voter && first.membership().find(known.replica) != nullptr;
        });
    if (member == nullptr) return knows_or_cannot;
    // A place that is kept for a node with removed data stays empty.
    if (first.membership().was_removed(machine.replica()))
      return !member->replica && knows_or_cannot;
    return member->replica == machine.replica() && member->voter != member->read_replica &&
           machine.may_vote() == member->voter && machine.leader() == leader &&
           machine.commit() == first.last_index();
  });
}

}  // namespace coterie::raft
