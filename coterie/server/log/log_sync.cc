// See log_impl.h. Syncs what was written without a sync, and closes the log.
#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/log/log_impl.h"

namespace coterie::store {

// Syncs all segments with writes that are not, then calls `done`.
void Log::Impl::sync_segments(std::function<void()> done) {
  syncing = true;
  struct Outstanding {
    size_t count = 1;
    LogEnd end;
    uint64_t number = 0;
    std::map<uint32_t, Index> lows;
    uint64_t resets = 0;
    std::function<void()> done;
  };
  auto outstanding = std::make_shared<Outstanding>();
  outstanding->end = segments.end();
  outstanding->number = durable_number;
  outstanding->lows = std::exchange(unsynced, {});
  outstanding->resets = resets.written;
  outstanding->done = std::move(done);
  const auto completed = [outstanding](Impl& log, const Result<void>& result) {
    if (!result) return log.fail_with(result.error());
    if (--outstanding->count > 0) return;
    log.syncing = false;
    log.synced_number = outstanding->number;
    log.synced_end = outstanding->end;
    for (const auto& [sequence, low] : outstanding->lows) log.segments.lower(sequence, low);
    log.resets.durable = outstanding->resets;
    log.compact_now();
    outstanding->done();
    log.try_close();
  };
  for (const auto& [sequence, low] : outstanding->lows) {
    ++outstanding->count;
    disk.sync(segment_name(sequence), guarded(completed));
  }
  completed(*this, {});
}

// What every state says besides: up to where the log is durable.
void Log::Impl::refresh(StateRecord& record) {
  // A write that waited behind the mark of a clean end must name the same end: a start cuts the log
  // there.
  if (phase == Phase::ended) return;
  const bool all_synced = options.fsync == FsyncMode::always && phase == Phase::ready;
  record.end = all_synced ? segments.end() : synced_end;
  record.open_segment = segments.is_open() ? segments.sequence() : 0;
}

void Log::Impl::compact(Index keep_from) {
  compact_to = std::max(compact_to, keep_from);
  if (phase != Phase::ready) return;
  compact_now();
  // Under the weaker modes a segment can only take the place of earlier ones when it is synced.
  if (options.fsync != FsyncMode::always && !unsynced.empty() && !syncing) sync_segments([] {});
}

// Not before a reset is durable: until then the log is still the one from before the snapshot, and
// must be long enough to show that it does not go on from it.
void Log::Impl::compact_now() {
  if (phase != Phase::ready || resets.durable < resets.submitted) return;
  segments.compact(compact_to);
  const std::vector<LiveSegment>& live = segments.live();
  if (live.empty()) return;
  places.drop_segments_before(live.front().sequence);
  unsynced.erase(unsynced.begin(), unsynced.lower_bound(live.front().sequence));
}

// ReplicaIdentity that have not been begun are not written any more.
void Log::Impl::close(std::function<void()> done) {
  closing = true;
  close_done = std::move(done);
  when_idle = nullptr;
  try_close();
}

// Called whenever something has come to its end that an end of the log may wait for.
void Log::Impl::try_close() {
  if (!closing) return;
  switch (phase) {
    case Phase::unopened:
    case Phase::unowned:
      return end();
    case Phase::making_durable:
      // For want of room that may take for ever. What was accepted meanwhile was never reported:
      // the next start finds what this one did.
      if (full()) end();
      return;
    case Phase::writing_identity:
    case Phase::ended:
      return;
    case Phase::ready:
      return mark_end();
  }
}

// All that was accepted is written, all that was written synced, and the state says so.
void Log::Impl::mark_end() {
  // It cannot be said: the next start finds an unclean stop.
  if (state.no_space()) return end();
  if (log_no_space || (waits_for_segment && segments.no_space())) give_up_writes();
  if (ending || in_cycle || syncing || segments.preparing()) return;
  if (accepted && (!gathered.empty() || gathered_number != durable_number)) return begin_cycle();
  if (!unsynced.empty()) return sync_segments([] {});
  ending = true;
  state.wanted().stopped = true;
  state.wanted().unsynced = found.state.unsynced && !accepted;
  state.put(guarded([](Impl& log) { log.end(); }));
}

// They wait for room on a full disk, and were never reported as durable.
void Log::Impl::give_up_writes() {
  COTERIE_COVERAGE_MARK("writes given up at the end of a log on a full disk");
  cycle.clear();
  gathered.clear();
  gathered_hard_state.reset();
  cycle_number = gathered_number = durable_number;
  in_cycle = log_no_space = waits_for_segment = false;
}

void Log::Impl::end() {
  phase = Phase::ended;
  std::exchange(close_done, nullptr)();
}

}  // namespace coterie::store
