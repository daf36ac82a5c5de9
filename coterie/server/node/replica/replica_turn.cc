// See replica.h. The end of a replica's turn. Messages, requests and completed disk writes have been
// taken in as they arrived; what follows from them happens here, in seven phases. The order matters:
//
// 1. Run the timers. They can start an election or end a request, and the later phases must see
//    the resulting role and leader.
// 2. Propose. All writes of the turn are known now, so they can share one entry.
// 3. Ask for a read index. All reads of the turn share one round, which can travel with the new
//    entries. A read lease saves the round, and tells Raft how far it may commit in phase 4.
// 4. Send and persist. Raft is flushed once, after its last input from phases 1 to 3, so that a peer
//    gets few messages and the disk one write. Raft itself holds back each reply that must wait
//    until a write is durable.
// 5. Apply. Phase 4 has handed over the committed entries and the granted read indexes.
// 6. Answer. This follows applying, so that a read need not wait another turn for its index.
// 7. Compact. Only applied entries can be released, and a snapshot should include this turn's.
//
// Phases 5 to 7 can give Raft further input. Its effects wait for the next turn, which is then
// requested at once.
#include <algorithm>
#include <utility>

#include "coterie/server/node/replica/replica.h"
#include "coterie/server/node/replica/successor_vote.h"

namespace coterie::node {

void Replica::end_turn() {
  const Now now = world_.now();
  run_timers(now);
  propose_entries(now);
  ask_for_reads(now);
  const bool may_apply = send_and_persist(now);
  if (may_apply) apply_committed();
  follow_time_reset(now);
  answer_clients(now);
  const bool snapshot_goes_on = compact(now);
  if (snapshot_goes_on || has_work_left()) world_.want_turn();
}

void Replica::run_timers(Now now) {
  if (chunk_waits()) {
    raft::Message& message = chunks_.front();
    if (auto part = snapshots_.cut_part(std::get<raft::SnapshotChunk>(message.body))) {
      raft::Message first = message;
      first.body = *std::move(part);
      step(raft::ReceivedMessage{std::move(first)});
    } else {
      step(raft::ReceivedMessage{std::move(message)});
      chunks_.pop_front();
    }
  }
  for (raft::Message& message : leases_.take_released(now.monotonic))
    step(raft::ReceivedMessage{std::move(message)});
  if (raft_.next_deadline() <= now.monotonic) step(raft::Tick{});
  if (link_is_full_) session_.link_is_busy(now);
  session_.tick(now);
  reads_.tick(now);
  lead_or_follow();
}

// A follower only forwards its writes. The leader looks at its followers and its disk first, since
// they decide how much it may propose and when a batch closes.
void Replica::propose_entries(Now now) {
  gather_writes();
  if (catch_up_.has_work()) watch_followers(now);
  group_commit_.begin_turn(raft_.durable_index(), now.monotonic);
  if (!proposing() || successor_needs_own_vote(raft_)) return;
  propose_time_reset(now);
  propose_batches(now);
  if (!majority_room_.is_last()) propose_housekeeping(now);
}

// Returns false if applying should wait for a later turn.
bool Replica::send_and_persist(Now now) {
  if (copies_.take_asked()) notify_followers();
  raft_.flush(now, effects_);
  long_work_.prepare_signs();               // before applying, which may be long work
  const bool deferred = defers_applying();  // looks at the effects that carry_out() consumes
  carry_out();
  return !deferred;
}

void Replica::answer_clients(Now now) {
  if (group_commit_.advanced(raft_.durable_index(), state_.applied(), proposals_.requests(),
                             now.monotonic))
    world_.want_turn();
  key_reports_.before_reads(state_, now.monotonic, leader_time_ms(now));
  if (!evictor_.holds_reads(state_)) reads_.serve(state_, levels_.known_to_all(), now);
  copies_.end_turn(std::min(raft_.commit(), raft_.durable_index()));
  saves_.answer_up_to(raft_.snapshot().index, now);
  if (!backup_readers_.idle()) backup_readers_.end_turn(reads_.applied_round(), now);
  key_reports_.after_reads(applied_membership_, options_.raft.node);
  if (proposing() && !evictor_.holds_writes(state_) && evictor_.due(state_) &&
      !successor_needs_own_vote(raft_))
    world_.want_turn();
}

bool Replica::has_work_left() const {
  return chunk_waits() || snapshots_.expanding() || !to_apply_.empty() || !effects_.empty() ||
         reads_.wants_turn() || (last_leader_ && !link_is_full_ && session_.wants_turn());
}

// The world sends the frames of a turn before it starts the disk writes, so the two overlap.
void Replica::carry_out() {
  const Now now = world_.now();
  if (effects_.empty()) return log_.flush(now);
  raft::Effects effects = std::exchange(effects_, {});
  for (raft::Message& message : effects.messages) {
    if (auto* reply = std::get_if<raft::ReadIndexReply>(&message.body); reply && reply->granted)
      reply->log_time_ms = log_time_.reading_ms(now);
    world_.network().send(message.to_node, encode_frame(message));
  }
  for (raft::Write& write : effects.writes) {
    if (write.hard_state) term_write_ = {write.number, now.monotonic};
    log_.write(write.number, write.hard_state, write.entries);
  }
  log_.flush(now);
  for (Entry& entry : effects.committed) to_apply_.push_back(std::move(entry));
  for (const raft::ReadGrant& grant : effects.reads) {
    if (grant.granted) {
      grant_read(grant.number, grant.index, now);
    } else {
      reads_.refused(grant.number, now);
    }
  }
  if (distrusted_) effects.snapshot_reads.clear();
  for (const raft::SnapshotRead& wanted : effects.snapshot_reads) snapshots_.read(wanted);
  for (raft::SnapshotWrite& chunk : effects.snapshot_writes) snapshots_.write(std::move(chunk));
  for (raft::Note& note : effects.notes) {
    callbacks_.note(note.warning ? world::LogLevel::warning : world::LogLevel::info,
                    std::move(note.text));
  }
  if (!effects_.empty()) return;
  effects.clear();
  effects_ = std::move(effects);  // the next turn reuses the capacity of its vectors
}

// Messages and disk writes leave only when the turn ends, and the leader is waiting for this
// follower's acknowledgement. Nobody is waiting for its state unless it has clients. So an idle
// follower puts off applying for the turn that writes and the turn that acknowledges.
bool Replica::defers_applying() {
  const bool leader_waits = !leads_ && (!effects_.writes.empty() || !effects_.messages.empty());
  const bool backlog = turns_deferred_ == 0 && !to_apply_.empty();
  const bool defers = leader_waits && idle() && !backlog && turns_deferred_ < 2;
  turns_deferred_ = defers ? turns_deferred_ + 1 : 0;
  return defers;
}

}  // namespace coterie::node
