// See disk_helper.h.
#include "coterie/server/net/disk_helper.h"

#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/net/signal_events.h"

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
  wake_.notify_one();
}

// If the system refuses a thread, the others do its work.
void DiskHelper::call_sync_threads() {
  while (sync_threads_.size() < std::min(syncing_.size() + queue_.size(), syncs_at_once_max)) {
    Result<std::thread> thread = start_thread_without_signals([this] { run_syncs(); });
    if (!thread) break;
    sync_threads_.push_back(*std::move(thread));
  }
  wake_sync_threads_.notify_all();
}

DiskTasks DiskHelper::take_done() {
  const std::lock_guard guard(mutex_);
  return std::exchange(done_, {});
}

void DiskHelper::run() {
  const FileStore::Breathe breather = [this] { return breathe(); };
  std::unique_lock lock(mutex_);
  while (!ending_) {
    if (!has_sync_threads() && write_urgent(lock)) continue;
    const auto holds_up = [&](const std::string& name) { return queue_.front()->touches(name); };
    if (queue_.empty() || queue_.front()->synced_write() ||
        std::ranges::any_of(syncing_, holds_up)) {
      wake_.wait(lock);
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
  std::unique_lock lock(mutex_);
  while (!ending_) {
    if (!crawls_ || !write_urgent(lock)) wake_sync_threads_.wait(lock);
  }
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
  while (!ending_ && !has_sync_threads() && write_urgent(lock)) {
    COTERIE_COVERAGE_MARK("synced write between the slices of long disk work");
  }
  return !ending_;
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
