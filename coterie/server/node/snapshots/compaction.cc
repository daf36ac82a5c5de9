// See compaction.h.
#include "coterie/server/node/snapshots/compaction.h"

#include <algorithm>

#include "coterie/base/coverage_mark.h"

namespace coterie::node {

namespace {
// After a snapshot could not be written the next is begun so much later.
constexpr Duration retry = seconds(10);
constexpr Duration retry_for_follower = seconds(1);
// About what an entry takes on the disk besides its bytes.
constexpr uint64_t entry_overhead_bytes = 256;
// A start reads and checks the log, and loads a snapshot, at about these speeds.
constexpr int64_t replay_ns_per_byte = 2, load_ns_per_byte = 20;
constexpr int64_t slow_replay_factor = 10;
// A burst lasts while the log grows by 10 MB a second, and for a moment after that.
constexpr int64_t burst_ns_per_byte = 100;
constexpr Duration burst_pause_max = milliseconds(500);

constexpr uint64_t step_bytes_min = 64u << 10;
constexpr uint64_t step_bytes_max = 1u << 20;
constexpr uint64_t snapshot_bytes_per_log_byte = 4;
constexpr Duration step_pause = milliseconds(1);
// A write passes through several turns, and waits for a step in each of them.
constexpr Duration short_step_time = microseconds(250);
constexpr int64_t pause_per_step_time = 3;
// A step also seems slow if the process was not running. These bounds keep the snapshot going then.
constexpr uint64_t short_step_bytes_min = 16u << 10;
constexpr Duration step_pause_max = milliseconds(4);
constexpr Duration busy_after_write = milliseconds(10);
}  // namespace

uint64_t Compaction::advance(Index applied, uint64_t applied_bytes, Duration work, Instant now) {
  if (applied <= applied_) return 0;
  const Growth added{applied_bytes - applied_bytes_, applied.value - applied_.value};
  applied_ = applied;
  applied_bytes_ = applied_bytes;
  const auto bytes = static_cast<int64_t>(added.bytes);
  burst_ends_at_ = std::min(
      std::max(burst_ends_at_, now - burst_pause_max) + nanoseconds(bytes * burst_ns_per_byte),
      now + burst_pause_max);
  for (Growth* growth : {&since_snapshot_, &since_begun_}) {
    growth->bytes += added.bytes;
    growth->entries += added.entries;
    growth->replay_time = growth->replay_time + work + nanoseconds(bytes * replay_ns_per_byte);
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
  if (asked || is_slow_to_replay(data_bytes)) return true;
  // Large values fill the log quickly, but are cheap to replay.
  if (now < burst_ends_at_ && since_snapshot_.replay_time < limits_.replay_time) return false;
  return log_bytes >= limits_.snapshot_log_bytes && cost >= share;
}

// A few bytes of a script, or of SUNIONSTORE, can stand for seconds of work.
bool Compaction::is_slow_to_replay(uint64_t data_bytes) const {
  const Duration load_time = nanoseconds(static_cast<int64_t>(data_bytes) * load_ns_per_byte);
  return limits_.replay_time.ns > 0 &&
         since_snapshot_.replay_time >= limits_.replay_time * slow_replay_factor + load_time;
}

void SnapshotPace::hurry() {
  owed_bytes_ = std::max(owed_bytes_, 4 * step_bytes_min);
  busy_until_ = {INT64_MIN};
}

size_t SnapshotPace::step(uint64_t applied_bytes, Instant now) {
  if (applied_bytes > 0) busy_until_ = now + busy_after_write;
  owed_bytes_ += applied_bytes * snapshot_bytes_per_log_byte;
  if (now < next_step_ && owed_bytes_ < step_bytes_min) return 0;
  const uint64_t least = now < busy_until_
                             ? std::clamp(short_step_bytes_, short_step_bytes_min, step_bytes_min)
                             : step_bytes_min;
  const uint64_t bytes = std::clamp(owed_bytes_, least, step_bytes_max);
  owed_bytes_ -= std::min(owed_bytes_, bytes);
  next_step_ = now < busy_until_ && owed_bytes_ == 0 ? now + step_pause : now;
  return static_cast<size_t>(bytes);
}

void SnapshotPace::stepped(uint64_t bytes, Instant began, Instant ended) {
  const Duration took = ended - began;
  if (bytes == 0 || took.ns <= 0) return;
  short_step_bytes_ = bytes * short_step_time.ns / static_cast<uint64_t>(took.ns);
  if (began < busy_until_ && owed_bytes_ == 0)
    next_step_ = std::max(next_step_, ended + std::min(took * pause_per_step_time, step_pause_max));
}

}  // namespace coterie::node
