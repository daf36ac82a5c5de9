// The helper thread for slow work on the disk: making and removing
// files, syncing large ones, reading, compressing, and while the disk is slow the synced writes too. Those go
// first: they overtake other work and are let in between the slices of long work, unless they touch
// the same file. The two kinds take turns, so that steady writes cannot hold up a snapshot for ever.
//
// While syncs take very long, those of different files run at the same time, on threads of their
// own, and each begins at once. Otherwise each group of a sharded node would wait for the syncs of the
// others, and nothing else would ever be done. Each such thread costs over a MiB, so they end when
// the disk has recovered.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "coterie/server/net/files/disk_task.h"
#include "coterie/server/net/files/file_store.h"

namespace coterie::world {

class DiskHelper {
 public:
  // `on_done` is called by the helper's thread when take_done() has something to give after having
  // had nothing. `store` outlives the helper.
  DiskHelper(FileStore& store, std::function<void()> on_done);
  // Waits for the system call that is under way; what was not begun is dropped.
  ~DiskHelper();
  DiskHelper(const DiskHelper&) = delete;
  DiskHelper& operator=(const DiskHelper&) = delete;

  // Once, before the first task. Fault::io: the system refuses a thread.
  Result<void> start();
  void submit(std::unique_ptr<DiskTask> task);
  // Whether syncs take very long. Call it on the thread that submits.
  void set_crawling(bool crawls);
  // In the order of completion; tasks on one file in the order of submission.
  DiskTasks take_done();

 private:
  void run();
  void run_syncs();
  bool breathe();
  // The rest need the mutex. The last three release it for a while.
  bool has_sync_threads() const { return crawls_ && sync_threads_.size() > ended_.size(); }
  size_t files_to_sync() const;
  void call_sync_threads();
  void join_ended_threads();
  DiskTasks take_urgent();  // the synced writes to one file that may go now; empty: there are none
  bool write_urgent(std::unique_lock<std::mutex>& lock);   // false: there were none
  bool write_waiting(std::unique_lock<std::mutex>& lock);  // the same, once for each file
  void hand_back(DiskTasks tasks, std::unique_lock<std::mutex>& lock);

  FileStore& store_;
  const std::function<void()> on_done_;
  std::mutex mutex_;  // guards what follows
  std::condition_variable wake_, wake_sync_threads_;
  bool crawls_ = false;
  std::set<std::string> syncing_;  // the files with a synced write under way
  std::vector<std::thread> sync_threads_;
  std::vector<std::thread::id> ended_;  // those of them that need only be joined
  std::deque<std::unique_ptr<DiskTask>> queue_;
  DiskTasks done_;
  bool ending_ = false;
  const DiskTask* current_ = nullptr;  // long work under way
  std::thread thread_;
};

}  // namespace coterie::world
