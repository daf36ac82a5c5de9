// See control_group.h. What only the control group of a sharded cluster does: it chooses its voters, and
// follows a group that `coterie recover` has made from another node's replica.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/server/node/control/control_voters.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::node {

namespace {
constexpr Duration voter_patience = seconds(5);      // longer than a usual restart
constexpr Duration successor_patience = seconds(3);  // enough for a majority to elect a leader
}  // namespace

bool ControlGroup::is_off_the_request_path() const {
  const Catalog* state = catalog();
  const state::ShardMap* map = state == nullptr ? nullptr : state::shard_map(state->data());
  return map != nullptr && map->groups[0].slots.empty();
}

VoterCandidate ControlGroup::candidate_of(const MemberStatus& member) const {
  using enum VoterCandidate::Condition;
  const std::vector<NodeId>& vacated = state::shard_map(catalog()->data())->vacated;
  VoterCandidate candidate{member.node,
                           member.voter,
                           fit,
                           member.zone,
                           member.peer_address.substr(0, member.peer_address.rfind(':')),
                           member.witness};
  if (member.draining || member.diverged || std::ranges::count(vacated, member.node) > 0)
    candidate.condition = unwanted;
  const raft::Raft& raft = replica_->raft();
  const auto progress = raft.progress().find(member.node);
  const auto peer = peers_.find(member.node);
  if (progress == raft.progress().end() || peer == peers_.end()) return candidate;
  if (peer->second.hello.disk_full) candidate.condition = unwanted;
  const raft::Progress& follower = progress->second;
  const bool is_behind =
      !member.voter && (!member.standby || follower.match < raft.membership_index());
  if (is_behind || !follower.recently_active || follower.damaged || follower.snapshotting)
    candidate.condition = away;
  const Instant heard_at = std::max(follower.heard_at, peer->second.heard_at);
  if (now().monotonic - heard_at >= in_proportion(voter_patience, election_timeout()))
    candidate.condition = down;
  return candidate;
}

// A learner that has caught up is promoted by Raft, and the surplus voter is then demoted here.
void ControlGroup::tend_voters() {
  if (!awake() || is_stopping() || !replica_->proposing() || !is_off_the_request_path()) return;
  const NodeStatus known = status();
  std::vector<VoterCandidate> members;
  for (const MemberStatus& member : known.members) {
    if (!member.read_replica) members.push_back(candidate_of(member));
  }
  if (const auto change = next_change_of_voters(members, options_.node, known.preferred_zone))
    replica_->change_membership(*change);  // if Raft makes it wait, the next call tries again
}

// A copy of a directory that was recovered by mistake must not take over a cluster that works. Once other
// nodes have joined the new group, it is the old one that must give way.
void ControlGroup::on_successor(NodeId from, const BootstrapRecord& record) {
  const Instant now = io_.now().monotonic;
  const Duration patience = in_proportion(successor_patience, election_timeout());
  if (leader() || now - successor_heard_at_ >= patience) follow_successor_at_ = now + patience;
  successor_heard_at_ = now;
  const bool is_survivor = record.membership.find(from) != nullptr;
  if (is_survivor && now < follow_successor_at_ &&
      !COTERIE_MUTANT("shard-needless-recovery-takes-over"))
    return;
  io_.log(
      world::LogLevel::warning,
      fmt::format("the control group was recovered as cluster {}: this node joins it, and keeps "
                  "its data groups",
                  record.cluster.text()));
  join_successor(record);
}

}  // namespace coterie::node
