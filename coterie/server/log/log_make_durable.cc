// See log_impl.h. Makes durable what open() has read: until then no message may leave that depends
// on it.
//
// A process that was killed leaves to the next one what the kernel has not written yet. One that a
// failed sync has ended leaves what the kernel will never write: it takes those pages for clean, a
// later sync of them succeeds and does nothing, and they are read back until the power goes
// (Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020). The next process
// cannot tell the two from each other, so after an unclean stop it relies on no sync of what it has
// read: what may not be on the disk is written again, to a new file that takes the old one's place
// (docs/decisions/0011-unclean-stop.md).
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/log/disk_steps.h"
#include "coterie/server/log/file_rewrite.h"
#include "coterie/server/log/log_impl.h"
#include "coterie/server/log/snapshot_format.h"

namespace coterie::store {

// Writes are one after the other, each synced before the next: all but the last one are on the
// disk, and the last one, in the last segment, is when the state says that the log was durable up
// to its end. A damaged log ends before something that was durable, so its end is durable, too;
// and under the weaker modes the replica says that it may have lost entries.
bool Log::Impl::end_may_be_lost() const {
  if (COTERIE_MUTANT("unclean-end-trusted")) return false;
  if (found.state.stopped || found.state.unsynced || found.log.damaged) return false;
  if (found.log.end <= found.state.end || !found.log.prefix_crc) return false;
  return found.log.end.offset <= segments.live().back().size_bytes;
}

void Log::Impl::make_recovered_durable() {
  phase = Phase::making_durable;
  recovery_unsynced = true;
  rewrite_no_space = false;
  std::vector<Step> steps;
  const std::optional<LiveSegment>& spare = found.log.spare;
  if (spare && spare->sequence != found.state.newest_segment) {
    // Its header was being written. There is nothing else in it, so it is written where it is.
    COTERIE_COVERAGE_MARK("header of a prepared segment written again");
    const SegmentHeader header{spare->sequence,   identity->cluster,  identity->replica,
                               spare->size_bytes, spare->key.wrapped, spare->secret};
    steps.push_back([this, header](world::Disk::Done done) {
      disk.write(segment_name(header.sequence), 0, {encode_segment_header(header)},
                 world::Sync::yes, std::move(done));
    });
  }
  if (end_may_be_lost()) {
    COTERIE_COVERAGE_MARK("last segment made anew");
    const LiveSegment& last = segments.live().back();
    const std::string copy = unfinished_segment_name(last.sequence);
    if (rewrite_has_waited && !found.older_snapshots.empty() &&
        !COTERIE_MUTANT("disk-older-snapshot-holds-the-room")) {
      // An older snapshot may go only once the newer one's name is durable. Creating a file syncs the
      // directory.
      steps.push_back(removal(disk, copy));
      steps.push_back(
          [this, copy](world::Disk::Done done) { disk.create(copy, 0, std::move(done)); });
      for (const std::string& name : found.older_snapshots) steps.push_back(removal(disk, name));
    }
    add_file_rewrite(disk, weak_from_this(), steps,
                     {segment_name(last.sequence), copy, last.size_bytes, found.log.end.offset,
                      *found.log.prefix_crc});
  }
  if (steps.empty()) return write_state_anew();
  run_steps(weak_from_this(), std::move(steps), [this](Result<void> result) {
    if (phase == Phase::ended) return;
    if (result) return write_state_anew();
    if (result.error().fault != Fault::no_space) return fail_with(std::move(result).error());
    wait_for_room();
  });
}

void Log::Impl::wait_for_room() {
  COTERIE_COVERAGE_MARK("no space to make the last segment anew");
  rewrite_no_space = true;
  if (!std::exchange(rewrite_has_waited, true)) {
    // A snapshot that the crash has cut short may hold the room.
    for (const std::string& name : found.useless) {
      if (is_unfinished_snapshot(name)) disk.remove(name, [](Result<void>) {});
    }
  }
  if (!segments.live().empty()) {
    disk.remove(unfinished_segment_name(segments.live().back().sequence), [](Result<void>) {});
  }
  try_close();
}

// Nothing is written over before the state says what was found.
void Log::Impl::write_state_anew() {
  for (const LiveSegment& segment : segments.live()) {
    // Under the weaker modes any of them may hold what was never synced.
    const bool last = segment.sequence == segments.live().back().sequence;
    if (last || found.state.unsynced) unsynced.emplace(segment.sequence, segment.low);
  }
  sync_segments([this] {
    StateRecord& wanted = state.wanted();
    wanted.stopped = wanted.stopped && COTERIE_MUTANT("clean-end-mark-stays");
    if (!found.log.continue_in_place) {
      wanted.cut = found.log.end;
      wanted.cut_segment = found.log.cut_segment;
    }
    state.put_anew(state_file_new, guarded([](Impl& log) { log.recovered_is_durable(); }));
  });
}

void Log::Impl::recovered_is_durable() {
  phase = Phase::ready;
  recovery_unsynced = false;
  if (when_idle) return became_idle();
  if (closing) return try_close();
  for (const std::string& name : found.useless) disk.remove(name, [](Result<void>) {});
  segments.start();
  compact_now();
}

// ReplicaIdentity that came while files were being made.
void Log::Impl::became_idle() {
  if (when_idle && phase == Phase::ready && !segments.preparing()) {
    std::exchange(when_idle, nullptr)();
  }
}

}  // namespace coterie::store
