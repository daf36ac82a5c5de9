// The helper thread for slow work on the disk, the only one beside the loop: making and removing
// files, syncing large ones, reading, compressing, and while the disk is slow the synced writes too. Those go
// first: they overtake other work and are let in between the slices of long work, unless they touch
// the same file.
//
// While syncs take very long, those of different files run at the same time, on threads of their
// own, and take turns with the other work. Otherwise each group of a sharded node would wait for the
// syncs of all others, and nothing else would ever be done.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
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
  // In the order of completion; tasks on one file in the order of submission.
  DiskTasks take_done();

 private:
  void run();
  // The synced writes to one file that may go now; empty when there are none. REQUIRES: the mutex
  // is held
  DiskTasks take_urgent();
  std::vector<DiskTasks> take_urgent_groups();  // each for another file; likewise
  bool breathe();
  void write_groups(std::vector<DiskTasks> groups);
  void write_group(DiskTasks group);
  void hand_back(DiskTasks tasks);

  FileStore& store_;
  const std::function<void()> on_done_;
  std::atomic<bool> crawls_ = false;  // the last sync took very long
  std::mutex mutex_;                  // guards what follows
  std::condition_variable wake_;
  std::deque<std::unique_ptr<DiskTask>> queue_;
  DiskTasks done_;
  bool ending_ = false;
  const DiskTask* current_ = nullptr;  // long work under way
  std::thread thread_;
};

}  // namespace coterie::world
