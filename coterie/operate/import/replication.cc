// See replication.h.
#include "coterie/operate/import/replication.h"

#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/operate/import/survey.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::importer {

namespace {

constexpr Duration replication_tick = milliseconds(50);
constexpr Duration primary_silence_max = seconds(60);  // the default of repl-timeout

}  // namespace

Replication::~Replication() {
  stopping_ = true;
  if (thread_.joinable()) thread_.join();
}

// An old server refuses the options that it does not know, which does no harm. Valkey writes expiring
// fields only for a replica that names a version which has them.
Result<void> Replication::request(const std::optional<StreamPlace>& behind) {
  COTERIE_TRY(connection, Connection::open(url_, options_.patience));
  connection_.emplace(std::move(connection));
  COTERIE_CHECK(connection_->ask({"REPLCONF", "capa", "eof", "capa", "psync2"}));
  COTERIE_CHECK(connection_->ask({"REPLCONF", "version", "9.0.0"}));
  Requests psync;
  if (behind) {
    psync.add({"PSYNC", behind->history, std::to_string(behind->offset + 1)});
    received_offset_ = behind->offset;
    const std::lock_guard lock(mutex_);
    history_ = behind->history;
  } else {
    psync.add({"PSYNC", "?", "-1"});
  }
  return connection_->send(psync.bytes);
}

// Where the full copy ends. None: the stream continues.
Result<std::optional<StreamPlace>> Replication::read_answer() {
  constexpr std::string_view continues = "+CONTINUE", starts_anew = "+FULLRESYNC ";
  COTERIE_TRY(answer, connection_->line());
  heard_at_ = client::Stream::now();
  if (answer.starts_with(continues)) {
    const std::lock_guard lock(mutex_);
    if (answer.size() > continues.size()) history_ = answer.substr(continues.size() + 1);
    return std::optional<StreamPlace>();
  }
  const size_t space = starts_anew.size() + history_bytes;
  if (answer.starts_with(starts_anew) && answer.size() > space) {
    if (const auto offset = state::parse_integer(answer.substr(space + 1)))
      return std::optional(StreamPlace{answer.substr(starts_anew.size(), history_bytes), *offset});
  }
  return fail(is_temporary(answer.substr(1)) ? Fault::io : Fault::refused,
              fmt::format("{}: {}", url_.address(), readable(answer.substr(1))));
}

Result<void> Replication::await_answer() {
  COTERIE_TRY(full_copy, read_answer());
  has_full_copy_ = full_copy.has_value();
  if (full_copy) {
    history_ = full_copy->history;
    received_offset_ = full_copy->offset;
  } else {
    acknowledged_ = received_offset_;
  }
  first_offset_ = received_offset_;
  thread_ = std::thread([this] {
    Error error = receive().error();
    connection_.reset();
    const std::lock_guard lock(mutex_);
    ended_ = std::move(error);
    changed_.notify_all();
  });
  return {};
}

// It ends only with an error.
Result<void> Replication::receive() {
  if (has_full_copy_) {
    COTERIE_TRY(rest, receive_copy());
    COTERIE_CHECK(keep(rest));
  }
  while (true) {
    Result<void> broken = receive_stream();
    if (broken.error().fault != Fault::io || !reconnect()) return broken;
  }
}

bool Replication::reconnect() {
  constexpr int attempts = 10;
  for (int attempt = 0; attempt < attempts && !stopping_; ++attempt) {
    pause_for(replication_tick * (1 + attempt));
    if (!request(StreamPlace{history(), received_offset_})) continue;
    if (const auto full_copy = read_answer()) return !*full_copy;
  }
  return false;
}

Result<std::string_view> Replication::next_bytes() {
  if (stopping_) return fail(Fault::refused, "the import has ended");
  COTERIE_TRY(bytes, connection_->bytes(replication_tick));
  const Instant now = client::Stream::now();
  if (!bytes.empty()) heard_at_ = now;
  if (now - heard_at_ > std::max(options_.patience, primary_silence_max))
    return fail(Fault::io, url_.address() + ": its replication stream has stopped");
  return bytes;
}

// "$SIZE" and the file, or from a primary that writes no file "$EOF:MARK", the file and the mark, which
// is as long as a replication id. Empty lines come first, for as long as the primary is writing.
Result<std::string> Replication::receive_copy() {
  std::string pending;
  while (pending.find("\r\n") == pending.npos && pending.size() < 1'000) {
    COTERIE_TRY(bytes, next_bytes());
    pending += bytes;
    pending.erase(0, pending.find_first_not_of('\n'));
  }
  const std::string header = pending.substr(0, pending.find("\r\n"));
  pending.erase(0, header.size() + 2);
  const std::string mark = header.starts_with("$EOF:") ? header.substr(5) : "";
  const int64_t size =
      header.starts_with('$') ? state::parse_integer(header.substr(1)).value_or(-1) : -1;
  if (mark.size() != history_bytes && size < 0)
    return fail(Fault::io,
                fmt::format("{} sends no RDB file: {}", url_.address(), readable(header)));
  COTERIE_TRY(file, SpoolFile::create(options_.spool_directory));
  while (true) {
    const size_t end =
        mark.empty() ? static_cast<uint64_t>(size) - file->size() : pending.find(mark);
    const bool ends = end <= pending.size();
    const size_t count = ends ? end : pending.size() - std::min(pending.size(), mark.size());
    COTERIE_CHECK(file->append(std::string_view(pending).substr(0, count)));
    pending.erase(0, count);
    {
      const std::lock_guard lock(mutex_);
      copy_bytes_ = file->size();
      if (ends) {
        copy_ = std::move(file);
        changed_.notify_all();
        return pending.substr(mark.size());
      }
    }
    COTERIE_TRY(bytes, next_bytes());
    pending += bytes;
  }
}

// After a file with a mark, the primary begins its stream only at an acknowledgement, and overlooks
// one that comes too early.
Result<void> Replication::receive_stream() {
  int64_t told = -1;
  Instant told_at;
  while (true) {
    const Duration silent = client::Stream::now() - told_at;
    const bool urgent =
        told != acknowledged_ || (has_full_copy_ && received_offset_ == first_offset_);
    if (told < 0 || silent >= (urgent ? replication_tick : seconds(1))) {
      told = acknowledged_;
      told_at = client::Stream::now();
      Requests acknowledgement;
      acknowledgement.add({"REPLCONF", "ACK", std::to_string(told)});
      COTERIE_CHECK(connection_->send(acknowledgement.bytes));
    }
    COTERIE_TRY(bytes, next_bytes());
    COTERIE_CHECK(keep(bytes));
  }
}

Result<void> Replication::keep(std::string_view bytes) {
  constexpr uint64_t segment_bytes = 256u << 20;
  if (bytes.empty()) return {};
  const std::lock_guard lock(mutex_);
  if (segments_.empty() || segments_.back()->size() >= segment_bytes) {
    COTERIE_TRY(segment, SpoolFile::create(options_.spool_directory));
    segments_.push_back(std::move(segment));
  }
  COTERIE_CHECK(segments_.back()->append(bytes));
  received_offset_ += std::ssize(bytes);
  changed_.notify_all();
  return {};
}

std::string Replication::history() {
  const std::lock_guard lock(mutex_);
  return history_;
}

Result<MappedFile> Replication::take_copy() {
  std::unique_lock lock(mutex_);
  while (!changed_.wait_for(lock, std::chrono::nanoseconds(replication_tick.ns),
                            [this] { return copy_ != nullptr || ended_; })) {
    const uint64_t bytes = copy_bytes_;
    lock.unlock();
    options_.progress(
        [&] { return fmt::format("received {} from {}", mebibytes(bytes), url_.address()); });
    lock.lock();
  }
  if (copy_ == nullptr) return std::unexpected(*ended_);
  return std::exchange(copy_, nullptr)->map();
}

Result<std::string_view> Replication::read(std::span<char> buffer, Duration wait) {
  constexpr uint64_t read_bytes_kept = 8u << 20;
  std::unique_lock lock(mutex_);
  if (!segments_.empty() && read_bytes_ == segments_.front()->size() &&
      read_bytes_ >= read_bytes_kept) {
    segments_.pop_front();
    read_bytes_ = 0;
  }
  const auto has_bytes = [this] {
    return !segments_.empty() && read_bytes_ < segments_.front()->size();
  };
  changed_.wait_for(lock, std::chrono::nanoseconds(wait.ns), [&] { return has_bytes() || ended_; });
  if (!has_bytes()) {
    if (ended_) return std::unexpected(*ended_);
    return std::string_view();
  }
  COTERIE_TRY(bytes, segments_.front()->read(read_bytes_, buffer));
  read_bytes_ += bytes.size();
  return bytes;
}

}  // namespace coterie::importer
