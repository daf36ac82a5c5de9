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
// 7. Compact. A snapshot should include this turn's entries. Then values move between memory and disk.
//
// Phases 5 to 7 can give Raft further input. Its effects wait for the next turn, which is then
// requested at once.
#include <algorithm>
#include <utility>

#include "coterie/server/node/replica/replica.h"
#include "coterie/server/node/tiering/tiering.h"

namespace coterie::node {

void Replica::end_turn() {
  const Now now = core_.io.now();
  run_timers(now);
  propose_entries(now);
  ask_for_reads(now);
  const bool may_apply = send_and_persist(now);
  core_.frozen.pace().observe(core_.pressure, now.monotonic);
  if (may_apply) apply_committed();
  log_window_.queue_committed();  // for the next turn
  pass_on_wait(now);
  proposer_.after_applying(now);
  answer_clients(now);
  if (core_.pressure == MemoryPressure::critical || core_.state.keys_dropped())
    core_.frozen.relieve(FrozenCopies::Shortage::between_entries);
  const bool snapshot_goes_on = snapshotter_.compact(now);
  tend_values(now);
  if (snapshot_goes_on || has_work_left()) core_.io.want_turn();
}

void Replica::run_timers(Now now) {
  snapshotter_.load_received();
  snapshotter_.give_chunk_to_raft();
  for (raft::Message& message : leases_.take_released(now.monotonic))
    core_.step(raft::ReceivedMessage{std::move(message)});
  if (core_.raft.next_deadline() <= now.monotonic) core_.step(raft::Tick{});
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
  proposer_.propose_entries(now);
  if (proposer_.waits_for_eviction()) extend_for_held_writes(now);
  if (proposer_.leads() && !proposer_.set_aside().empty()) extend_for_held_writes(now);
}

// Returns false if applying should wait for a later turn.
bool Replica::send_and_persist(Now now) {
  if (peer_progress_.take_asked()) notify_followers();
  log_window_.unload();
  for (const auto& [node, peer] : core_.raft.progress()) {
    const world::Latency latency = core_.io.latency(node);
    core_.raft.set_link(node, core_.io.queued_bytes(node),
                        latency.is_distant ? latency.round_trip : Duration());
  }
  core_.raft.allow_early_commits(leases_.are_off() && core_.state.has(Feature::baseline));
  log_window_.feed_followers(now);
  core_.raft.flush(now, core_.effects);
  long_work_.prepare_signs();               // before applying, which may be long work
  const bool deferred = defers_applying();  // looks at the effects that carry_out() consumes
  carry_out();
  log_window_.queue_committed();
  return !deferred;
}

void Replica::answer_clients(Now now) {
  key_reports_.before_reads(core_.state, now.monotonic, proposer_.leader_time_ms(now));
  const bool loading = core_.state.keys_dropped();
  if (loading) {
    reads_.refuse_servable(core_.state.applied(), loading_snapshot_error);
  } else if (!proposer_.holds_reads()) {
    watch_for_overdue_keys(now);
    reads_.serve(core_.state, levels_.known_to_all(), now);
  }
  peer_progress_.end_turn(std::min(core_.raft.commit(), core_.raft.durable_index()));
  snapshotter_.saves().answer_up_to(core_.raft.snapshot().index, now);
  key_reports_.after_reads(core_.applied_membership, core_.options.raft.node);
  proposer_.after_reads();
}

bool Replica::has_work_left() const {
  return snapshotter_.has_work() ||
         (!to_apply_.empty() && may_apply_entry() &&
          (!core_.tiering->holds_entries() || turns_deferred_ > 0)) ||
         !core_.effects.empty() || reads_.wants_turn() ||
         (last_leader_ && !link_is_full_ && session_.wants_turn());
}

// The world sends the frames of a turn before it starts the disk writes, so the two overlap.
void Replica::carry_out() {
  const Now now = core_.io.now();
  if (core_.effects.empty()) return core_.log.flush(now);
  raft::Effects effects = std::exchange(core_.effects, {});
  for (raft::Message& message : effects.messages) {
    if (auto* reply = std::get_if<raft::ReadIndexReply>(&message.body);
        reply && reply->granted && !core_.raft.is_witness())
      reply->log_time_ms = proposer_.log_time().reading_ms(now);
    core_.io.send(message.to_node, encode_frame(message));
  }
  for (raft::Write& write : effects.writes) {
    if (write.hard_state) term_write_ = {write.number, now.monotonic};
    core_.log.write(write.number, write.hard_state, write.entries);
  }
  core_.log.flush(now);
  for (const raft::ReadGrant& grant : effects.reads) {
    if (grant.granted) {
      grant_read(grant.number, grant.index, now);
    } else {
      reads_.refused(grant.number, now);
    }
  }
  snapshotter_.carry_out(effects);
  for (const raft::Note& note : effects.notes) {
    core_.io.log(note.warning ? world::LogLevel::warning : world::LogLevel::info, note.text);
  }
  if (!core_.effects.empty()) return;
  effects.clear();
  core_.effects = std::move(effects);  // the next turn reuses the capacity of its vectors
}

// Messages and disk writes leave only when the turn ends, and the leader is waiting for this
// follower's acknowledgement. Nobody is waiting for its state unless it has clients. So an idle
// follower puts off applying for the turn that writes and the turn that acknowledges.
bool Replica::defers_applying() {
  const bool leader_waits =
      !proposer_.leads() && (!core_.effects.writes.empty() || !core_.effects.messages.empty());
  const bool backlog = turns_deferred_ == 0 && !to_apply_.empty();
  const bool defers = leader_waits && idle() && !backlog && turns_deferred_ < 2;
  turns_deferred_ = defers ? turns_deferred_ + 1 : 0;
  return defers;
}

}  // namespace coterie::node
