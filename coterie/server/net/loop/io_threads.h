// Spreads the system calls of one phase of a turn over threads, as Redis 6 does (networking.c,
// "Threaded I/O"). The loop's thread takes part, and goes on only when all calls are made, so nothing
// else in the node needs a lock. Unlike those of Redis the threads sleep between phases, and each
// takes the next call when it is free: one that wakes up late is not waited for.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "coterie/base/result.h"

namespace coterie::world {

class IoThreads {
 public:
  // Waking a thread for fewer calls takes longer than making them.
  static constexpr size_t calls_per_thread_least = 8;

  ~IoThreads();

  // `count` includes the caller's thread: 1 starts none. Fault::io: the system gives no more.
  Result<void> start(size_t count);
  // Makes call(0) to call(count - 1), each once, in any order and thread, and returns after all.
  // They may read a Payload, but neither copy nor drop one.
  void for_each(size_t count, const std::function<void(size_t)>& call);

 private:
  void serve();
  void make_calls();

  std::vector<std::thread> threads_;
  // Of the phase under way. Set while no thread is wanted or busy.
  const std::function<void(size_t)>* call_ = nullptr;
  size_t count_ = 0;
  std::atomic<size_t> next_ = 0;

  std::mutex mutex_;  // guards the rest
  std::condition_variable begun_;
  std::condition_variable done_;
  size_t wanted_ = 0;  // threads that may still join the phase
  size_t busy_ = 0;
  bool stopping_ = false;
};

}  // namespace coterie::world
