// See control_voters.h.
#include "coterie/server/node/control/control_voters.h"

#include <algorithm>
#include <compare>

#include "coterie/base/mutant.h"

namespace coterie::node {

namespace {

using VoterSet = std::vector<const VoterCandidate*>;
using VoterCondition = VoterCandidate::Condition;

// In the order of their weight. Less is better.
struct VoterFlaws {
  size_t down = 0;
  size_t away = 0;
  size_t unwanted = 0;
  bool lacks_witness = true;
  bool lacks_preferred_zone = false;
  size_t pairs_in_a_zone = 0;
  size_t pairs_on_a_machine = 0;

  auto operator<=>(const VoterFlaws&) const = default;
};

// Of the voters with one added and one left out. Either may be null.
VoterFlaws flaws_of(VoterSet voters, const VoterCandidate* added, const VoterCandidate* left_out,
                    const std::string& preferred_zone) {
  std::erase(voters, left_out);
  if (added != nullptr) voters.push_back(added);
  VoterFlaws flaws{.lacks_preferred_zone = !preferred_zone.empty()};
  for (size_t i = 0; i < voters.size(); ++i) {
    const VoterCandidate& voter = *voters[i];
    flaws.down += voter.condition == VoterCondition::down ? 1 : 0;
    flaws.away += voter.condition == VoterCondition::away ? 1 : 0;
    flaws.unwanted += voter.condition == VoterCondition::unwanted ? 1 : 0;
    if (voter.witness) flaws.lacks_witness = false;
    if (voter.zone == preferred_zone && !voter.witness) flaws.lacks_preferred_zone = false;
    for (size_t j = 0; j < i; ++j) {
      flaws.pairs_in_a_zone += voters[j]->zone == voter.zone ? 1 : 0;
      flaws.pairs_on_a_machine += voters[j]->machine == voter.machine ? 1 : 0;
    }
  }
  return flaws;
}

}  // namespace

std::optional<raft::MembershipChange> next_change_of_voters(
    const std::vector<VoterCandidate>& members, NodeId leader, const std::string& preferred_zone) {
  using enum raft::MembershipChange::Kind;
  VoterSet voters, standbys;
  for (const VoterCandidate& member : members) {
    if (member.votes) voters.push_back(&member);
    if (!member.votes && member.condition < VoterCondition::away) standbys.push_back(&member);
  }
  std::ranges::reverse(voters);  // among equals, the lower ids keep their votes
  std::optional<VoterFlaws> least;
  std::optional<raft::MembershipChange> best;
  const auto consider = [&](const VoterCandidate* added, const VoterCandidate* left_out) {
    if (left_out != nullptr && left_out->node == leader) return;
    const VoterFlaws flaws = flaws_of(voters, added, left_out, preferred_zone);
    if (least && *least <= flaws) return;
    least = flaws;
    best = added != nullptr ? raft::MembershipChange{promote, added->node}
                            : raft::MembershipChange{demote, left_out->node};
  };
  const size_t wanted = members.size() >= 5 ? 5 : 3;
  if (voters.size() > wanted) {
    for (const VoterCandidate* voter : voters) consider(nullptr, voter);
  } else if (voters.size() < wanted) {
    for (const VoterCandidate* standby : standbys) consider(standby, nullptr);
  } else if (!COTERIE_MUTANT("shard-control-voter-never-replaced")) {
    least = flaws_of(voters, nullptr, nullptr, preferred_zone);
    for (const VoterCandidate* standby : standbys) {
      for (const VoterCandidate* voter : voters) {
        if (voter->condition != VoterCondition::away) consider(standby, voter);
      }
    }
  }
  return best;
}

}  // namespace coterie::node
