// See loop_watcher.h. The thread has a small stack and, unless the links use TLS, allocates nothing,
// so that it costs a process with a limit on its address space next to nothing.
#include "coterie/server/net/loop/loop_watcher.h"

#include <array>
#include <chrono>
#include <csignal>
#include <cstring>
#include <string>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/server/net/loop/timers.h"
#include "coterie/server/world/frame.h"

namespace coterie::world {

namespace {

constexpr size_t stack_bytes = 2u << 20;  // thread-local data are taken from it

Duration read_clock(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
}

}  // namespace

LoopWatcher::~LoopWatcher() {
  if (!thread_) return;
  {
    const std::lock_guard guard(mutex_);
    ending_ = true;
  }
  wake_.notify_one();
  ::pthread_join(*thread_, nullptr);
}

Result<void> LoopWatcher::set_signs(BusySigns signs) {
  COTERIE_ASSERT(signs.interval.ns > 0 && signs.frame.size() <= BusySigns::frame_bytes_max);
  COTERIE_ASSERT(signs.mark_offset + sizeof(uint64_t) <= signs.frame.size());
  const std::lock_guard guard(mutex_);
  signs_ = std::move(signs);
  set_mark(0);
  return thread_ ? Result<void>() : start();
}

Result<void> LoopWatcher::start() {
  ::pthread_getcpuclockid(::pthread_self(), &processor_clock_);
  pthread_attr_t attributes;
  ::pthread_attr_init(&attributes);
  ::pthread_attr_setstacksize(&attributes, stack_bytes);
  // Signals are the loop's.
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  pthread_t thread{};
  const auto body = [](void* self) -> void* {
    static_cast<LoopWatcher*>(self)->run();
    return nullptr;
  };
  const int error = ::pthread_create(&thread, &attributes, body, this);
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  ::pthread_attr_destroy(&attributes);
  if (error != 0) return fail(Fault::io, std::strerror(error));
  thread_ = thread;
  return {};
}

void LoopWatcher::run() {
  BusyWatch watch;
  std::unique_lock lock(mutex_);
  while (!wake_.wait_for(lock, std::chrono::nanoseconds(signs_.interval.ns),
                         [this] { return ending_; })) {
    const uint64_t turn = turn_.load(std::memory_order_relaxed);
    const Duration processor = turn == 0 ? Duration() : read_clock(processor_clock_);
    const BusyWatch::Finding found = watch.look({monotonic_now(), turn, processor}, signs_.limit);
    long_work_ns_.fetch_add(found.worked.ns, std::memory_order_relaxed);
    if (found.sign) send_signs();
  }
}

// REQUIRES: the mutex is held, so that the mark belongs to these signs
void LoopWatcher::send_signs() const {
  std::array<char, frame_header_bytes + BusySigns::frame_bytes_max> sign{};
  char* const body = sign.data() + frame_header_bytes;
  const size_t size_bytes = signs_.frame.copy(body, signs_.frame.size());
  store_le(body + signs_.mark_offset, mark_.load(std::memory_order_relaxed));
  store_le(sign.data(), static_cast<uint32_t>(size_bytes));
  store_le(sign.data() + 4, crc32c({body, size_bytes}));
  for (const NodeId peer : signs_.to) send_(peer, {sign.data(), frame_header_bytes + size_bytes});
}

}  // namespace coterie::world
