// Of three voters, a follower and its leader are a majority. So a follower that hears of the leader's sync
// knows of the commit a round trip sooner than the leader could tell it
// (docs/decisions/0110-early-commits.md, tests/models/early_commit.pml).
//
// A client may then have its reply before the leader knows of the commit. So a read index covers all that
// the leader has announced. That may never be committed, if the followers' disks hang. A read then goes on
// once each of them has said, after the read came, that it has synced nothing beyond the leader's commit.
#include <algorithm>

#include "coterie/base/mutant.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

// 0: nothing new. After a commit in this term, all further entries are of this term.
Index Raft::synced_to_announce(const Progress& peer) const {
  if (peer.round_trip.ns == 0 || !allows_early_commits_ || commit_limit_ || !committed_in_term() ||
      membership_index() > commit_ || peer.probing || peer.damaged || !peer.recently_active ||
      peer.member.witness)
    return {};
  const Index own = COTERIE_MUTANT("distance-sync-announced-early") ? log_.last() : durable_index_;
  const Index synced = std::min(own, peer.next.previous());
  const auto told = early_committers_.find(peer.member.replica);
  if (synced <= commit_ || (told != early_committers_.end() && synced <= told->second.up_to))
    return {};
  const bool suffices =
      is_majority_with(peer.member.replica) || COTERIE_MUTANT("distance-any-two-commit");
  return suffices ? synced : Index();
}

void Raft::hear_of_sync(Index leader_synced) {
  if (leader_synced) leader_synced_ = std::max(leader_synced_, {term(), leader_synced});
}

void Raft::commit_early(Turn& turn) {
  const auto [of_term, synced] = leader_synced_;
  // The log of a replica that installs a snapshot is about to be replaced.
  if ((of_term == term() || COTERIE_MUTANT("distance-sync-outlives-term")) &&
      !(receiving_ && receiving_->installing)) {
    learn_commit(COTERIE_MUTANT("distance-commit-before-own-sync")
                     ? synced
                     : std::min(synced, durable_index_));
  }
  while (!reads_asked_.empty() && reads_asked_.front().tentative &&
         reads_asked_.front().tentative <= commit_)
    answer_oldest_asked(true, reads_asked_.front().tentative, turn);
}

Index Raft::commit_bound() const {
  Index bound = commit_;
  if (COTERIE_MUTANT("distance-read-misses-early-commit")) return bound;
  for (const auto& [replica, follower] : early_committers_) bound = std::max(bound, follower.up_to);
  return bound;
}

// A damaged follower may have lost what it had committed.
void Raft::hear_follower_synced(const Progress& peer, const HeartbeatReply& reply) {
  const auto found = early_committers_.find(peer.member.replica);
  if (found == early_committers_.end() || !reply.synced || reply.damaged) return;
  if (reply.synced <= commit_ || COTERIE_MUTANT("distance-any-answer-frees-reads"))
    found->second.cleared_round = std::max(found->second.cleared_round, reply.round);
}

bool Raft::holds_up(const Round& round, const EarlyCommitter& follower) const {
  return std::min(round.index, follower.up_to) > commit_ && follower.cleared_round < round.number;
}

bool Raft::holds_up_reads(const Progress& peer) const {
  const auto found = early_committers_.find(peer.member.replica);
  return found != early_committers_.end() && !rounds_.empty() &&
         holds_up(rounds_.back(), found->second);
}

bool Raft::awaits_early_commit(const Round& round) const {
  return std::ranges::any_of(early_committers_,
                             [&](const auto& one) { return holds_up(round, one.second); });
}

}  // namespace coterie::raft
