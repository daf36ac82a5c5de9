// The thread that looks at the loop at regular intervals, and sends busy signs to the peers while
// one turn computes for long. The rule is in server/world/busy_watch.h. The loop pays two plain stores a
// turn for it.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

#include <pthread.h>
#include <time.h>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/server/world/busy_watch.h"

namespace coterie::world {

// All calls are for the loop's thread.
class LoopWatcher {
 public:
  // Called by the watcher's thread with a whole frame, header included.
  using Send = std::function<void(NodeId, std::string_view)>;

  explicit LoopWatcher(Send send) : send_(std::move(send)) {}
  ~LoopWatcher();
  LoopWatcher(const LoopWatcher&) = delete;
  LoopWatcher& operator=(const LoopWatcher&) = delete;

  // The first call starts the thread, which watches the caller; Fault::io when there is no room for
  // a thread. Sets the mark to 0.
  Result<void> set_signs(BusySigns signs);
  void set_mark(uint64_t mark) { mark_.store(mark, std::memory_order_relaxed); }
  // The loop computes in this turn from now on; 0: it sleeps or waits for the disk.
  void computes_in(uint64_t turn) { turn_.store(turn, std::memory_order_relaxed); }
  Duration long_work() const { return {long_work_ns_.load(std::memory_order_relaxed)}; }

 private:
  Result<void> start();
  void run();
  void send_signs() const;

  const Send send_;
  std::atomic<uint64_t> turn_ = 0;
  std::atomic<uint64_t> mark_ = 0;
  std::atomic<int64_t> long_work_ns_ = 0;
  clockid_t processor_clock_ = 0;  // of the loop's thread
  std::optional<pthread_t> thread_;

  std::mutex mutex_;  // guards what follows
  std::condition_variable wake_;
  BusySigns signs_;
  bool ending_ = false;
};

}  // namespace coterie::world
