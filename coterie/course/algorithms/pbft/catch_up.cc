// Checkpoints bound the log: once a quorum has signed the same state, all before it is dropped
// (Castro and Liskov 1999, section 4.3). A replica that makes no progress says how far it is, and the
// others send what it lacks, each piece with its proof: the view, the state, or single requests. See
// replica.h.
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/course/algorithms/pbft/replica.h"

namespace coterie::pbft {

void Replica::take_checkpoint(const Turn& turn) {
  snapshots_[executed_] = state_;
  publish(Checkpoint{executed_, digest_of(state_)}, turn);
}

void Replica::on(const Signed<Checkpoint>& checkpoint, const Turn&) {
  Slot* slot = slot_at(checkpoint->sequence);
  if (slot == nullptr) return;
  slot->checkpoints.try_emplace(checkpoint.sender(), checkpoint);
  if (checkpoint->sequence > executed_) return;  // it may get there without a transfer
  StableCheckpoint stable{*checkpoint};
  for (const auto& [sender, vote] : slot->checkpoints)
    if (*vote == *checkpoint) stable.proof.push_back(vote);
  if (stable.proof.size() >= group().quorum) make_stable(stable);
}

void Replica::make_stable(const StableCheckpoint& stable) {
  if (stable.sequence <= stable_.sequence) return;
  stable_ = stable;
  log_.erase(log_.begin(), log_.upper_bound(stable_.sequence));
  snapshots_.erase(snapshots_.begin(), snapshots_.lower_bound(stable_.sequence));
}

void Replica::send_status(const Turn& turn) {
  status_at_ = turn.now + options_.status_interval;
  if (std::exchange(executed_at_status_, executed_) == executed_)
    broadcast(key_.sign(status()), turn);
}

void Replica::on(const Signed<Status>& peer, const Turn& turn) {
  if (peer.sender() == self()) return;
  const auto send = [&](const Message& message) {
    turn.out.messages.push_back({peer.sender(), message});
  };
  const auto send_own = [&](const auto& votes) {
    if (const auto own = votes.find(self()); own != votes.end()) send(own->second);
  };
  if (peer->view < view_ || (peer->view == view_ && !peer->active)) {
    if (!active_) send_own(view_changes_);
    if (active_ && new_view_) send(*new_view_);
  }
  const auto snapshot = snapshots_.find(stable_.sequence);
  if (peer->executed < stable_.sequence && snapshot != snapshots_.end()) {
    send(key_.sign(StateTransfer{stable_, snapshot->second}));
  } else if (peer->stable < stable_.sequence) {
    send(key_.sign(StateTransfer{stable_}));
  }
  for (const auto& [sequence, slot] : log_) {
    if (sequence > peer->stable) send_own(slot.checkpoints);
    if (sequence <= peer->executed) continue;
    if (slot.committed) {
      send(*slot.committed);
    } else if (slot.pre_prepare && peer->view <= view_) {
      send(*slot.pre_prepare);
      send_own(slot.prepares);
      send_own(slot.commits);
    }
  }
}

void Replica::on(const Signed<CommittedCertificate>& certificate, const Turn&) {
  Slot* slot = slot_at(certificate->pre_prepare->sequence);
  if (slot != nullptr && !slot->committed) slot->committed = certificate;
}

void Replica::on(const Signed<StateTransfer>& transfer, const Turn&) {
  const uint64_t sequence = transfer->stable.sequence;
  if (sequence < stable_.sequence) return;
  if (sequence > executed_) {
    if (!transfer->state) return;
    COTERIE_COVERAGE_MARK("pbft: takes over the state of a stable checkpoint");
    snapshots_[sequence] = state_ = *transfer->state;
    executed_ = sequence;
  }
  make_stable(transfer->stable);
}

}  // namespace coterie::pbft
