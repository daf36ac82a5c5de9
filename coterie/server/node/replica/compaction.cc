// See compaction.h.
#include "coterie/server/node/replica/compaction.h"

#include <algorithm>

#include "coterie/base/coverage_mark.h"

namespace coterie::node {

namespace {
// After a snapshot could not be written the next is begun so much later.
constexpr Duration retry = seconds(10);
constexpr Duration retry_for_follower = seconds(1);
// About what an entry takes besides its bytes, on the disk and in memory during a start.
constexpr uint64_t entry_overhead_bytes = 256;
constexpr uint64_t entries_released_a_turn = 8192;

constexpr uint64_t step_bytes_min = 64u << 10;
constexpr uint64_t step_bytes_max = 1u << 20;
constexpr uint64_t snapshot_bytes_per_log_byte = 4;
constexpr Duration step_pause = milliseconds(1);
constexpr Duration busy_after_write = milliseconds(10);
}  // namespace

uint64_t Compaction::advance(Index applied) {
  Growth added;
  for (; applied_ < applied; applied_ = applied_.next()) {
    added.bytes += raft_.entry_at(applied_.next())->bytes.size();
    ++added.entries;
  }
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

// What a follower lacks stays while it makes progress. Otherwise it stays until the next snapshot,
// within the bound of catch_up.h; for a silent follower, snapshot_log_bytes of it. A follower keeps
// half of that: it may lead next, and does not know what the others lack.
Index Compaction::first_needed(const CatchUp& catch_up) const {
  Index first = raft_.first_index();
  uint64_t bytes = raft_.log_bytes();
  const uint64_t least = raft_.role() == raft::Role::leader
                             ? limits_.keep_log_bytes
                             : std::max(limits_.keep_log_bytes, limits_.snapshot_log_bytes / 2);
  if (bytes <= least) return first;
  const Index end = std::min(
      {applied_, raft_.durable_index(), first + entries_released_a_turn, catch_up.first_needed()});
  Index held_by_all = end;
  Index held_by_active = end;
  for (const auto& [node, peer] : raft_.progress()) {
    if (peer.member.read_replica && !peer.recently_active) continue;
    held_by_all = std::min(held_by_all, peer.match);
    // A snapshot that has partly arrived outlasts a broken connection.
    const bool receives = peer.snapshotting && peer.snapshot.acked_bytes > 0;
    if (peer.recently_active || receives) held_by_active = std::min(held_by_active, peer.match);
  }
  for (; first < end; first = first.next()) {
    bytes -= raft_.entry_at(first)->bytes.size();
    if (first > held_by_active && bytes < catch_up.bound_bytes()) break;
    if (bytes < (first <= held_by_all ? least : limits_.snapshot_log_bytes)) break;
  }
  return first;
}

Index Compaction::first_kept_behind(Index snapshot) const {
  Index first = snapshot;
  for (uint64_t bytes = 0; first > raft_.first_index(); first = first.previous()) {
    bytes += raft_.entry_at(first)->bytes.size();
    if (bytes >= limits_.keep_log_bytes) break;
  }
  return first;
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
