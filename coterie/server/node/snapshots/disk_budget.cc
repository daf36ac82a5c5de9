// See disk_budget.h.
#include "coterie/server/node/snapshots/disk_budget.h"

#include <algorithm>

namespace coterie::node {

namespace {
constexpr uint64_t empty_snapshot_bytes = 4096;
constexpr int64_t retry_seconds_max = 10;

uint64_t excess(uint64_t bytes, uint64_t over) { return bytes - std::min(bytes, over); }
}  // namespace

DiskBudget::DiskBudget(uint64_t reserve_bytes, Sizes newest)
    : reserve_bytes_(reserve_bytes), newest_(newest), data_bytes_(newest.data_bytes) {
  attempt_ = {snapshot_bytes(), data_bytes_};
}

void DiskBudget::observe(const store::LogSpace& space, uint64_t data_bytes, Instant now) {
  space_ = space;
  data_bytes_ = data_bytes;
  now_ = now;
}

// When snapshots follow each other closely, the disk never comes to rest and is not measured again.
void DiskBudget::observe_values(uint64_t stored_bytes, uint64_t spared_bytes) {
  usable_at_rest_ = excess(usable_at_rest_, excess(stored_bytes, stored_bytes_));
  stored_bytes_ = stored_bytes;
  spared_bytes_ = spared_bytes;
}

void DiskBudget::begun() {
  usable_at_rest_ = usable_bytes();
  attempt_ = {snapshot_bytes(), data_bytes_};
  seemed_to_fit_ = snapshot_fits();
  making_ = true;
}

void DiskBudget::made(uint64_t bytes, Instant settled_at) {
  usable_at_rest_ = excess(usable_at_rest_ + newest_.snapshot_bytes, bytes);
  replace_newest({bytes, attempt_.data_bytes}, settled_at);
}

void DiskBudget::installed(Sizes received, Instant settled_at) {
  usable_at_rest_ = usable_bytes() + newest_.snapshot_bytes;
  replace_newest(received, settled_at);
}

void DiskBudget::replace_newest(Sizes newest, Instant settled_at) {
  making_ = false;  // one of its own that a received one has overtaken is never reported
  settled_at_ = settled_at;
  newest_ = attempt_ = newest;
  failures_ = 0;
  lacked_space_ = false;
}

void DiskBudget::failed(bool for_lack_of_space, Instant now) {
  making_ = false;
  lacked_space_ = for_lack_of_space;
  retry_at_ = now + seconds(std::min(++failures_, retry_seconds_max));
}

// What was added since the last one may not compress at all.
uint64_t DiskBudget::snapshot_bytes() const {
  uint64_t bytes = newest_.snapshot_bytes + excess(data_bytes_, newest_.data_bytes);
  if (data_bytes_ < newest_.data_bytes) {
    const double share = static_cast<double>(data_bytes_) / static_cast<double>(newest_.data_bytes);
    bytes = static_cast<uint64_t>(static_cast<double>(bytes) * share);
  }
  return bytes + bytes / 64 + empty_snapshot_bytes;
}

// Room for the next snapshot, and afterwards for the one after it and the reserve. A disk that is too
// small for the reserve may still hold a little. The margin is for the writes that are under way when
// the data reach their limit: a snapshot must still fit beside a log of three segments.
uint64_t DiskBudget::needed_bytes() const {
  const uint64_t next = snapshot_bytes();
  const uint64_t margin = space_.segment_bytes / 2;
  return next + excess(next, newest_.snapshot_bytes) +
         std::min(reserve_bytes_ + margin, next * 4 + spared_bytes_) + spared_bytes_;
}

// What would be free if the log were as short as it can be.
uint64_t DiskBudget::usable_bytes() const {
  const uint64_t bytes =
      excess(space_.free_bytes.value_or(0) + space_.used_bytes, space_.segment_bytes * 2);
  if (!making_ && now_ >= settled_at_) return bytes;
  // The free space may have been measured before the newest snapshot was written.
  return std::max(excess(bytes, newest_.snapshot_bytes), usable_at_rest_);
}

bool DiskBudget::has_moved() const {
  const uint64_t next = snapshot_bytes(), last = attempt_.snapshot_bytes;
  return std::max(next, last) - std::min(next, last) > last / 8 + space_.segment_bytes / 16;
}

// Room that is too small for a snapshot is better used for deletions.
uint64_t DiskBudget::bytes_to_keep_free(uint64_t written_bytes) const {
  if (making_) return seemed_to_fit_ ? excess(attempt_.snapshot_bytes, written_bytes) : 0;
  return now_ >= settled_at_ && snapshot_fits() ? snapshot_bytes() : 0;
}

// While old files are being removed, the free space cannot limit the log: it would take the next
// snapshot's room as fast as that is freed.
uint64_t DiskBudget::log_bytes_max() const {
  if (now_ >= settled_at_) return UINT64_MAX;
  const uint64_t beside_snapshot =
      excess(usable_bytes() + space_.segment_bytes * 2, snapshot_bytes());
  return usable_bytes() < snapshot_bytes() ? UINT64_MAX : excess(beside_snapshot, reserve_bytes_);
}

// The margin is for the writes that arrive while the snapshot is made.
bool DiskBudget::is_tight() const {
  const uint64_t margin = space_.segment_bytes * 2 + snapshot_bytes() / 4;
  return space_.free_bytes && *space_.free_bytes < needed_bytes() + reserve_bytes_ + margin;
}

bool DiskBudget::wants_snapshot() const {
  if (!space_.free_bytes) return false;
  if (lacked_space_)
    return now_ >= retry_at_ || has_moved() || (snapshot_fits() && !seemed_to_fit_);
  if (!is_tight() || (failures_ > 0 && now_ < retry_at_)) return false;
  if (snapshot_fits()) return space_.has_old_segments || has_moved();
  return has_moved() && now_ >= settled_at_;
}

bool DiskBudget::is_outgrown() const {
  return space_.free_bytes && (lacked_space_ || usable_bytes() < needed_bytes());
}

}  // namespace coterie::node
