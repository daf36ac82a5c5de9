// See backup_readers.h.
#include "coterie/server/node/replica/backup_readers.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/server/node/messages/backup_piece.h"
#include "coterie/server/node/messages/tiering_status.h"
#include "coterie/server/node/tiering/lost_keys.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::node {

namespace {
// Pieces grow with the writes of the clients: the frozen copy must not take long while it costs
// memory, and a reader of the log must catch up.
constexpr uint64_t backup_piece_bytes_min = 256u << 10;
constexpr uint64_t backup_piece_bytes_max = 2u << 20;
constexpr uint64_t backup_bytes_per_log_byte = 4;
}  // namespace

struct BackupReaders::Reader {
  bool of_snapshot = false;
  BackupPiece piece;
  Ticket ticket = 0;  // of the request that waits; 0: none does
  Instant deadline;   // of the read index if `round`, else of the reader's patience
  uint64_t round = 0;
  uint64_t applied_bytes = 0;  // at its last piece
  bool failed = false;

  std::optional<BackupCopy> copy;
  ApplyPace::Handle pace;  // until the copy is read

  Index next;  // the first entry that it has not been sent; 0: not known yet
  std::shared_ptr<bool> reads_disk = std::make_shared<bool>(false);  // a read may outlast it
  std::vector<Entry> from_disk;
};

BackupReaders::BackupReaders(GroupIo& io, const store::Log& log, const raft::Raft& raft,
                             const state::State& state, ApplyPace& pace, Duration request_timeout,
                             size_t piece_bytes_max)
    : io_(io),
      log_(log),
      raft_(raft),
      state_(state),
      pace_(pace),
      request_timeout_(request_timeout),
      piece_bytes_max_(piece_bytes_max) {}

BackupReaders::~BackupReaders() = default;

std::string BackupReaders::too_many_error() {
  return fmt::format("TRYAGAIN {} backups are reading from this node: wait, or use another node",
                     readers_max);
}

void BackupReaders::submit(Ticket ticket, uint64_t id, const BackupRequest& request,
                           ClusterId cluster, uint64_t next_round) {
  io_.want_turn();
  const auto reject = [&](const std::string& error) {
    answers_.emplace_back(ticket, reply_error(error));
  };
  if (request.kind > BackupRequest::Kind::next || !request.left_out.empty())
    return reject("ERR this request is for a sharded cluster");
  if (request.kind != BackupRequest::Kind::next) {
    end(id);
    if (readers_.size() >= readers_max) return reject(too_many_error());
    Reader& reader = *(readers_[id] = std::make_unique<Reader>());
    reader.of_snapshot = request.kind == BackupRequest::Kind::snapshot;
    reader.piece.cluster = cluster;
    reader.next = request.first;
    reader.ticket = ticket;
    return await_round(reader, next_round);
  }
  const auto found = readers_.find(id);
  if (found == readers_.end()) {
    return reject(fmt::format(
        "ERR this connection reads no backup, or has not asked for a piece for {} seconds: begin "
        "with COTERIE BACKUP SNAPSHOT or LOG",
        idle_limit.ms() / 1'000));
  }
  Reader& reader = *found->second;
  reader.ticket = ticket;
  if (!reader.of_snapshot && reader.piece.last) await_round(reader, next_round);
}

void BackupReaders::end(uint64_t id) { readers_.erase(id); }

void BackupReaders::drop_copies() {
  for (const auto& [id, reader] : readers_) {
    if (std::exchange(reader->pace, nullptr) != nullptr) reader->copy.reset();
  }
}

void BackupReaders::await_round(Reader& reader, uint64_t round) {
  const Now now = io_.now();
  reader.round = wanted_round_ = round;
  reader.deadline = now.monotonic + request_timeout_;
  reader.piece.until_ms = now.wall.ms;
  reader.piece.last = false;
}

void BackupReaders::on_digest(const StateDigest& digest) {
  digests_.push_back(digest);
  if (digests_.size() > digests_kept) digests_.pop_front();
}

void BackupReaders::keep_log_from(Index first) {
  const Instant now = io_.now().monotonic;
  while (!kept_.empty() && kept_.front().second <= now) kept_.pop_front();
  while (!kept_.empty() && kept_.back().first >= first) kept_.pop_back();
  kept_.emplace_back(first, now + idle_limit);
}

std::vector<StateDigest> BackupReaders::digests_between(Index first, Index end) const {
  return {std::ranges::lower_bound(digests_, first, {}, &StateDigest::index),
          std::ranges::lower_bound(digests_, end, {}, &StateDigest::index)};
}

void BackupReaders::read_entries(Index first, Index last,
                                 const std::function<void(const Result<LogPiece>&)>& done) {
  keep_log_from(first.previous());  // a reader may ask for its last entry again
  last = std::min(last, state_.applied());
  const size_t bytes_max = std::min<size_t>(backup_piece_bytes_max, piece_bytes_max_);
  const auto finish = [this, first, done,
                       alive = std::weak_ptr(alive_)](Result<std::vector<Entry>> read) {
    if (alive.expired()) return;
    io_.want_turn();
    if (!read) return done(tl::unexpected(read.error()));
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

Index BackupReaders::first_kept(Index needed) {
  Index first = needed;
  for (const auto& [index, until] : kept_) {
    if (io_.now().monotonic < until) first = std::min(first, index);
  }
  for (const auto& [id, reader] : readers_) {
    if (reader->next && !COTERIE_MUTANT("backup-holds-no-log"))
      first = std::min(first, reader->next);
  }
  return std::max(first, std::min(needed, std::exchange(needed_before_, needed)));
}

void BackupReaders::end_turn(uint64_t applied_round, Now now) {
  for (auto& [id, held] : readers_) {
    Reader& reader = *held;
    if (reader.ticket == 0) {
      reader.failed = now.monotonic >= reader.deadline;
    } else if (reader.round > applied_round && !COTERIE_MUTANT("backup-without-read-index")) {
      if (now.monotonic >= reader.deadline) refuse(reader, "CLUSTERDOWN not executed: no majority");
    } else {
      if (std::exchange(reader.round, 0) != 0 && !begin(reader)) continue;
      reader.of_snapshot ? serve_snapshot(reader) : serve_log(reader);
    }
  }
  std::erase_if(readers_, [](const auto& reader) { return reader.second->failed; });
}

Instant BackupReaders::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [id, reader] : readers_) {
    if (reader->ticket == 0 || reader->round != 0) next = std::min(next, reader->deadline);
  }
  return next;
}

// False: the reader is refused. The control group must not pass for a whole sharded cluster.
bool BackupReaders::begin(Reader& reader) {
  reader.piece.sharded = state_.data().shard != nullptr;
  reader.piece.has_points = reader.piece.sharded && state_.has(Feature::sharded_backups);
  if (reader.piece.sharded && (reader.of_snapshot || reader.next)) {
    refuse(reader, reader.of_snapshot
                       ? "TRYAGAIN the cluster has just been sharded"
                       : fmt::format("{} {}", no_log_error, sharded_cluster_has_no_log));
    return false;
  }
  if (COTERIE_MUTANT("mixed-backup-stands-still") && reader.piece.position.index) return true;
  const Entry* entry = raft_.entry_at(state_.applied());
  BackupPiece& piece = reader.piece;
  piece.position = {state_.applied(), state_.applied_term(),
                    entry == nullptr ? 0 : LogPosition::of(*entry).checksum, state_.now_ms()};
  reader.applied_bytes = applied_bytes_;
  if (!reader.next) reader.next = state_.applied().next();
  if (!reader.of_snapshot) return true;
  piece.keys = state_.keys();
  reader.copy.emplace(state_);
  reader.pace = pace_.add_copy();
  return true;
}

size_t BackupReaders::piece_bytes(Reader& reader) const {
  const uint64_t written = applied_bytes_ - std::exchange(reader.applied_bytes, applied_bytes_);
  const uint64_t bytes = std::clamp(written * backup_bytes_per_log_byte, backup_piece_bytes_min,
                                    backup_piece_bytes_max);
  return std::min(static_cast<size_t>(bytes), piece_bytes_max_);
}

void BackupReaders::serve_snapshot(Reader& reader) {
  if (!reader.copy) return refuse(reader, no_memory_for_backup_error);
  if (reader.copy->is_damaged()) {
    if (lost_keys_ == nullptr || lost_keys_->is_searching()) return;
    return refuse(reader, fmt::format("{} {}", damaged_value_error, lost_keys_->names()));
  }
  if (!reader.copy->is_ready(backup_piece_bytes_min)) return;
  const Payload data = reader.copy->next(piece_bytes(reader));
  reader.copy->is_read() ? reader.pace.reset() : reader.pace->advance(data.size());
  reader.piece.digest = reader.copy->digest();
  reader.piece.last = reader.copy->is_read();
  const std::string_view view = data.view();
  answer(reader, {&view, 1});
}

void BackupReaders::serve_log(Reader& reader) {
  if (*reader.reads_disk || reader.failed) return;
  const Index first = reader.next, goal = reader.piece.position.index;
  std::vector<std::string_view> data;
  const std::vector<Entry> from_disk = std::exchange(reader.from_disk, {});
  for (const Entry& entry : from_disk) {
    data.push_back(entry.bytes.view());
    reader.next = reader.next.next();
  }
  if (data.empty() && reader.next <= goal && raft_.entry_at(reader.next) == nullptr)
    return read_disk(reader);
  const size_t bytes_max = data.empty() ? piece_bytes(reader) : 0;
  for (size_t bytes = 0; bytes < bytes_max && reader.next <= goal;) {
    data.push_back(raft_.entry_at(reader.next)->bytes.view());
    bytes += data.back().size();
    reader.next = reader.next.next();
  }
  reader.piece.last = reader.next > goal;
  reader.piece.digests = digests_between(first, reader.next);
  answer(reader, data);
}

void BackupReaders::read_disk(Reader& reader) {
  *reader.reads_disk = true;
  const auto done = [this, &reader,
                     alive = std::weak_ptr(reader.reads_disk)](Result<std::vector<Entry>> read) {
    if (alive.expired()) return;
    *reader.reads_disk = false;
    io_.want_turn();
    if (read) return reader.from_disk.swap(*read);
    refuse(reader, fmt::format("{} this node's log does not reach back to entry {}", no_log_error,
                               reader.next));
  };
  log_.read(reader.next, std::min(reader.piece.position.index, raft_.durable_index()),
            piece_bytes(reader), done);
}

void BackupReaders::answer(Reader& reader, std::span<const std::string_view> data) {
  answers_.emplace_back(std::exchange(reader.ticket, 0), reply_with_piece(reader.piece, data));
  reader.deadline = io_.now().monotonic + idle_limit;
}

void BackupReaders::refuse(Reader& reader, std::string_view error) {
  answers_.emplace_back(std::exchange(reader.ticket, 0), reply_error(error));
  reader.failed = true;
  reader.deadline = {0};
}

}  // namespace coterie::node
