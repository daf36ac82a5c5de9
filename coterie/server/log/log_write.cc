// See log_impl.h. Writes a cycle, from what was gathered to on_durable().
#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/log/log_impl.h"

namespace coterie::store {

namespace {

constexpr Duration retry_interval = milliseconds(200);
// So much room is kept for what a full disk must not stop: the entries of leaders and members.
constexpr uint64_t reserve_bytes_max = 1u << 20;

}  // namespace

uint64_t Log::Impl::Operation::body_bytes() const {
  return reset_next ? reset_body_bytes : entry.bytes.size();
}

Log::Impl::Impl(world::Disk& disk_arg, const LogOptions& options_arg)
    : disk(disk_arg),
      options(options_arg),
      state(
          disk_arg, options_arg.wide_sectors, [this](StateRecord& record) { refresh(record); },
          [this](Error error) { fail_with(std::move(error)); }),
      segments(
          disk_arg, state, options_arg,
          [this] {
            if (std::exchange(waits_for_segment, false)) continue_cycle();
            became_idle();
            try_close();
          },
          [this](Error error) { fail_with(std::move(error)); }) {
  segments.set_keys(options.keys.get());
  segments.keep_free(options.reserve_bytes);
}

void Log::Impl::fail_with(Error error) {
  if (phase == Phase::ended) return;
  COTERIE_COVERAGE_MARK("the log's disk failed");
  phase = Phase::ended;
  on_failure(std::move(error));
}

bool Log::Impl::full() const {
  if (phase == Phase::making_durable) return rewrite_no_space || state.no_space();
  if (phase != Phase::ready) return false;
  if (log_no_space || state.no_space() || (waits_for_segment && segments.no_space())) return true;
  const uint64_t reserve = std::min(reserve_bytes_max, segments.segment_bytes() / 4);
  return segments.no_space() && segments.room() < reserve;
}

LogSpace Log::Impl::space() const {
  LogSpace space = segments.space();
  if (phase != Phase::ready) space.room_bytes.reset();
  const bool recovery_waits = phase == Phase::making_durable && rewrite_has_waited;
  if (recovery_waits || log_no_space || state.no_space() ||
      (waits_for_segment && segments.no_space()))
    space.room_bytes = 0;
  return space;
}

void Log::Impl::flush(Now now) {
  if (phase == Phase::ended) return;
  if (closing) return try_close();
  gauge.observe(now.monotonic);
  if (phase == Phase::making_durable || phase == Phase::ready)
    segments.watch_free_space(now.monotonic);
  if (phase == Phase::making_durable) try_again(now.monotonic);
  if (phase == Phase::ready) submit(now.monotonic);
  gauge.begin(now.monotonic);
}

void Log::Impl::submit(Instant now) {
  segments.renew_spare();
  segments.tend_reusable(now, blocked());
  became_idle();
  try_again(now);
  if (!in_cycle) begin_cycle();
  const bool due = options.fsync == FsyncMode::interval && now - synced_at >= options.sync_interval;
  if ((due || sync_wanted_number > synced_number) && !unsynced.empty() && !syncing) {
    synced_at = now;
    gauge.submitted();
    sync_segments([this] { gauge.completed(); });
  }
}

// What found the disk full is asked again, now and then.
void Log::Impl::try_again(Instant now) {
  if (!blocked()) {
    if (std::exchange(was_blocked, false)) COTERIE_COVERAGE_MARK("full disk healed");
    return;
  }
  if (!std::exchange(was_blocked, true)) {
    COTERIE_COVERAGE_MARK("disk full");
    retry_at = now + retry_interval;
    return;
  }
  if (now < retry_at) return;
  retry_at = now + retry_interval;
  if (waits_for_segment && wide_batches && segments.no_space()) {
    waits_for_segment = false;  // it may have waited only because of avoids_segment()
    continue_cycle();
  }
  state.retry();
  segments.retry();
  if (rewrite_no_space) make_recovered_durable();
  if (std::exchange(log_no_space, false)) write_chunk();
}

void Log::Impl::begin_cycle() {
  // A replica that does not go on from what was found leaves it as it is.
  if (!accepted) return;
  if (gathered.empty() && !gathered_hard_state && gathered_number == cycle_number) return;
  in_cycle = true;
  COTERIE_ASSERT(cycle.empty());
  cycle.swap(gathered);
  cycle_number = gathered_number;
  if (gathered_hard_state) state.wanted().hard_state = *std::exchange(gathered_hard_state, {});
  state.wanted().unsynced = options.fsync != FsyncMode::always;
  const StateRecord& durable = state.durable();
  if (state.wanted().hard_state != durable.hard_state ||
      state.wanted().unsynced != durable.unsynced) {
    state.put(guarded([](Impl& log) { log.continue_cycle(); }));
  } else if (cycle.empty()) {
    // There is nothing to write; the number is reported from a completion, as always.
    disk.sync(state_file, guarded([](Impl& log, const Result<void>& result) {
                if (!result) return log.fail_with(result.error());
                log.continue_cycle();
              }));
  } else {
    continue_cycle();
  }
}

void Log::Impl::continue_cycle() {
  if (cycle.empty()) return end_cycle();
  if (!make_room(cycle.front())) {
    waits_for_segment = true;
    return;
  }
  write_chunk();
}

// It is damaged, or a wide batch would begin within a sector, behind a narrow or an unfinished one. On a
// full disk it is used all the same, or nothing could be deleted.
bool Log::Impl::avoids_segment() const {
  const bool shares_sector = wide_batches && world::rest_of_sector(segments.offset()) != 0 &&
                             !COTERIE_MUTANT("disk-wide-batch-follows-narrow");
  return (shares_sector && !segments.no_space()) ||
         (segments.sequence() == damaged_segment && segments.spare());
}

// Sees to it that the segment in use has room for one more record.
bool Log::Impl::make_room(const Operation& first) {
  if (segments.is_open() && !segments.outdated() && !avoids_segment()) {
    const bool encrypted{segments.key()};
    const uint64_t opening = segments.begun() ? 0 : opening_bytes(encrypted);
    if (batch_border(opening + record_bytes(first.body_bytes(), encrypted)) <= segments.room())
      return true;
  }
  if (!segments.open_next(first.body_bytes())) {
    COTERIE_COVERAGE_MARK("write waits for a segment");
    return false;
  }
  if (!closing) segments.prepare();
  return true;
}

// What the next batch takes if it is encrypted, so that its slab need not grow.
uint64_t Log::Impl::encrypted_cycle_bytes() const {
  if (!segments.key()) return 0;
  uint64_t bytes = segments.begun() ? 0 : opening_bytes(true);
  for (const Operation& operation : cycle) bytes += record_bytes(operation.body_bytes(), true);
  return std::min(bytes, segments.room());
}

// One write: as many records as the segment takes.
void Log::Impl::write_chunk() {
  BatchBuilder batch(segments.sequence(), identity->replica, segments.offset(), &segments.key(),
                     encrypted_cycle_bytes(), segments.live().back().secret, wide_batches);
  const uint64_t limit = segments.offset() + segments.room();
  if (!segments.begun()) batch.add(RecordKind::opening, encode_opening(segments.end()));
  Index low(UINT64_MAX);
  size_t count = 0;
  for (const Operation& operation : cycle) {
    if (batch.end_with(operation.body_bytes()) > limit) break;
    if (operation.reset_next) {
      batch.add(RecordKind::reset, encode_reset(operation.reset_next));
      low = std::min(low, operation.reset_next);
    } else {
      batch.add(RecordKind::entry, operation.entry.bytes);
      low = std::min(low, operation.entry.index);
    }
    ++count;
  }
  COTERIE_ASSERT(count > 0);
  const uint64_t end = batch.end();
  const world::Sync sync = options.fsync == FsyncMode::always ? world::Sync::yes : world::Sync::no;
  if (sync == world::Sync::yes) gauge.submitted();
  disk.write(segment_name(segments.sequence()), segments.offset(), batch.take(),
             COTERIE_MUTANT("fsync-skipped") ? world::Sync::no : sync,
             guarded([end, low, count](Impl& log, const Result<void>& result) {
               log.chunk_written(end, low, count, result);
             }));
}

void Log::Impl::chunk_written(uint64_t end, Index low, size_t count, Result<void> result) {
  if (options.fsync == FsyncMode::always) gauge.completed();
  if (!result && result.error().fault == Fault::no_space) {
    COTERIE_COVERAGE_MARK("no space for a write to the log");
    log_no_space = true;
    return;
  }
  if (!result) return fail_with(std::move(result).error());
  note_places(end, count);
  segments.advance(end);
  if (options.fsync == FsyncMode::always) {
    segments.lower(segments.sequence(), low);
  } else {
    const auto [place, added] = unsynced.emplace(segments.sequence(), low);
    place->second = std::min(place->second, low);
  }
  Index reset_next;
  for (size_t i = 0; i < count; ++i) {
    reset_next = std::max(reset_next, cycle.front().reset_next);
    if (cycle.front().reset_next) ++resets.written;
    cycle.pop_front();
  }
  if (options.fsync == FsyncMode::always) resets.durable = resets.written;
  // A durable reset says that nothing before it is needed.
  if (reset_next) compact(reset_next);
  continue_cycle();
}

// Of the first `count` records of the cycle, which are the batch at segments.offset().
void Log::Impl::note_places(uint64_t end, size_t count) {
  const bool encrypted{segments.key()};
  uint64_t offset = segments.offset() + (segments.begun() ? 0 : opening_bytes(encrypted));
  uint64_t resets_to_come = resets.submitted - resets.written;
  for (size_t i = 0; i < count; ++i) {
    const uint64_t bytes = cycle[i].body_bytes();
    const uint64_t behind = i + 1 == count ? end : offset + record_bytes(bytes, encrypted);
    if (cycle[i].reset_next) {
      --resets_to_come;
    } else if (resets_to_come == 0) {
      places.add({cycle[i].entry.index, 1, segments.sequence(), offset, behind, bytes},
                 segments.segment_bytes() / runs_per_segment);
    }
    offset = behind;
  }
}

void Log::Impl::end_cycle() {
  in_cycle = false;
  if (cycle_number > durable_number) {
    durable_number = cycle_number;
    on_durable(durable_number);
  }
  try_close();
}

}  // namespace coterie::store
