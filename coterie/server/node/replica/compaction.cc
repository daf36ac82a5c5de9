// See compaction.h.
#include "coterie/server/node/replica/compaction.h"

#include <algorithm>

#include "coterie/base/coverage_mark.h"

namespace coterie::node {

namespace {
// After a snapshot could not be written the next is begun so much later.
constexpr Duration retry = seconds(10);
constexpr Duration retry_for_follower = seconds(1);
// About what an entry takes on the disk besides its bytes.
constexpr uint64_t entry_overhead_bytes = 256;

constexpr uint64_t step_bytes_min = 64u << 10;
constexpr uint64_t step_bytes_max = 1u << 20;
constexpr uint64_t snapshot_bytes_per_log_byte = 4;
constexpr Duration step_pause = milliseconds(1);
constexpr Duration busy_after_write = milliseconds(10);
}  // namespace

uint64_t Compaction::advance(Index applied, uint64_t applied_bytes) {
  if (applied <= applied_) return 0;
  const Growth added{applied_bytes - applied_bytes_, applied.value - applied_.value};
  applied_ = applied;
  applied_bytes_ = applied_bytes;
  for (Growth* growth : {&since_snapshot_, &since_begun_}) {
    growth->bytes += added.bytes;
    growth->entries += added.entries;
  }
  return added.bytes;
}

void Compaction::installed(Index index) {
  applied_ = index;
  since_snapshot_ = {};
}

bool Compaction::due(uint64_t data_bytes, bool asked, Instant now) const {
  if (applied_ <= raft_.snapshot().index) return false;
  if (raft_.wants_snapshot() &&
      now >= failed_at_ + std::min(retry_for_follower * failures_, retry)) {
    COTERIE_COVERAGE_MARK("replica: a snapshot made for a follower");
    return true;
  }
  if (now < failed_at_ + retry) return false;
  const uint64_t kept_bytes = raft_.snapshot().index ? limits_.keep_log_bytes : 0;
  const uint64_t log_bytes = kept_bytes + since_snapshot_.bytes;
  const uint64_t cost = since_snapshot_.bytes + since_snapshot_.entries * entry_overhead_bytes;
  const uint64_t share = data_bytes * limits_.snapshot_log_percent / 100;
  // A follower that is being sent the present one would have to begin again. Even one that has
  // stopped making progress (catch_up.h) is waited for, within bounds.
  if (raft_.sends_snapshot())
    return log_bytes >= 4 * limits_.snapshot_log_bytes && cost >= 2 * share;
  return asked || (log_bytes >= limits_.snapshot_log_bytes && cost >= share);
}

void SnapshotPace::hurry() {
  owed_bytes_ = std::max(owed_bytes_, 4 * step_bytes_min);
  busy_until_ = {INT64_MIN};
}

size_t SnapshotPace::step(uint64_t applied_bytes, Instant now) {
  if (applied_bytes > 0) busy_until_ = now + busy_after_write;
  owed_bytes_ += applied_bytes * snapshot_bytes_per_log_byte;
  if (now < next_step_ && owed_bytes_ < step_bytes_min) return 0;
  const uint64_t bytes = std::clamp(owed_bytes_, step_bytes_min, step_bytes_max);
  owed_bytes_ -= std::min(owed_bytes_, bytes);
  next_step_ = now < busy_until_ && owed_bytes_ == 0 ? now + step_pause : now;
  return static_cast<size_t>(bytes);
}

}  // namespace coterie::node
