// See replica.h. What a replica does about a disk that is full or slow.
#include <algorithm>

#include "coterie/server/node/replica/replica.h"

namespace coterie::node {

namespace {
// A large file is freed in slices, so that syncs need not wait for it.
constexpr uint64_t freed_bytes_a_second = 256u << 20;
}  // namespace

DiskRoom Replica::measure_room() {
  const store::LogSpace space = log_.space();
  disk_budget_.observe(space, state_.memory_bytes(), world_.now().monotonic);
  log_.keep_free(disk_budget_.bytes_to_keep_free(snapshots_.written_bytes()),
                 disk_budget_.log_bytes_max());
  const uint64_t room_bytes = space.room_bytes.value_or(DiskRoom::plenty);
  const bool full = room_bytes < space.segment_bytes / 2 || disk_budget_.is_outgrown();
  return DiskRoom::of(full, room_bytes, space.segment_bytes);
}

// REQUIRES for the size of the data: the state is that of the newest snapshot.
DiskBudget::Sizes Replica::sizes_of_snapshot() const {
  const auto& newest = snapshots_.newest();
  return {newest ? newest->body_bytes : 0, state_.memory_bytes()};
}

// Those that a new snapshot has just replaced.
Instant Replica::old_files_gone_at() const {
  const uint64_t bytes = disk_budget_.newest_snapshot_bytes() + log_.bytes_on_disk();
  return world_.now().monotonic + log_.recent_sync() * 8 +
         seconds(1 + static_cast<int64_t>(bytes / freed_bytes_a_second));
}

void Replica::await_recovery(std::string_view refusal) {
  if (!refusal.empty()) {
    session_.answer_unsent(refusal);
    reads_.refuse_waiting(refusal);
  }
  const Now now = world_.now();
  session_.tick(now);
  reads_.tick(now);
}

// An election takes this node's write of the term and another node's. On slow disks these two would
// use up most of a request's time, although there is a majority.
void Replica::excuse_slow_election(uint64_t durable_number) {
  const auto [number, began] = *term_write_;
  if (durable_number < number) return;
  term_write_.reset();
  const Now now = world_.now();
  const Duration took = now.monotonic - began;
  if (took > options_.raft.election_timeout_min)
    excuse_requests(std::min(took, options_.raft.sync_time_max * 2) * 2, now);
}

}  // namespace coterie::node
