// A witness is a voter that stores the log and holds no data (Paris, "Voting with Witnesses", 1986;
// Liskov et al., "Replication in the Harp File System", 1991). Votes and commits follow the usual
// rules, so safety does not depend on this file. These rules let any majority serve:
//
//   1. A witness keeps each entry until all members with data have it, since it cannot replace the
//      entry with a snapshot.
//   2. It lets the others stand first. But it may hold the only surviving copy of an entry, and then
//      no other can win. So it leads, only to pass its log on, and hands over as soon as it can.
//   3. A witness that is behind skips to the leader's snapshot. What it skips was committed without
//      it, so by a majority with data. That would not hold if there were two witnesses.
//   4. A damaged witness may have helped to commit what it would skip. It waits as in rule 1.
#include <algorithm>

#include "coterie/base/mutant.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

// A learner counts, because it may be promoted while it still lacks some entries. REQUIRES: leads()
Index Raft::held_with_data() const {
  Index held = std::min(commit_, durable_index_);
  for (const auto& [node, peer] : progress_) {
    const Member& member = peer.member;
    if (peer.down && COTERIE_MUTANT("witness-forgets-absent-node")) continue;
    const bool has_left = peer.removed_at && peer.removed_at <= commit_;
    if (member.replica && !member.witness && !member.read_replica && !has_left)
      held = std::min(held, peer.match);
  }
  return held;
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
