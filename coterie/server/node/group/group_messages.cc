// See group_messages.h.
#include "coterie/server/node/group/group_messages.h"

#include "coterie/server/node/group/group.h"
#include "coterie/server/node/tiering/tiering.h"

namespace coterie::node {

void Group::obey(const GroupOrder& order) {
  const auto* replicas = std::get_if<SetReplicasOfNode>(&order);
  if (replicas != nullptr) replicas_of_node_ = replicas->count;
  if (!replica_) return;
  if (replicas != nullptr) {
    replica_->set_replicas_of_node(replicas->count);
  } else if (const auto* memory = std::get_if<SetPressure>(&order)) {
    replica_->set_pressure(memory->pressure);
    if (memory->is_within_entry)
      replica_->frozen_copies().pace().observe(memory->pressure, now().monotonic);
  } else if (std::holds_alternative<DropFrozenCopies>(order)) {
    replica_->frozen_copies().relieve(FrozenCopies::Shortage::within_entry);
  } else if (const auto* extend_deadlines = std::get_if<ExtendRequests>(&order)) {
    replica_->extend_limits(extend_deadlines->time, now());
  } else if (const auto* leading = std::get_if<AvoidLeading>(&order)) {
    replica_->set_reluctant(leading->avoids);
  } else if (const auto* log = std::get_if<KeepLog>(&order)) {
    replica_->backup_log().keep_from(log->first, log->reader);
  } else {
    replica_->set_copy_rate(std::get<LimitCopyRate>(order).bytes_per_second);
  }
}

ConsensusReport Group::consensus() const {
  if (!replica_) return {};
  const raft::Raft& raft = replica_->raft();
  return {.term = raft.term(),
          .leader = raft.leader(),
          .proposing = replica_->proposing(),
          .may_vote = raft.may_vote(),
          .last = raft.last_index(),
          .commit = raft.commit(),
          .membership_index = raft.membership_index(),
          .leased_rounds = replica_->leased_rounds(),
          .read_activity = replica_->read_activity(),
          .applied_bytes = replica_->applied_bytes(),
          .progress_changes = replica_->peer_progress().changes(),
          .majority_space = replica_->majority_space()};
}

MembershipReport Group::membership() const {
  if (!replica_) return {};
  const raft::Raft& raft = replica_->raft();
  MembershipReport report{.newest = raft.membership(),
                          .is_settled = raft.membership_index() <= raft.commit(),
                          .hands_over = raft.hands_over()};
  for (const raft::Member& member : raft.membership_at(raft.commit()).members) {
    if (member.voter && !member.witness) report.committed_voters.push_back(member.node);
    if (member.voter && member.witness) report.committed_witness = member.node;
  }
  for (const auto& [node, peer] : raft.progress()) {
    const bool votes = peer.member.voter, answers = peer.recently_active;
    report.followers[node] = {
        votes, answers,
        votes && answers && !peer.member.witness && !peer.damaged && !peer.snapshotting,
        peer.match};
    if (!peer.snapshotting) continue;
    const uint64_t total = peer.snapshot.total_bytes;
    report.followers[node].snapshot_bytes = total;
    report.followers[node].snapshot_bytes_left = total - std::min(total, peer.snapshot.acked_bytes);
  }
  return report;
}

MemoryReport Group::memory() const {
  if (!replica_) return {};
  const state::State& state = replica_->state();
  return {state.memory_bytes(), static_cast<uint64_t>(state.settings().maxmemory),
          replica_->frozen_copies().pace().has_copies(), state::memory_level(state.data())};
}

bool Group::defragment_step(Allocator& allocator, size_t pieces) {
  if (!defragmenter_.step(replica_->state_to_defragment(), allocator, pieces)) return false;
  defragmenter_ = {};
  return true;
}

void Group::defragment_keys(Allocator& allocator) {
  state::Defragmenter::pass_over_keys(replica_->state_to_defragment(), allocator);
}

bool Group::owns(const state::Keyspace& keys) const {
  return &replica_->state().data().keyspace == &keys;
}

Reply Group::speculate(const state::Speculate& request) const {
  return replica_->state().speculate(request);
}

FrozenCopies::Handle Group::add_frozen_copy(FrozenCopies::Use use, std::function<void()> drop) {
  io_.want_turn();  // memory may be short already
  return replica_->frozen_copies().add(use, std::move(drop));
}

void Group::read_entries(Index first, Index last,
                         const std::function<void(const Result<LogPiece>&)>& done) {
  if (tiering_->replay().breaks_log_at(first))
    return done(fail(Fault::not_found, "the replay of the log has lost values"));
  replica_->backup_log().read_entries(first, last, done);
}

ReplicaCount Group::count_replicas(const PeerProgress::Committed& entry, bool synced) const {
  return replica_->peer_progress().count(entry, synced);
}

ReplicaCount Group::poll_replicas(const PeerProgress::Committed& entry,
                                  const ReplicasWanted& wanted) {
  return replica_->peer_progress().poll(entry, wanted);
}

}  // namespace coterie::node
