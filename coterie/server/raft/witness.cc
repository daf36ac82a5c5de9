// A witness is a voter that stores the log and holds no data (Paris, "Voting with Witnesses", 1986;
// Liskov et al., "Replication in the Harp File System", 1991). Votes and commits follow the usual
// rules, so safety does not depend on this file. These rules let any majority serve:
//
//   1. A witness keeps each entry until all voters with data have it, since it cannot replace the
//      entry with a snapshot. A learner is promoted only when it has all that the witness may drop.
//   2. It lets the others stand first. But it may hold the only surviving copy of an entry, and then
//      no other can win. So it leads, only to pass its log on, and hands over as soon as it can.
//   3. A witness that is behind skips to the leader's snapshot. What it skips was committed without
//      it, so by a majority with data. That would not hold if there were two witnesses.
//   4. A damaged witness may have helped to commit what it would skip. It waits as in rule 1.
#include <algorithm>

#include "coterie/base/mutant.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

// A learner counts while it is about to be promoted, or under load it would never reach the witness. It
// also counts while an earlier leader's promotion of it could still be committed.
bool Raft::witness_waits_for(const Progress& peer) const {
  const Member& member = peer.member;
  if (peer.down && COTERIE_MUTANT("witness-forgets-absent-node")) return false;
  if (!member.replica || member.witness || member.read_replica) return false;
  if (peer.removed_at) return peer.removed_at > commit_;
  if (member.voter || member.standby || !committed_in_term() ||
      COTERIE_MUTANT("witness-waits-for-dead-learner"))
    return true;
  return is_fit_to_vote(peer) &&
         peer.heard_at - peer.matched_at < options_.election_timeout_max * 2;
}

// REQUIRES: leads()
Index Raft::held_with_data() const {
  Index held = std::min(commit_, durable_index_);
  for (const auto& [node, peer] : progress_) {
    if (witness_waits_for(peer)) held = std::min(held, peer.match);
  }
  return held;
}

// What earlier leaders have let the witness drop lies before this term.
bool Raft::reaches_witness(const Progress& peer) const {
  return !membership().witness() || peer.member.witness ||
         peer.match >= std::max(held_with_data_, term_start_) ||
         COTERIE_MUTANT("witness-out-of-new-voters-reach");
}

Index Raft::witness_limit() const {
  if (COTERIE_MUTANT("witness-compacts-at-commit")) return commit_;
  return std::clamp(held_with_data_, snapshot_.index, commit_);
}

bool Raft::may_send_snapshot(const Progress& peer) const {
  if (is_witness()) return false;
  return !peer.member.witness || !peer.damaged || held_with_data() >= snapshot_.index;
}

// It proposes nothing, so a follower soon has the whole log.
void Raft::hand_over_to_data(Turn& turn) {
  if (transfer_ || COTERIE_MUTANT("witness-keeps-leading")) return;
  for (const auto& [node, peer] : progress_) {
    if (peer.member.voter && peer.recently_active && !peer.damaged && peer.match == log_.last())
      return on(TransferLeadership{node}, turn);
  }
}

}  // namespace coterie::raft
