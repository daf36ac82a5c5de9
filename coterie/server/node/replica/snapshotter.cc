// See snapshotter.h.
#include "coterie/server/node/replica/snapshotter.h"

#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/node/replica/witness.h"
#include "coterie/server/node/tiering/tiering.h"
#include "coterie/server/state/data/memory_limits.h"

namespace coterie::node {

namespace {
// After a snapshot could not be taken in the next is, so much later.
constexpr Duration receive_retry = seconds(1);
constexpr Duration damaged_snapshot_retry = seconds(2);
// A leader nearby has four on their way, and sends again what is not answered for a while.
constexpr size_t chunks_held_max = 8;
// A large file is freed in slices, so that syncs need not wait for it.
constexpr uint64_t freed_bytes_a_second = 256u << 20;
// Keys of this size may stay while a snapshot arrives, which saves reading its file.
constexpr uint64_t negligible_data_bytes = 4u << 20;
// Under critical pressure, a snapshot that its disk has held up for so long is given up.
constexpr Duration stalled_snapshot_patience = seconds(10);
constexpr Duration failed_rewrite_pause = seconds(10);
// A stop does not wait longer for its files to be read, well within what service managers allow.
constexpr Duration last_check_patience = seconds(5);
// With their padding, small batches may take so many times the room that the limits give to entries.
constexpr uint64_t padding_factor_max = 3;
constexpr uint64_t working_bytes_a_snapshot = 2u << 20;
constexpr Duration seat_retry = milliseconds(10);

std::string base_in_words(const std::optional<store::SnapshotFile>& file) {
  if (!file || file->base == nullptr) return {};
  return ", as an increment on that at " + std::to_string(file->base->index.value);
}
}  // namespace

Snapshotter::Snapshotter(ReplicaCore& core, std::optional<store::SnapshotFile> newest,
                         CatchUp& catch_up, BackupLog& backup_log, Callbacks callbacks)
    : core_(core),
      catch_up_(catch_up),
      backup_log_(backup_log),
      callbacks_(std::move(callbacks)),
      snapshots_(
          core.io.disk(), std::move(newest), core.options.snapshot_bytes_max,
          {.made = [this](const raft::SnapshotPoint& point,
                          const Result<void>& written) { on_snapshot_made(point, written); },
           .received =
               [this](const raft::SnapshotPoint& point, std::optional<state::State> received) {
                 on_snapshot_received(point, std::move(received));
               },
           .data = [this](raft::SnapshotData data) { core_.step(std::move(data)); },
           .note = [this](world::LogLevel level,
                          const std::string& text) { core_.io.log(level, text); },
           .keys = [this] { return core_.log.keys(); }},
          core.options.codec, &core.tiering->store(), core.options.increments) {
  note_loaded();
  if (level_has(core_.options.founding_level, Feature::baseline) ||
      core_.state.has(Feature::baseline))
    core_.log.widen_batches();
  scrubber_.also_check([this](store::FileChecks& checks) {
    list_header_checks(core_.tiering->store(), checks);
    snapshots_.list_checks(checks);
  });
  renewal_.also_wait_for([this] { return core_.tiering->master_keys(); });
}

// Values that did not fit into memory were stored on the way, as every start would store them again.
void Snapshotter::note_loaded() {
  take_changes();
  const auto& newest = snapshots_.newest();
  if (newest) saved_level_ = core_.state.feature_level();
  holds_values_twice_ = newest && newest->current_bytes == 0 &&
                        newest->plain_bytes > negligible_data_bytes &&
                        !core_.tiering->store().values()->empty();
  if (holds_values_twice_) rewrite_at_ = core_.io.now().monotonic + seconds(1);
}

// REQUIRES: the state is that of the newest snapshot, or of one that begins now
state::ChangedKeys Snapshotter::take_changes() {
  return core_.state.take_changes(core_.state.memory_bytes() >=
                                  core_.options.increments.data_bytes_least);
}

bool Snapshotter::may_keep_old_files() const {
  if (snapshots_.newest() && renewal_.is_outdated(*snapshots_.newest())) return false;
  return !disk_budget_.is_tight() && !snapshots_.is_newest_damaged() &&
         !core_.raft.hard_state().damaged && core_.tiering->store().damaged().empty();
}

void Snapshotter::load_received() {
  if (!snapshots_.can_load()) return;
  if (!core_.state.keys_dropped()) {
    COTERIE_COVERAGE_MARK("replica: the keys are dropped for a snapshot");
    core_.io.log(world::LogLevel::info, "drops its keys to load the snapshot that it has received");
    core_.state.drop_keys();
  }
  if (const Result<void> loaded = snapshots_.load(); !loaded) {
    core_.io.stop("the snapshot that was just received cannot be loaded: " +
                  loaded.error().message + ". Check the disk, and start the node again");
  }
}

void Snapshotter::give_chunk_to_raft() {
  if (!chunk_waits()) return;
  if (const auto enough = snapshots_.suffices(); enough && may_keep_old_files())
    core_.step(*enough);
  raft::Message& message = chunks_.front();
  if (auto part = snapshots_.cut_part(std::get<raft::SnapshotChunk>(message.body))) {
    raft::Message first = message;
    first.body = *std::move(part);
    core_.step(raft::ReceivedMessage{std::move(first)});
  } else {
    core_.step(raft::ReceivedMessage{std::move(message)});
    chunks_.pop_front();
  }
}

void Snapshotter::carry_out(raft::Effects& effects) {
  if (distrusted_) effects.snapshot_reads.clear();
  for (const raft::SnapshotRead& wanted : effects.snapshot_reads) {
    if (core_.raft.membership().witness() == wanted.to) {
      core_.step(snapshot_for_witness(wanted));
    } else {
      snapshots_.read(wanted);
    }
  }
  for (raft::SnapshotWrite& chunk : effects.snapshot_writes) {
    using enum Snapshots::Loading;
    if (core_.raft.is_witness()) fill_in_snapshot(core_.state, chunk);
    const uint64_t spare_bytes =
        core_.pressure == MemoryPressure::none
            ? std::min(negligible_data_bytes, core_.options.increments.data_bytes_least)
            : 0;
    snapshots_.write(std::move(chunk),
                     core_.state.memory_bytes() > spare_bytes ? from_file : on_the_way);
  }
}

Instant Snapshotter::next_deadline() const {
  return std::min({snapshot_step_at_, scrubber_.next_deadline(), renewal_.next_deadline()});
}

bool Snapshotter::is_ready_to_stop(Instant now) {
  if (!last_check_) {
    last_check_ = scrubber_.demand();
    last_check_until_ = now + last_check_patience;
  }
  return scrubber_.check_result(*last_check_) ||
         (now >= last_check_until_ && !(scrubber_.has_damage() && snapshots_.making()));
}

bool Snapshotter::compact(Now now) {
  // Until then the directory may go back to the version that wrote it.
  if (core_.state.has(Feature::baseline)) {
    core_.log.reuse_segments();
    core_.log.widen_batches();
  }
  scrubber_.turn(snapshots_.making() && !has_failed_, now.monotonic);
  log_is_damaged_ = core_.log.drop_damaged_segments(core_.raft.snapshot().index);
  if (log_needed_from_ && log_needed_from_ <= catch_up_.first_needed())
    core_.log.compact(std::exchange(log_needed_from_, {}));
  const uint64_t applied_bytes =
      compaction_.advance(core_.state.applied(), core_.applied_bytes,
                          std::exchange(core_.apply_time, {}), now.monotonic);
  if (snapshots_.receiving()) snapshots_.expand();
  // The rest of a snapshot never comes to a leader, or to one that has got there by the log.
  if (snapshots_.receiving())
    snapshots_.abandon_up_to(core_.raft.role() == raft::Role::leader ? Index(UINT64_MAX)
                                                                     : core_.state.applied());
  if (!renewal_.is_done() &&
      renewal_.step(core_.state.applied(),
                    std::min(catch_up_.first_needed(), backup_log_.first_unread()),
                    core_.raft.hard_state().damaged, now.monotonic)) {
    callbacks_.wants_entry(now.monotonic);
  }
  snapshot_step_at_ = Instant::never();
  snapshot_if_due(now);
  if (!snapshots_.making()) return false;
  if (core_.entries_wait) snapshot_pace_.hurry();
  const size_t step_bytes = std::min(snapshot_pace_.step(applied_bytes, now.monotonic),
                                     core_.options.snapshot_step_bytes_max);
  if (step_bytes > 0 && !make_step(step_bytes, now.monotonic)) return false;
  if (snapshot_pace_.next_step() <= now.monotonic) return true;
  snapshot_step_at_ = snapshot_pace_.next_step();
  return false;
}

// Returns whether there is more to do at once.
bool Snapshotter::make_step(size_t bytes, Instant now) {
  const uint64_t before = snapshots_.made_bytes();
  const Instant began = core_.io.now().monotonic;
  const bool goes_on = snapshots_.work(bytes);
  // A waiting follower and short memory matter more than latency.
  if (!core_.raft.wants_snapshot() && core_.pressure == MemoryPressure::none)
    snapshot_pace_.stepped(snapshots_.made_bytes() - before, began, core_.io.now().monotonic);
  if (snapshots_.made_bytes() > before) {
    frozen_->pace->advance(snapshots_.made_bytes() - before);
    advanced_at_ = now;
  } else if (core_.pressure == MemoryPressure::critical && snapshots_.holds_frozen_state() &&
             now - advanced_at_ >= stalled_snapshot_patience) {
    snapshots_.give_up_making({Fault::timed_out, "memory is short, and the disk does not take it"});
  }
  if (!snapshots_.holds_frozen_state()) frozen_.reset();
  return goes_on;
}

// None of these waits for a further entry, which needs a majority.
bool Snapshotter::wants_rewrite(Instant now) const {
  if (now < rewrite_at_) return false;
  const bool has_news = core_.state.applied() > core_.raft.snapshot().index;
  if (log_is_damaged_ && has_news) return true;
  if (!holds_values_twice_ && !(scrubber_.has_damage() && snapshots_.is_newest_damaged()))
    return false;
  // A follower that has a part of the old file would ask for the rest under the same index.
  return std::ranges::none_of(core_.raft.progress(), [&](const auto& one) {
    const raft::Progress& peer = one.second;
    return peer.snapshotting && peer.snapshot.point.index && (peer.recently_active || !has_news);
  });
}

// The log before this entry takes too much of the disk for a limit of `entry_bytes`. 0: none does.
Index Snapshotter::first_within_room(uint64_t entry_bytes) const {
  if (!core_.log.has_wide_batches()) return {};
  return core_.log.places().first_within(entry_bytes * padding_factor_max);
}

void Snapshotter::give_up_copy() {
  if (!snapshots_.holds_frozen_state()) return;
  snapshots_.give_up_making({Fault::timed_out, "memory is short, and a request needs it"});
  frozen_.reset();
}

// The data groups of a small node take turns. Nothing tells one when another frees a seat.
bool Snapshotter::take_seat(Instant now) {
  if (core_.options.reply_pace == nullptr || core_.options.remote_sessions == nullptr) return true;
  const uint64_t seats = state::working_bytes(core_.state.data()) / working_bytes_a_snapshot;
  seat_ = core_.options.reply_pace->snapshot_seats.take(std::max(static_cast<long>(seats), 2L));
  if (seat_ == nullptr) snapshot_step_at_ = now + seat_retry;
  return seat_ != nullptr;
}

// A snapshot then spares later versions the replay of the older entries. A witness executes none.
bool Snapshotter::has_level_risen() const {
  return core_.state.has(Feature::baseline) && core_.state.feature_level() > saved_level_ &&
         !core_.raft.is_witness();
}

void Snapshotter::snapshot_if_due(Now now) {
  if (snapshots_.making() || snapshots_.receiving() || catch_up_.snapshot_is_needed()) return;
  Tiering& tiering = *core_.tiering;
  // The size of the last one before compression, unless the data have shrunk since.
  const auto& last = snapshots_.newest();
  const uint64_t data_bytes = last
                                  ? std::min(last->plain_bytes + tiering.changed_bytes(core_.state),
                                             core_.state.nominal_bytes())
                                  : 0;
  const Index within_room = first_within_room(std::max(
      core_.options.snapshot_log_bytes, data_bytes * core_.options.snapshot_log_percent / 100));
  const bool is_padded = within_room > core_.raft.snapshot().index.next() &&
                         core_.state.applied() >= first_within_room(core_.options.keep_log_bytes);
  const bool asked = saves_.wanted() || is_padded || renewal_.wants_snapshot() || has_level_risen();
  disk_budget_.observe(core_.log.space(), tiering.checkpoint_bytes(core_.state), now.monotonic);
  const bool has_news = core_.state.applied() > core_.raft.snapshot().index;
  const bool replaces_files =
      tiering.wants_checkpoint() ||
      (snapshots_.is_newest_damaged() && now.monotonic >= advanced_at_ + damaged_snapshot_retry);
  if (replaces_files && !has_news && now.monotonic >= entry_wanted_at_) {
    entry_wanted_at_ = now.monotonic + seconds(1);
    callbacks_.wants_entry(now.monotonic);
  }
  const bool makes_room = (disk_budget_.wants_snapshot() || replaces_files) && has_news;
  if (!makes_room && !wants_rewrite(now.monotonic) &&
      !compaction_.due(data_bytes, asked, now.monotonic))
    return;
  if (!take_seat(now.monotonic)) return;
  if (!tiering.is_ready_for_checkpoint(core_.state)) return seat_.reset();
  compaction_.begun();
  begun_level_ = core_.state.feature_level();
  disk_budget_.begun();
  snapshot_pace_ = {};
  frozen_ = core_.frozen.add(FrozenCopies::Use::snapshot, [this] { give_up_copy(); });
  advanced_at_ = now.monotonic;
  saves_.begun(core_.state.revision(), now);
  state::ChangedKeys changes = take_changes();
  if (!may_keep_old_files()) changes = {};
  snapshots_.make(core_.state,
                  COTERIE_MUTANT("snapshot-with-newest-members") ? core_.raft.membership()
                                                                 : core_.applied_membership,
                  compresses_snapshots_, std::move(changes));
}

void Snapshotter::on_snapshot_made(const raft::SnapshotPoint& point, const Result<void>& written) {
  seat_.reset();
  saves_.ended(written, core_.io.now());
  has_failed_ = !written;
  if (has_failed_) rewrite_at_ = core_.io.now().monotonic + failed_rewrite_pause;
  if (!written && !COTERIE_MUTANT("snapshot-not-written-counts")) {
    COTERIE_COVERAGE_MARK("replica: a snapshot could not be made");
    disk_budget_.failed(written.error().fault == Fault::no_space, core_.io.now().monotonic);
    return compaction_.failed(core_.io.now().monotonic);
  }
  compaction_.made();
  saved_level_ = begun_level_;
  holds_values_twice_ = false;
  const bool is_tight = disk_budget_.is_tight();
  disk_budget_.made(sizes_of_snapshot().snapshot_bytes, old_files_gone_at());
  const Index keep_from = std::clamp(
      first_within_room(core_.options.keep_log_bytes),
      core_.log.places().reach_back(point.index, core_.options.keep_log_bytes), point.index);
  core_.io.log(world::LogLevel::info, "snapshot at " + std::to_string(point.index.value) + " made" +
                                          base_in_words(snapshots_.newest()));
  core_.step(raft::Compact{point, std::min(keep_from, catch_up_.first_needed())});
  const Index needed = backup_log_.first_kept(is_tight ? point.index : keep_from);
  log_needed_from_ = needed > catch_up_.first_needed() ? needed : Index();
  core_.log.compact(std::min(needed, catch_up_.first_needed()));
}

void Snapshotter::on_chunk(raft::Message&& message) {
  const bool has_wide_window =
      core_.io.latency(message.from_node).is_distant && core_.pressure != MemoryPressure::critical;
  const size_t held_max = has_wide_window ? raft::distant_snapshot_chunks_max : chunks_held_max;
  if (chunks_.size() >= held_max || core_.io.now().monotonic < chunks_from_) {
    COTERIE_COVERAGE_MARK("replica: a snapshot's chunk dropped");
    return;
  }
  chunks_.push_back(std::move(message));
}

void Snapshotter::on_snapshot_received(const raft::SnapshotPoint& point,
                                       std::optional<state::State> state) {
  if (retired_) return;  // the next start finds it, and goes on from it
  if (!state) {
    chunks_from_ = core_.io.now().monotonic + receive_retry;
    return core_.step(raft::SnapshotInstalled{point, false});
  }
  state->observe_by(core_.state.observer());
  state->keep_view_copies_of(core_.state);
  saves_.installed(state->revision(), core_.io.now());
  core_.state = *std::move(state);
  note_loaded();
  core_.applied_membership = point.membership;
  compaction_.installed(point.index);
  disk_budget_.installed(sizes_of_snapshot(), old_files_gone_at());
  core_.log.reset(point.index.next());
  callbacks_.installed();
  core_.io.log(world::LogLevel::info, "snapshot at " + std::to_string(point.index.value) +
                                          " installed" + base_in_words(snapshots_.newest()));
  core_.step(raft::SnapshotInstalled{point, true});
  core_.io.want_turn();
}

FreeSpace Snapshotter::measure_space() {
  const store::LogSpace space = core_.log.space();
  disk_budget_.observe_values(core_.tiering->disk_bytes_of_node(),
                              core_.tiering->disk_bytes_to_spare());
  disk_budget_.observe(space, core_.tiering->checkpoint_bytes(core_.state),
                       core_.io.now().monotonic);
  core_.log.keep_free(disk_budget_.bytes_to_keep_free(snapshots_.written_bytes()),
                      disk_budget_.log_bytes_max());
  const uint64_t room_bytes = space.room_bytes.value_or(FreeSpace::plenty);
  const bool full = room_bytes < space.segment_bytes / 2 || disk_budget_.is_outgrown();
  return FreeSpace::of(full, room_bytes, space.segment_bytes);
}

// REQUIRES for the size of the data: the state is that of the newest snapshot.
DiskBudget::Sizes Snapshotter::sizes_of_snapshot() const {
  const auto& newest = snapshots_.newest();
  return {newest ? newest->total_bytes() : 0, core_.tiering->checkpoint_bytes(core_.state)};
}

// Those that a new snapshot has just replaced.
Instant Snapshotter::old_files_gone_at() const {
  const uint64_t bytes = disk_budget_.newest_snapshot_bytes() + core_.log.bytes_on_disk();
  return core_.io.now().monotonic + core_.log.recent_sync() * 8 +
         seconds(1 + static_cast<int64_t>(bytes / freed_bytes_a_second));
}

}  // namespace coterie::node
