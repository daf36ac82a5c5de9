// See replica.h. A replica's snapshots: its own, when compaction.h says so, and the leader's.
#include <algorithm>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/node/replica/replica.h"

namespace coterie::node {

namespace {
// After a snapshot could not be taken in the next is, so much later.
constexpr Duration receive_retry = seconds(1);
// A leader has four on their way, and sends again what is not answered for a while.
constexpr size_t chunks_held_max = 8;
}  // namespace

// Returns whether there is more to do at once.
bool Replica::compact(Now now) {
  // Before advance(): whoever watches the machine between turns sees each committed entry.
  if (const Index first = compaction_.first_needed(catch_up_); first > raft_.first_index())
    raft_.step(raft::Release{first}, now, effects_);
  const uint64_t applied_bytes = compaction_.advance(state_.applied());
  if (snapshots_.receiving()) snapshots_.expand();
  // The rest of a snapshot never comes to a leader, or to one that has got there by the log.
  if (snapshots_.receiving())
    snapshots_.abandon_up_to(raft_.role() == raft::Role::leader ? Index(UINT64_MAX)
                                                                : state_.applied());
  if (reencryption_ &&
      reencryption_->step(state_.applied(), raft_.hard_state().damaged, now.monotonic)) {
    session_.keep_alive(now.monotonic);
  }
  snapshot_if_due(now);
  snapshot_step_at_ = Instant::never();
  if (!snapshots_.making()) return false;
  const size_t step_bytes =
      std::min(snapshot_pace_.step(applied_bytes, now.monotonic), options_.snapshot_step_bytes_max);
  if (step_bytes > 0 && !snapshots_.work(step_bytes)) return false;
  if (snapshot_pace_.next_step() <= now.monotonic) return true;
  snapshot_step_at_ = snapshot_pace_.next_step();
  return false;
}

void Replica::snapshot_if_due(Now now) {
  if (snapshots_.making() || snapshots_.receiving() || catch_up_.snapshot_is_needed()) return;
  // The size of the last one before compression, unless the data have shrunk since.
  const auto& last = snapshots_.newest();
  const uint64_t data_bytes = last ? std::min(last->plain_bytes, state_.memory_bytes()) : 0;
  const bool asked = saves_.wanted() || (reencryption_ && reencryption_->wants_snapshot());
  disk_budget_.observe(log_.space(), state_.memory_bytes(), now.monotonic);
  const bool makes_room =
      disk_budget_.wants_snapshot() && state_.applied() > raft_.snapshot().index;
  if (!makes_room && !compaction_.due(data_bytes, asked, now.monotonic)) return;
  compaction_.begun();
  disk_budget_.begun();
  snapshot_pace_ = {};
  saves_.begun(state_.revision(), now);
  snapshots_.make(
      state_,
      COTERIE_MUTANT("snapshot-with-newest-members") ? raft_.membership() : applied_membership_,
      compresses_snapshots_);
}

void Replica::on_snapshot_made(const raft::SnapshotPoint& point, const Result<void>& written) {
  saves_.ended(written, world_.now());
  if (!written && !COTERIE_MUTANT("snapshot-not-written-counts")) {
    COTERIE_COVERAGE_MARK("replica: a snapshot could not be made");
    disk_budget_.failed(written.error().fault == Fault::no_space, world_.now().monotonic);
    return compaction_.failed(world_.now().monotonic);
  }
  compaction_.made();
  const bool is_tight = disk_budget_.is_tight();
  disk_budget_.made(sizes_of_snapshot().snapshot_bytes, old_files_gone_at());
  const Index keep_from = compaction_.first_kept_behind(point.index);
  callbacks_.note(world::LogLevel::info,
                  "snapshot at " + std::to_string(point.index.value) + " made");
  // Followers are fed from memory, so the disk need not keep what they lack.
  step(raft::Compact{point, std::min(keep_from, catch_up_.first_needed())});
  log_.compact(backup_readers_.first_kept(is_tight ? point.index : keep_from));
}

void Replica::on_chunk(raft::Message&& message) {
  if (chunks_.size() >= chunks_held_max || world_.now().monotonic < chunks_from_) {
    COTERIE_COVERAGE_MARK("replica: a snapshot's chunk dropped");
    return;
  }
  chunks_.push_back(std::move(message));
}

void Replica::on_snapshot_received(const raft::SnapshotPoint& point,
                                   std::optional<state::State> state) {
  if (retired_) return;  // the next start finds it, and goes on from it
  if (!state) {
    chunks_from_ = world_.now().monotonic + receive_retry;
    return step(raft::SnapshotInstalled{point, false});
  }
  if (!COTERIE_MUTANT("deferred-entries-outlive-snapshot")) to_apply_.clear();
  std::erase_if(effects_.committed, [&](const Entry& entry) { return entry.index <= point.index; });
  state->observe_by(state_.observer());
  state->keep_view_copies_of(state_);
  saves_.installed(state->revision(), world_.now());
  state_ = *std::move(state);
  key_reports_.follow(state_);
  applied_membership_ = point.membership;
  compaction_.installed(point.index);
  disk_budget_.installed(sizes_of_snapshot(), old_files_gone_at());
  log_.reset(point.index.next());
  backup_readers_.log_was_replaced();
  refuse_skipped_reads();
  session_.reconcile(state_, world_.now());
  callbacks_.note(world::LogLevel::info,
                  "snapshot at " + std::to_string(point.index.value) + " installed");
  step(raft::SnapshotInstalled{point, true});
  world_.want_turn();
}

}  // namespace coterie::node
