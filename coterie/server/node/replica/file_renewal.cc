// See file_renewal.h.
#include "coterie/server/node/replica/file_renewal.h"

#include <algorithm>
#include <utility>

#include "coterie/server/log/disk_steps.h"
#include "coterie/server/log/recovery.h"
#include "coterie/server/log/snapshot_format.h"

namespace coterie::node {

namespace {
// Between two requests for an entry, and two attempts at the last step.
constexpr Duration renewal_interval = milliseconds(250);
constexpr Duration log_reader_patience = seconds(10);
}  // namespace

// With keys it is never done at the start: the previous process may have removed the last old file.
FileRenewal::FileRenewal(GroupIo& io, store::Log& log, const Snapshots& snapshots)
    : io_(io),
      log_(log),
      snapshots_(snapshots),
      key_(log.keys() != nullptr ? log.keys()->current() : 0),
      leftovers_(log.leftovers()) {
  begin();
  done_ = has_current_key_ = log.keys() == nullptr;
}

void FileRenewal::keys_changed() {
  if (std::exchange(key_, log_.keys()->current()) == key_) return;
  has_current_key_ = false;
  begin();
}

void FileRenewal::outdate_all(Instant now) {
  log_.outdate_segments();
  old_snapshots_.merge(snapshots_.keys_in_use());
  spares_readers_until_ = now + log_reader_patience;
  begin();
}

// Snapshots that begin later are under the current key.
void FileRenewal::begin() {
  done_ = false;
  look_at_ = {0};
  if (removal_) removal_->outdated = true;
  for (const auto& [index, master] : snapshots_.keys_in_use()) {
    if (master != key_) old_snapshots_[index] = master;
  }
}

bool FileRenewal::is_outdated(const store::SnapshotFile& snapshot) const {
  return std::ranges::any_of(old_snapshots_,
                             [&](const auto& old) { return snapshot.has_file(old.first); });
}

std::vector<store::KeyId> FileRenewal::other_files() const {
  std::vector<store::KeyId> masters;
  for (const auto& master_keys : others_)
    std::ranges::copy(master_keys(), std::back_inserter(masters));
  return masters;
}

bool FileRenewal::step(Index applied, Index first_unread, bool damaged, Instant now) {
  if (done_) return false;
  const bool due = now >= look_at_;
  if (due) look_at_ = now + renewal_interval;
  wants_snapshot_ = false;
  if (removal_ || !log_.recovered_is_durable()) return false;

  const store::OldSegments segments = log_.old_segments();
  had_old_files_ |= !has_current_key_ && (segments.all > 0 || !old_snapshots_.empty());
  Index needed = segments.keep_from;  // a snapshot must reach this far
  if (!old_snapshots_.empty()) needed = std::max(needed, old_snapshots_.rbegin()->first.next());
  if (applied < needed) {
    if (due) log_.sync();  // under the weaker modes a segment counts only when it is synced
    return due && !log_.full();
  }
  const auto& newest = snapshots_.newest();
  if ((newest ? newest->index : Index()) < needed) {
    wants_snapshot_ = true;
    return false;
  }
  if (first_unread < segments.keep_from && now < spares_readers_until_) return false;
  if (segments.keep_from) log_.compact(segments.keep_from);
  if (segments.all > 0) return false;
  if (std::ranges::any_of(other_files(), [&](store::KeyId master) { return master != key_; })) {
    had_old_files_ = true;
    return false;
  }
  // A snapshot that a damaged replica cannot use may be all that is left of some entries.
  if (damaged || snapshots_.making() || snapshots_.receiving()) return false;
  if (due || !removal_failed_) remove_the_rest();
  return false;
}

// Most of these files are gone already, or their removal is under way; a second removal waits for
// the first. All are submitted at once, so that none can hit a snapshot that begins later.
void FileRenewal::remove_the_rest() {
  std::vector<std::string> names = leftovers_;
  for (const auto& [index, master] : old_snapshots_) {
    names.push_back(store::snapshot_name(index));
    names.push_back(store::unfinished_snapshot_name(index));
  }
  for (const auto& [index, master] : snapshots_.keys_in_use())
    std::erase(names, store::snapshot_name(index));
  names.emplace_back(store::state_file_new);
  removal_ = std::make_shared<Removal>(Removal{.pending = names.size()});
  for (const std::string& name : names) {
    store::removal(io_.disk(), name)([this, weak = std::weak_ptr(removal_)](Result<void> gone) {
      if (weak.expired()) return;
      removal_->failed = removal_->failed || !gone;
      if (--removal_->pending == 0) make_removals_durable();
    });
  }
}

// Creating any file does that (world::Disk::remove). This one has a name that a start cleans up.
void FileRenewal::make_removals_durable() {
  if (removal_->failed) return end_removal(false);
  world::Disk& disk = io_.disk();
  store::run_steps(
      removal_,
      {[&disk](world::Disk::Done done) { disk.create(store::state_file_new, 0, std::move(done)); },
       store::removal(disk, store::state_file_new)},
      [this](Result<void> result) { end_removal(result.has_value()); });
}

void FileRenewal::end_removal(bool succeeded) {
  const bool outdated = std::exchange(removal_, nullptr)->outdated;
  removal_failed_ = !succeeded;
  if (!succeeded || outdated) return;
  done_ = has_current_key_ = true;
  old_snapshots_.clear();
  leftovers_.clear();
  if (!std::exchange(had_old_files_, false)) return;
  io_.log(world::LogLevel::info,
          key_ == 0 ? "no encrypted file is left: this node needs no key any more"
                    : "all files are encrypted under the key " + store::key_id_text(key_) +
                          ": this node needs no other key");
}

EncryptionStatus FileRenewal::status() const {
  const store::OldSegments segments = log_.old_segments();
  EncryptionStatus status{key_, segments.in_clear, segments.under_old_keys, has_current_key_};
  for (const auto& [index, master] : old_snapshots_) {
    if (master != key_) ++(master == 0 ? status.plaintext_files : status.old_key_files);
  }
  for (const store::KeyId master : other_files()) {
    if (master != key_) ++(master == 0 ? status.plaintext_files : status.old_key_files);
  }
  return status;
}

}  // namespace coterie::node
