// Chooses the voters of the control group in a sharded cluster: five, or three if it has fewer than five
// full members. The other full members are standbys, which have the whole log, so replacing a voter
// copies no data (docs/decisions/0088-control-voters-and-recovery.md).
//
// The leader takes one step at a time, and promotes a successor before it demotes a voter. Each exchange
// makes the set of voters strictly better, so the steps come to an end.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/raft/membership_change.h"

namespace coterie::node {

// A full member, as the leader sees it.
struct VoterCandidate {
  enum class Condition : uint8_t {
    fit,
    unwanted,  // it answers, but is drained, is being removed, has diverged, or has a full disk
    away,      // it does not answer or is behind, but may only be restarting
    down,
  };

  NodeId node;
  bool votes = true;
  Condition condition = Condition::fit;
  std::string zone = {};
  std::string machine = {};
  bool witness = false;  // it has no other purpose than to vote
};

// The next promotion or demotion. None: the voters are as good as one exchange can make them.
// `members`: ordered by node. `preferred_zone` gets a voter, so that it can lead; empty: there is none.
std::optional<raft::MembershipChange> next_change_of_voters(
    const std::vector<VoterCandidate>& members, NodeId leader, const std::string& preferred_zone);

}  // namespace coterie::node
