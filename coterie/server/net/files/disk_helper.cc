// See disk_helper.h.
#include "coterie/server/net/files/disk_helper.h"

#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/net/files/direct_buffer.h"
#include "coterie/server/net/loop/signal_events.h"

namespace coterie::world {

namespace {
constexpr size_t syncs_at_once_max = 32;
}  // namespace

DiskHelper::DiskHelper(FileStore& store, std::function<void()> on_done)
    : store_(store), on_done_(std::move(on_done)) {}

DiskHelper::~DiskHelper() {
  {
    const std::lock_guard guard(mutex_);
    ending_ = true;
  }
  wake_.notify_one();
  wake_sync_threads_.notify_all();
  if (thread_.joinable()) thread_.join();
  for (std::thread& thread : sync_threads_) thread.join();
}

Result<void> DiskHelper::start() {
  COTERIE_TRY(thread, start_thread_without_signals([this] { run(); }));
  thread_ = std::move(thread);
  return {};
}

void DiskHelper::submit(std::unique_ptr<DiskTask> task) {
  {
    const std::lock_guard guard(mutex_);
    queue_.push_back(std::move(task));
    if (crawls_) call_sync_threads();
  }
  wake_.notify_one();
}

void DiskHelper::set_crawling(bool crawls) {
  if (crawls == crawls_) return;  // only the caller's thread changes it
  const std::lock_guard guard(mutex_);
  crawls_ = crawls;
  if (crawls) call_sync_threads();
  wake_sync_threads_.notify_all();
  wake_.notify_one();
}

size_t DiskHelper::files_to_sync() const {
  std::set<std::string_view> files(syncing_.begin(), syncing_.end());
  for (const std::unique_ptr<DiskTask>& task : queue_) {
    if (task->synced_write()) files.insert(task->name);
  }
  return files.size();
}

// If the system refuses a thread, the others do its work.
void DiskHelper::call_sync_threads() {
  join_ended_threads();
  const size_t wanted = std::min(files_to_sync(), syncs_at_once_max);
  while (sync_threads_.size() < wanted) {
    Result<std::thread> thread = start_thread_without_signals([this] { run_syncs(); });
    if (!thread) break;
    sync_threads_.push_back(*std::move(thread));
  }
  wake_sync_threads_.notify_all();
}

void DiskHelper::join_ended_threads() {
  for (const std::thread::id id : std::exchange(ended_, {})) {
    const auto thread = std::ranges::find(sync_threads_, id, &std::thread::get_id);
    thread->join();
    sync_threads_.erase(thread);
  }
}

DiskTasks DiskHelper::take_done() {
  const std::lock_guard guard(mutex_);
  return std::exchange(done_, {});
}

void DiskHelper::run() {
  const FileStore::Breathe breather = [this] { return breathe(); };
  std::unique_lock lock(mutex_);
  while (!ending_) {
    join_ended_threads();
    const bool wrote = write_waiting(lock);
    const auto holds_up = [&](const std::string& name) { return queue_.front()->touches(name); };
    if (ending_ || queue_.empty() || queue_.front()->synced_write() ||
        std::ranges::any_of(syncing_, holds_up)) {
      if (!wrote) wake_.wait(lock);
      continue;
    }
    DiskTasks one;
    one.push_back(std::move(queue_.front()));
    queue_.pop_front();
    current_ = one.front().get();
    lock.unlock();
    store_.carry_out(*one.front(), breather);
    lock.lock();
    current_ = nullptr;
    hand_back(std::move(one), lock);
  }
}

void DiskHelper::run_syncs() {
  avoids_direct_buffer = true;  // there are many of these threads, and their disk is slow anyway
  std::unique_lock lock(mutex_);
  while (!ending_ && crawls_) {
    if (!write_urgent(lock)) wake_sync_threads_.wait(lock);
  }
  ended_.push_back(std::this_thread::get_id());
  wake_.notify_one();
}

DiskTasks DiskHelper::take_urgent() {
  DiskTasks group;
  for (size_t i = 0; i < queue_.size(); ++i) {
    if (!queue_[i]->synced_write()) continue;
    const std::string name = queue_[i]->name;
    const bool waits =
        syncing_.contains(name) || (current_ != nullptr && current_->touches(name)) ||
        std::any_of(
            queue_.begin(), queue_.begin() + static_cast<ptrdiff_t>(i),
            [&](const std::unique_ptr<DiskTask>& earlier) { return earlier->touches(name); });
    if (waits) continue;
    // With it, those that follow on the same file: one sync does for all.
    while (i < queue_.size() && (!queue_[i]->touches(name) || queue_[i]->synced_write())) {
      if (queue_[i]->name == name) {
        group.push_back(std::move(queue_[i]));
        queue_.erase(queue_.begin() + static_cast<ptrdiff_t>(i));
      } else {
        ++i;
      }
    }
    break;
  }
  return group;
}

bool DiskHelper::breathe() {
  std::unique_lock lock(mutex_);
  if (write_waiting(lock))
    COTERIE_COVERAGE_MARK("synced write between the slices of long disk work");
  return !ending_;
}

bool DiskHelper::write_waiting(std::unique_lock<std::mutex>& lock) {
  const size_t files = files_to_sync();
  size_t written = 0;
  while (written < files && !ending_ && !has_sync_threads() && write_urgent(lock)) ++written;
  return written > 0;
}

bool DiskHelper::write_urgent(std::unique_lock<std::mutex>& lock) {
  DiskTasks group = take_urgent();
  if (group.empty()) return false;
  const auto file = syncing_.insert(group.front()->name).first;
  wake_.notify_one();  // other work may be first in the queue now
  lock.unlock();
  std::vector<DiskTask*> tasks;
  for (const std::unique_ptr<DiskTask>& task : group) tasks.push_back(task.get());
  store_.write(tasks);
  lock.lock();
  syncing_.erase(file);
  hand_back(std::move(group), lock);
  return true;
}

void DiskHelper::hand_back(DiskTasks tasks, std::unique_lock<std::mutex>& lock) {
  const bool first = done_.empty();
  for (std::unique_ptr<DiskTask>& task : tasks) done_.push_back(std::move(task));
  wake_.notify_one();
  if (crawls_) wake_sync_threads_.notify_all();
  lock.unlock();
  if (first) on_done_();
  lock.lock();
}

}  // namespace coterie::world
