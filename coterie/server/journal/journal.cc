// See journal.h.
#include "coterie/server/journal/journal.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"

namespace coterie::journal {

namespace {
constexpr uint64_t journal_bytes_min = 64u << 10;
// With less room, the disk is left to logs and snapshots.
constexpr uint64_t free_journals_min = 32;
// Writing more than this twice costs more than a sync.
constexpr uint64_t shared_bytes_max = 64u << 10;
// A lone append takes along no more than this, because the next cycle waits for it.
constexpr uint64_t taken_along_bytes_max = 16u << 10;
constexpr uint64_t held_bytes_max = 768u << 10;  // for one segment
constexpr Duration quiet_time = seconds(5);
constexpr Duration full_disk_pause = seconds(1);
}  // namespace

void Journal::allow(uint64_t segment_bytes) {
  file_bytes_ = std::clamp(segment_bytes / 4 / sector_bytes * sector_bytes, journal_bytes_min,
                           journal_bytes_max);
}

void Journal::set_key(store::KeyId key) {
  key_ = key;
  if (COTERIE_MUTANT("disk-journal-outlives-key")) key_of_file_ = key;
}

void Journal::close() { closing_ = true; }

bool Journal::is_closed() const {
  return closing_ && (phase_ == Phase::absent || world_.now().monotonic < retry_at_);
}

// By its first batch, a start tells a segment with a bad header from a new file.
bool Journal::may_share(const Append& append) const {
  if (phase_ != Phase::open || append.segment->master != key_of_file_) return false;
  uint64_t bytes = 0;
  for (const Payload& part : append.parts) bytes += part.size();
  return append.offset > store::segment_header_bytes && bytes <= shared_bytes_max;
}

void Journal::append(Append append) {
  const std::vector<Patch>& held = append.segment->held;
  COTERIE_ASSERT(held.empty() || held.back().end() == append.offset);
  if (phase_ == Phase::absent && is_allowed() && !closing_ && syncs_.under_way() > 0) create();
  if (may_share(append)) return waiting_.push_back(std::move(append));
  write_directly(std::move(append));
}

void Journal::write_directly(Append append) {
  const std::shared_ptr<Segment> segment = append.segment;
  // Whether anything must be taken along depends on how that write ends.
  if (segment->is_written_back) {
    COTERIE_COVERAGE_MARK("journal: an append waits for the write-back of its segment");
    return waiting_.push_back(std::move(append));
  }
  if (!segment->held.empty()) {
    COTERIE_ASSERT(segment->held.size() == segment->batches.size());
    const std::vector<Payload> held = parts_of(segment->held);
    append.parts.insert(append.parts.begin(), held.begin(), held.end());
    append.offset = segment->held.front().offset;
    segment->is_written_back = true;
    append.done = [this, segment, count = std::ssize(segment->held),
                   done = std::move(append.done)](const Result<void>& result) {
      segment->is_written_back = false;
      if (went_well(result)) {
        segment->held.erase(segment->held.begin(), segment->held.begin() + count);
        segment->batches.erase(segment->batches.begin(), segment->batches.begin() + count);
        if (segment->held.empty()) forget(segment);
      }
      if (done) done(result);
    };
  }
  const bool skips_sync =
      segment->is_written_back && COTERIE_MUTANT("disk-journal-write-back-not-synced");
  world_.disk().write(segment->name, append.offset, std::move(append.parts),
                      skips_sync ? world::Sync::no : world::Sync::yes,
                      syncs_.measured(std::move(append.done)));
}

void Journal::write_back(const std::shared_ptr<Segment>& segment) {
  if (!segment->held.empty() && !segment->is_written_back) write_directly({segment, 0, {}, {}});
}

void Journal::forget(const std::shared_ptr<Segment>& segment) { std::erase(holding_, segment); }

Instant Journal::end_turn() {
  if (phase_ == Phase::absent && waiting_.empty()) return Instant::never();
  if (failed_) return Instant::never();
  if (phase_ == Phase::open && (closing_ || has_old_bytes())) phase_ = Phase::draining;
  const Instant now = world_.now().monotonic;
  if (!in_cycle_ && !waiting_.empty()) {
    begin_cycle();
  } else if (waiting_.size() == 1 && cycle_.size() <= 1 && syncs_.under_way() == 1) {
    // Waiting would hardly save a sync, and could double the time of a commit across two groups.
    COTERIE_COVERAGE_MARK("journal: a lone append bypasses the round under way");
    write_directly(std::move(std::exchange(waiting_, {})[0]));
  }
  if (now < retry_at_) return retry_at_;
  if (phase_ == Phase::open) return tend_held(now);
  if (phase_ == Phase::draining) {
    for (const auto& segment : holding_) write_back(segment);
    if (holding_.empty() && !in_cycle_) remove();
  }
  return Instant::never();
}

void Journal::begin_cycle() {
  COTERIE_ASSERT(cycle_.empty());
  for (Append& append : std::exchange(waiting_, {}))
    may_share(append) ? cycle_.push_back(std::move(append)) : write_directly(std::move(append));
  if (cycle_.empty()) return;
  const Segment& first = *cycle_[0].segment;
  if (cycle_.size() == 1 && first.held_bytes() <= taken_along_bytes_max && !first.is_written_back &&
      first.reads == 0) {
    in_cycle_ = true;
    cycle_[0].done = [this, done = std::move(cycle_[0].done)](const Result<void>& result) {
      in_cycle_ = false;
      done(result);
    };
  } else {
    BatchEncoder batch;
    for (const Append& append : cycle_)
      batch.add(append.segment->name, append.segment->generation, append.offset, append.parts);
    quiet_at_ = world_.now().monotonic + quiet_time;
    if (ring_->has_room(batch.size_bytes())) return write_batch(batch);
  }
  if (!in_cycle_)
    COTERIE_COVERAGE_MARK("journal: the ring is full, and a round is written directly");
  for (Append& append : cycle_) write_directly(std::move(append));
  cycle_.clear();
  // The ring is full. Room that has become free counts once a batch says so.
  if (!in_cycle_ && first_needed() > ring_->first_needed()) {
    COTERIE_COVERAGE_MARK("journal: the full ring gets an empty batch to free room");
    BatchEncoder empty;
    write_batch(empty);
  }
}

void Journal::write_batch(BatchEncoder& batch) {
  COTERIE_ASSERT(!in_cycle_ && phase_ == Phase::open);
  in_cycle_ = true;
  const Patch write = ring_->append(batch, first_needed());
  // What is held has no other durable copy, also while it is being written back.
  for (const auto& segment : holding_)
    COTERIE_ASSERT(segment->batches.front() >= ring_->first_needed());
  world_.disk().write(
      journal_file, write.offset, {write.bytes},
      COTERIE_MUTANT("disk-journal-not-synced") ? world::Sync::no : world::Sync::yes,
      syncs_.measured([this, bytes = write.bytes](const Result<void>& result) {
        batch_written(bytes, result);
      }));
}

// What is held are slices of the batch. The appends' own parts could keep much larger slabs alive.
void Journal::batch_written(const Payload& bytes, const Result<void>& result) {
  in_cycle_ = false;
  std::vector<Append> cycle = std::exchange(cycle_, {});
  if (!went_well(result)) {
    COTERIE_COVERAGE_MARK("journal: a batch fails, and its appends wait again");
    phase_ = Phase::draining;  // a further batch would make this one look like damage
    for (Append& append : cycle) waiting_.push_back(std::move(append));
    return;
  }
  std::optional<Batch> batch = decode_batch(bytes);
  COTERIE_ASSERT(batch && batch->records.size() == cycle.size());
  for (size_t i = 0; i < cycle.size(); ++i) {
    Segment& segment = *cycle[i].segment;
    COTERIE_ASSERT(segment.held.empty() || (segment.held.back().end() == cycle[i].offset &&
                                            segment.batches.back() < batch->header.number));
    if (segment.held.empty()) holding_.push_back(cycle[i].segment);
    segment.held.push_back(std::move(batch->records[i].patch));
    segment.batches.push_back(batch->header.number);
  }
  for (const Append& append : cycle) append.done({});
}

uint64_t Journal::first_needed() const {
  uint64_t first = ring_->next_number();
  for (const auto& segment : holding_) first = std::min(first, segment->batches.front());
  return first;
}

// One segment at a time, so that a cycle never waits for the syncs of all.
Instant Journal::tend_held(Instant now) {
  const bool is_quiet = now >= quiet_at_;
  const std::shared_ptr<Segment>* due = nullptr;
  for (const auto& segment : holding_) {
    if (segment->is_written_back) return Instant::never();
    if (due != nullptr && (*due)->batches.front() <= segment->batches.front()) continue;
    if (is_quiet || segment->held_bytes() >= held_bytes_max ||
        ring_->is_old(segment->batches.front()))
      due = &segment;
  }
  if (due != nullptr) write_back(*due);
  if (!is_quiet) return quiet_at_;
  // From then on, a batch that goes bad does no harm.
  if (holding_.empty() && !in_cycle_) {
    quiet_at_ = Instant::never();
    BatchEncoder empty;
    write_batch(empty);
  }
  return Instant::never();
}

void Journal::create() {
  const Instant now = world_.now().monotonic;
  if (now < retry_at_) return;
  if (world_.disk().free_bytes().value_or(UINT64_MAX) < free_journals_min * file_bytes_) {
    retry_at_ = now + full_disk_pause;
    return;
  }
  COTERIE_ASSERT(holding_.empty() && !in_cycle_);  // the new ring numbers its batches from 1
  phase_ = Phase::creating;
  key_of_file_ = key_;
  is_outdated_ = false;
  const uint64_t secret = world_.entropy();
  ring_.emplace(secret, file_bytes_);
  store::run_steps(alive_, creation_of_journal(world_.disk(), secret, file_bytes_),
                   [this](const Result<void>& result) {
                     phase_ = went_well(result) ? Phase::open : Phase::draining;
                   });
}

void Journal::remove() {
  phase_ = Phase::removing;
  store::run_steps(alive_, removal_of_journal(world_.disk()), [this](const Result<void>& result) {
    phase_ = went_well(result) ? Phase::absent : Phase::draining;
  });
}

bool Journal::went_well(const Result<void>& result) {
  if (result) return true;
  if (result.error().fault == Fault::no_space) {
    retry_at_ = world_.now().monotonic + full_disk_pause;
  } else if (!std::exchange(failed_, true)) {
    world_.stop("the log cannot be written: " + result.error().message);
  }
  return false;
}

}  // namespace coterie::journal
