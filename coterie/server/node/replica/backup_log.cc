// See backup_log.h.
#include "coterie/server/node/replica/backup_log.h"

#include <algorithm>

namespace coterie::node {

LogPosition BackupLog::position() const {
  const Entry* entry = raft_.entry_at(state_.applied());
  return {state_.applied(), state_.applied_term(),
          entry == nullptr ? 0 : LogPosition::of(*entry).checksum, state_.now_ms()};
}

void BackupLog::on_digest(const StateDigest& digest) {
  digests_.push_back(digest);
  if (digests_.size() > digests_kept) digests_.pop_front();
}

void BackupLog::keep_from(Index first, uint64_t reader) {
  if (reader != 0) {
    readers_.erase(reader);
    if (first) readers_[reader] = first;
    return;
  }
  const Instant now = io_.now().monotonic;
  while (!kept_.empty() && kept_.front().second <= now) kept_.pop_front();
  while (!kept_.empty() && kept_.back().first >= first) kept_.pop_back();
  kept_.emplace_back(first, now + backup_idle_limit);
}

std::vector<StateDigest> BackupLog::digests_between(Index first, Index end) const {
  return {std::ranges::lower_bound(digests_, first, {}, &StateDigest::index),
          std::ranges::lower_bound(digests_, end, {}, &StateDigest::index)};
}

void BackupLog::read_entries(Index first, Index last,
                             const std::function<void(const Result<LogPiece>&)>& done) {
  last = std::min(last, state_.applied());
  const size_t bytes_max = std::min<size_t>(backup_piece_bytes_max, piece_bytes_max_);
  const auto finish = [this, first, done,
                       alive = std::weak_ptr(alive_)](Result<std::vector<Entry>> read) {
    if (alive.expired()) return;
    io_.want_turn();
    if (!read) return done(std::unexpected(read.error()));
    const Index end(first.value + read->size());
    done(LogPiece{state_.applied(), *std::move(read), digests_between(first, end)});
  };
  if (first <= last && raft_.entry_at(first) == nullptr) {
    if (first > raft_.durable_index() || !log_.recovered_is_durable())
      return finish(fail(Fault::not_found, "the entry is not on the disk"));
    return log_.read(first, std::min(last, raft_.durable_index()), bytes_max, finish);
  }
  std::vector<Entry> entries;
  size_t bytes = 0;
  for (Index next = first; next <= last && bytes < bytes_max; next = next.next())
    bytes += entries.emplace_back(*raft_.entry_at(next)).bytes.size();
  finish(std::move(entries));
}

Index BackupLog::first_unread() const {
  Index first(UINT64_MAX);
  for (const auto& [index, until] : kept_) {
    if (io_.now().monotonic < until) first = std::min(first, index);
  }
  for (const auto& [reader, index] : readers_) {
    first = std::min(first, index);
  }
  return first;
}

Index BackupLog::first_kept(Index needed) {
  return std::min(needed, std::max(first_unread(), std::exchange(needed_before_, needed)));
}

}  // namespace coterie::node
