// See audit_log.h.
#include "coterie/server/audit/audit_log.h"

#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <deque>
#include <fstream>
#include <mutex>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "coterie/os/files.h"
#include "coterie/server/audit/chained_file.h"
#include "coterie/server/net/loop/signal_events.h"

namespace coterie::audit {

namespace {

// The pause after a write keeps the log's syncs from competing with those of the data.
constexpr std::chrono::milliseconds write_interval{50};
constexpr std::chrono::seconds closing_patience{2};

size_t bytes_of_lines(const std::deque<std::string>& lines) {
  size_t bytes = 0;
  for (const std::string& line : lines) bytes += line.size();
  return bytes;
}

// False: the file does not hold them.
bool keep_spare_lines(const std::string& path, const std::deque<std::string>& lines) {
  if (lines.empty()) {
    std::remove(path.c_str());
    return true;
  }
  std::string text;
  for (const std::string& line : lines) text.append(line) += '\n';
  return os::replace_durably(path, text, {::geteuid(), ::getegid(), 0600, true}).error == 0;
}

}  // namespace

struct AuditLog::Shared {
  explicit Shared(ChainedFile opened) : file(std::move(opened)) {}

  void write_until_closed() {
    std::deque<std::string> lines;  // taken from the queue, and not yet written
    bool is_spare_current = false;
    std::unique_lock lock(mutex);
    for (bool last = false; !last;) {
      changed.wait(lock, [&] { return closing || reopen || !queue.empty() || !lines.empty(); });
      last = closing;
      reopen = false;
      const bool has_news = !queue.empty();
      const std::string spare = spare_path;
      for (std::string& line : std::exchange(queue, {})) lines.push_back(std::move(line));
      lock.unlock();
      const size_t count = lines.size(), bytes = bytes_of_lines(lines);
      const Result<void> followed = file.follow_path();
      const Result<void> appended = file.append(lines);
      const size_t bytes_left = bytes_of_lines(lines);
      if (has_news || lines.size() != count) is_spare_current = false;
      if (!spare.empty() && !is_spare_current) is_spare_current = keep_spare_lines(spare, lines);
      lock.lock();
      is_spared = is_spare_current;
      written += count - lines.size();
      waiting_bytes -= bytes - bytes_left;
      is_stuck = !appended;
      problem = !appended ? appended.error().message : !followed ? followed.error().message : "";
      changed.wait_for(lock, write_interval, [&] { return closing; });
    }
    closed = true;
    changed.notify_all();
  }

  ChainedFile file;  // the writer's alone
  std::mutex mutex;  // for the rest; never held during a call to the disk
  std::condition_variable changed;
  std::deque<std::string> queue;
  size_t waiting_bytes = 0;  // in the queue and with the writer
  uint64_t written = 0;
  std::string problem, spare_path;
  bool is_stuck = false;   // the last attempt to append has failed
  bool is_spared = false;  // the spare file has what that attempt has left
  bool reopen = false;
  bool closing = false;
  bool closed = false;
};

Result<std::unique_ptr<AuditLog>> AuditLog::open(const std::string& path, NodeId node,
                                                 QueueLimits limits) {
  COTERIE_TRY(file, ChainedFile::open(path));
  auto shared = std::make_shared<Shared>(std::move(file));
  COTERIE_TRY(writer,
              world::start_thread_without_signals([shared] { shared->write_until_closed(); }));
  std::unique_ptr<AuditLog> log(new AuditLog);
  log->node_ = node;
  log->limits_ = limits;
  log->shared_ = std::move(shared);
  log->writer_ = std::move(writer);
  return log;
}

AuditLog::~AuditLog() {
  if (writer_.joinable()) static_cast<void>(close());
}

Result<void> AuditLog::close() {
  std::unique_lock lock(shared_->mutex);
  shared_->closing = true;
  shared_->changed.notify_all();
  const bool closed =
      shared_->changed.wait_for(lock, closing_patience, [this] { return shared_->closed; });
  lock.unlock();
  if (closed) {
    writer_.join();
  } else {
    writer_.detach();
  }
  const uint64_t missing = queued_ - written() + lost_ - lost_reported_;
  std::string cause = problem();
  if (missing == 0 && cause.empty()) return {};
  if (missing == 0) return fail(Fault::io, std::move(cause));
  return fail(Fault::io, fmt::format("at least {} audit record{} not written: {}", missing,
                                     missing == 1 ? " was" : "s were",
                                     cause.empty() ? std::string("the disk is too slow") : cause));
}

void AuditLog::use_spare_file(const std::string& path) {
  std::ifstream left(path);
  const std::lock_guard lock(shared_->mutex);
  if (!shared_->spare_path.empty()) return;
  shared_->spare_path = path;
  for (std::string line; std::getline(left, line); ++queued_) {
    shared_->waiting_bytes += line.size();
    shared_->queue.push_back(std::move(line));
  }
  shared_->changed.notify_all();
}

bool AuditLog::enqueue(std::string line, size_t bytes_max) {
  const std::lock_guard lock(shared_->mutex);
  if (shared_->waiting_bytes + line.size() > bytes_max) return false;
  shared_->waiting_bytes += line.size();
  shared_->queue.push_back(std::move(line));
  ++queued_;
  if (shared_->queue.size() == 1) shared_->changed.notify_all();
  return true;
}

void AuditLog::add(const Record& record, WallTime now, size_t bytes_max) {
  report_losses(now);
  if (!enqueue(unchained_line(record, now, node_), bytes_max)) ++lost_;
}

bool AuditLog::has_room(bool in_reserve) const {
  const std::lock_guard lock(shared_->mutex);
  if (shared_->is_stuck && !(in_reserve && shared_->is_spared)) return false;
  return shared_->waiting_bytes <
         (in_reserve ? limits_.bytes_max + limits_.reserved_bytes / 2 : limits_.bytes_max / 2);
}

void AuditLog::write(const Record& record, WallTime now) { add(record, now, limits_.bytes_max); }

void AuditLog::write_reserved(const Record& record, WallTime now) {
  add(record, now, limits_.bytes_max + limits_.reserved_bytes);
}

void AuditLog::write_frequent(const Record& record, WallTime now) {
  if (summaries_.admit(record) &&
      !enqueue(unchained_line(record, now, node_), limits_.frequent_bytes_max))
    summaries_.count_unwritten(record);
}

void AuditLog::summarize(WallTime now, bool is_last) {
  if (!is_last && !has_room(false)) return;
  for (const Record& summary : summaries_.end_period()) write(summary, now);
}

// Only when much room is free, so that these records do not take what little there is.
void AuditLog::report_losses(WallTime now) {
  if (lost_ == lost_reported_) return;
  Record record{.event = "lost", .outcome = Outcome::failed};
  record.fields.number("count", lost_ - lost_reported_);
  if (enqueue(unchained_line(record, now, node_), limits_.frequent_bytes_max / 2))
    lost_reported_ = lost_;
}

void AuditLog::reopen() {
  const std::lock_guard lock(shared_->mutex);
  shared_->reopen = true;
  shared_->changed.notify_all();
}

uint64_t AuditLog::written() const {
  const std::lock_guard lock(shared_->mutex);
  return shared_->written;
}

std::string AuditLog::problem() const {
  const std::lock_guard lock(shared_->mutex);
  return shared_->problem;
}

}  // namespace coterie::audit
