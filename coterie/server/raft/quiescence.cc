// A node with many idle groups need not send heartbeats for each. Their owner can stop their timers, and
// report by other means that the replicas still hear each other (compare CockroachDB's quiescence).
//
// Only timeouts move. A quiescent replica handles every message as usual, and reads still need their round.
#include <algorithm>

#include "coterie/server/raft/raft.h"

namespace coterie::raft {

bool Raft::is_settled() const {
  if (emitted_ != log_.last() || !writes_.empty() || !hard_state_is_durable() ||
      hard_state_.damaged || log_.last_term() != term())
    return false;
  // The leader drops a transfer without a word when entries have made it needless.
  const bool awaits_snapshot =
      receiving_ && (receiving_->installing || receiving_->point.index > commit_);
  if (!leads()) return leader_.node && !leader_down_ && !stand_at_ && !awaits_snapshot;
  return !transfer_ && std::ranges::all_of(progress_, [this](const auto& one) {
    const Progress& peer = one.second;
    const bool has_all = peer.match == commit_ && !peer.probing && !peer.damaged;
    return !peer.removed_at && (has_all || !peer.recently_active);
  });
}

void Raft::set_quiescent(bool quiescent, Instant now) {
  if (omits_heartbeats()) heartbeat_at_ = now + options_.heartbeat_interval;
  quiescent_ = quiescent && is_settled();
}

void Raft::hear_of(NodeId node, ReplicaId replica, Instant at) {
  if (const auto found = progress_.find(node); leads() && found != progress_.end()) {
    Progress& peer = found->second;
    if (peer.member.replica == replica) peer.heard_at = std::max(peer.heard_at, at);
  } else if (leader_.replica == replica && !leader_down_ && at > heard_leader_at_) {
    count_leader_as_heard(at);
  }
}

}  // namespace coterie::raft
