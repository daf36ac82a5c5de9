// Raft takes silence for failure, but a node that applies one entry for seconds is silent too. Two
// inputs keep such work from causing elections: a peer that says it is busy counts as heard, and
// the time that this node has itself spent on work is not held against the others.
//
// Only timeouts move. Safety does not depend on them, since reads are confirmed by rounds, or by
// leases whose times never move.
#include <algorithm>

#include "coterie/server/raft/raft.h"

namespace coterie::raft {

void Raft::on(PeerBusy&& input, Turn& turn) {
  if (input.term != term()) return;
  const Instant now = turn.now.monotonic;
  if (leads()) {
    const auto at = progress_.find(input.node);
    if (at == progress_.end() || at->second.member.replica != input.replica) return;
    Progress& peer = at->second;
    peer.heard_at = now;
    // The chunks that it has not answered are not lost: it has not read them yet.
    if (peer.snapshotting && peer.snapshot.point.index) peer.snapshot.moved_at = now;
    return;
  }
  if (!input.leads || leader_.node != input.node || leader_.replica != input.replica) return;
  heard_leader_at_ = now;
  leader_down_ = false;
  expect_leader_until(now, options_.election_timeout_min, options_.election_timeout_max);
  // So this node applies the long entry at the same time as the leader, not after it.
  learn_commit(input.commit);
}

// What happened after the work, or during it, is not moved beyond the present.
void Raft::on(WasBusy&& input, Turn& turn) {
  const Instant now = turn.now.monotonic;
  const auto postpone = [&](Instant& moment, Instant latest) {
    moment = std::min(moment + input.time, std::max(moment, latest));
  };
  postpone(election_deadline_, now + options_.election_timeout_max);
  postpone(heard_leader_at_, now);
  for (WriteInFlight& write : writes_) postpone(write.since, now);
  for (auto& [node, peer] : progress_) postpone(peer.heard_at, now);
  if (transfer_) postpone(transfer_->give_up_at, now + options_.election_timeout_max);
}

}  // namespace coterie::raft
