// See io_threads.h.
#include "coterie/server/net/loop/io_threads.h"

#include <algorithm>

#include "coterie/server/net/loop/signal_events.h"

namespace coterie::world {

IoThreads::~IoThreads() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  lock.unlock();
  begun_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

Result<void> IoThreads::start(size_t count) {
  while (threads_.size() + 1 < count) {
    COTERIE_TRY(thread, start_thread_without_signals([this] { serve(); }));
    threads_.push_back(std::move(thread));
  }
  return {};
}

void IoThreads::for_each(size_t count, const std::function<void(size_t)>& call) {
  const size_t threads = std::min(threads_.size() + 1, count / calls_per_thread_least);
  if (threads <= 1) {
    for (size_t i = 0; i < count; ++i) call(i);
    return;
  }
  std::unique_lock lock(mutex_);
  call_ = &call;
  count_ = count;
  next_ = 0;
  wanted_ = threads - 1;
  lock.unlock();
  for (size_t i = 1; i < threads; ++i) begun_.notify_one();
  make_calls();
  lock.lock();
  wanted_ = 0;
  done_.wait(lock, [this] { return busy_ == 0; });
}

void IoThreads::make_calls() {
  for (size_t i = next_++; i < count_; i = next_++) (*call_)(i);
}

void IoThreads::serve() {
  std::unique_lock lock(mutex_);
  while (true) {
    begun_.wait(lock, [this] { return stopping_ || wanted_ > 0; });
    if (stopping_) return;
    --wanted_;
    ++busy_;
    lock.unlock();
    make_calls();
    lock.lock();
    if (--busy_ == 0) done_.notify_one();
  }
}

}  // namespace coterie::world
