// The accessors of a Raft machine, and its digest.
#include "coterie/base/assert.h"
#include "coterie/base/digest.h"
#include "coterie/server/raft/raft.h"

namespace coterie::raft {

const char* role_name(Role role) {
  switch (role) {
    case Role::follower:
      return "follower";
    case Role::pre_candidate:
      return "pre-candidate";
    case Role::candidate:
      return "candidate";
    case Role::leader:
      return "leader";
  }
  return "?";
}

void Effects::clear() {
  messages.clear();
  writes.clear();
  committed.clear();
  reads.clear();
  snapshot_reads.clear();
  snapshot_writes.clear();
  notes.clear();
}

bool Effects::empty() const {
  return messages.empty() && writes.empty() && committed.empty() && reads.empty() &&
         snapshot_reads.empty() && snapshot_writes.empty() && notes.empty();
}

Role Raft::role() const { return role_; }
Term Raft::term() const { return hard_state_.term; }
NodeId Raft::leader() const { return leader_.node; }
ReplicaId Raft::replica() const { return options_.replica; }
NodeId Raft::node() const { return options_.node; }
uint64_t Raft::incarnation() const { return incarnation_; }
Index Raft::last_index() const { return log_.last(); }
Index Raft::commit() const { return commit_; }
Index Raft::durable_index() const { return durable_index_; }
Index Raft::first_index() const { return log_.first(); }
uint64_t Raft::log_truncations() const { return log_.truncations(); }
const Entry* Raft::entry_at(Index index) const { return log_.at(index); }
const SnapshotPoint& Raft::snapshot() const { return snapshot_; }
const Membership& Raft::membership() const { return memberships_.latest(); }
Index Raft::membership_index() const { return memberships_.latest_index(); }
const std::map<NodeId, Progress>& Raft::progress() const { return progress_; }
HardState Raft::hard_state() const { return hard_state_; }
uint64_t Raft::log_bytes() const { return log_.bytes(); }

Term Raft::term_at(Index index) const {
  return index == snapshot_.index ? snapshot_.term : log_.term_at(index);
}

const Membership& Raft::membership_at(Index index) const {
  COTERIE_ASSERT(index >= snapshot_.index && index <= log_.last());
  return memberships_.at(index);
}

bool Raft::may_vote() const {
  const Member* self = membership().find(options_.replica);
  return !hard_state_.damaged && !told_removed_ && self != nullptr && self->voter;
}

Member Raft::own_member() const {
  const Member* self = membership().find(options_.replica);
  return self != nullptr ? *self : Member{options_.node, options_.replica, false};
}

// The digest of a machine: of every field that decides what it does next.

namespace {

void add(Digest& digest, const Id128& identity) {
  digest.add(identity.high);
  digest.add(identity.low);
}
void add(Digest& digest, Instant instant) { digest.add(static_cast<uint64_t>(instant.ns)); }
void add(Digest& digest, bool value) { digest.add(value ? 1 : 0); }

void add(Digest& digest, const LinkExtension& extension) {
  if (extension.heard_at == Instant::never()) return;
  add(digest, extension.heard_at);
  digest.add(static_cast<uint64_t>(extension.since.ms));
}

void add(Digest& digest, const Progress& peer) {
  digest.add(peer.member.node.value);
  add(digest, peer.member.replica);
  add(digest, peer.member.voter);
  digest.add(peer.match.value);
  digest.add(peer.next.value);
  add(digest, peer.probing);
  add(digest, peer.snapshotting);
  add(digest, peer.damaged);
  add(digest, peer.recently_active);
  add(digest, peer.down);
  digest.add(peer.incarnation);
  add(digest, peer.heard_at);
  add(digest, peer.answered_at);
  for (const Progress::Sent& sent : peer.in_flight) {
    digest.add(sent.last.value);
    digest.add(sent.bytes);
  }
  add(digest, peer.probe_sent);
  digest.add(peer.round_acked);
  add(digest, peer.round_wanted);
  digest.add(peer.commit_told.value);
  digest.add(peer.eager_up_to.value);
  add(digest, peer.notice_at);
  digest.add(peer.heal_index.value);
  if (peer.removed_at) {
    digest.add(peer.removed_at.value);
    add(digest, peer.forget_at);
  }
  if (!peer.snapshotting) return;
  digest.add(peer.snapshot.point.index.value);
  digest.add(peer.snapshot.acked_bytes);
  digest.add(peer.snapshot.sent_bytes);
  digest.add(peer.snapshot.reported_bytes);
  digest.add(peer.snapshot.total_bytes);
  add(digest, peer.snapshot.reading);
  add(digest, peer.snapshot.moved_at);
  add(digest, peer.snapshot.acked_at);
  digest.add(static_cast<uint64_t>(peer.snapshot.patience.ns));
  if (peer.snapshot.round_trip.ns == 0) return;
  digest.add(static_cast<uint64_t>(peer.snapshot.round_trip.ns));
  digest.add(peer.snapshot.window_bytes);
  digest.add(peer.snapshot.lap_from_bytes);
  add(digest, peer.snapshot.lap_began_at);
}

}  // namespace

uint64_t Raft::digest() const {
  Digest digest;
  digest.add(options_.node.value);
  add(digest, options_.replica);
  digest.add(Random(random_).next());
  digest.add(incarnation_);
  add_durable_state(digest);
  digest.add(static_cast<uint64_t>(role_));
  digest.add(leader_.node.value);
  add(digest, leader_.replica);
  add(digest, election_deadline_);
  add(digest, heard_leader_at_);
  add(digest, leader_down_);
  if (quiescent_) digest.add("rests");
  if (told_removed_) add(digest, told_removed_);
  if (is_witness() || held_with_data_) digest.add(held_with_data_.value);
  for (const auto& [node, granted] : votes_) {
    digest.add(node.value);
    add(digest, granted);
  }
  add(digest, by_transfer_);
  if (adapts_to_disks()) {
    digest.add(static_cast<uint64_t>(slow_write_.ns));
    digest.add(votes_cast_);
    for (const auto& [node, granted] : votes_before_timeout_) {
      digest.add(node.value);
      add(digest, granted);
    }
    for (const WriteInFlight& write : writes_)
      digest.add(static_cast<uint64_t>(write.others_took.ns));
  }
  add_follower_state(digest);
  if (leads()) add_leader_state(digest);
  return digest.value();
}

void Raft::add_durable_state(Digest& digest) const {
  digest.add(hard_state_.term.value);
  add(digest, hard_state_.vote);
  add(digest, hard_state_.damaged);
  digest.add(hard_write_);
  add(digest, hard_dirty_);
  log_.add_to(digest);
  memberships_.add_to(digest);
  digest.add(snapshot_.index.value);
  digest.add(snapshot_.term.value);
  digest.add(dirty_from_.value);
  digest.add(durable_index_.value);
  digest.add(write_number_);
  digest.add(durable_number_);
  for (const WriteInFlight& write : writes_) {
    digest.add(write.number);
    digest.add(write.last.value);
    add(digest, write.since);
  }
  for (const DelayedMessage& held : delayed_messages_) {
    digest.add(held.until);
    digest.add(held.message.to_node.value);
    digest.add(held.message.term.value);
    digest.add(held.message.body.index());
  }
  digest.add(commit_.value);
  digest.add(emitted_.value);
  for (const auto& [node, replica] : announced_replicas_) {
    digest.add(node.value);
    add(digest, replica);
  }
}

void Raft::add_follower_state(Digest& digest) const {
  add(digest, leaders_extension_);
  if (reluctant_ || lets_others_stand_) {
    add(digest, reluctant_);
    add(digest, lets_others_stand_);
  }
  digest.add(matched_.value);
  digest.add(acknowledged_.value);
  add(digest, answer_wanted_);
  digest.add(answer_round_);
  digest.add(heal_index_.value);
  if (leader_synced_.first == term() && leader_synced_.second)
    digest.add(leader_synced_.second.value);
  digest.add(stand_at_ ? stand_at_->value + 1 : 0);
  if (receiving_) {
    digest.add(receiving_->point.index.value);
    digest.add(receiving_->next_bytes);
    digest.add(receiving_->total_bytes);
    add(digest, receiving_->installing);
  }
  for (uint64_t number : reads_to_ask_) digest.add(number);
  for (const AskedReads& asked : reads_asked_) {
    digest.add(asked.request);
    if (asked.tentative) digest.add(asked.tentative.value);
    for (uint64_t number : asked.numbers) digest.add(number);
  }
  digest.add(last_read_request_);
  add(digest, ask_again_at_);
}

void Raft::add_leader_state(Digest& digest) const {
  for (const auto& [node, peer] : progress_) {
    add(digest, peer);
    add(digest, peer.extension);
    if (peer.round_trip.ns > 0) {
      digest.add(static_cast<uint64_t>(peer.round_trip.ns));
      add(digest, allows_early_commits_);
    }
    if (!link_has_room(peer)) digest.add(peer.queued_bytes);
    if (peer.lap_end) {
      digest.add(peer.lap_end.value * 2 + (peer.keeps_pace ? 1 : 0));
      add(digest, peer.lap_began_at);
    }
    if (options_.pacing_interval.ns <= 0) continue;
    for (Instant at : {peer.matched_at, peer.entries_sent_at, peer.commit_told_at, peer.eager_at,
                       peer.paced_until})
      add(digest, at);
  }
  if (copy_pace_.rate() != 0) {
    digest.add(copy_pace_.rate());
    add(digest, copy_pace_.free_at());
  }
  if (commit_limit_) digest.add(commit_limit_->value);
  for (const auto& [replica, follower] : early_committers_) {
    add(digest, replica);
    digest.add(follower.up_to.value);
    digest.add(follower.cleared_round);
  }
  digest.add(term_start_.value);
  add(digest, heartbeat_at_);
  digest.add(round_);
  add(digest, round_late_at_);
  for (const Read& read : reads_waiting_) {
    digest.add(read.node.value);
    digest.add(read.number);
  }
  for (const Round& round : rounds_) {
    digest.add(round.number);
    digest.add(round.index.value);
    for (const Read& read : round.reads) {
      digest.add(read.node.value);
      digest.add(read.number);
    }
  }
  if (transfer_) {
    digest.add(transfer_->to.value);
    add(digest, transfer_->give_up_at);
    add(digest, transfer_->sent);
    digest.add(transfer_->needs.value);
    add(digest, transfer_->ask_again_at);
  }
}

}  // namespace coterie::raft
