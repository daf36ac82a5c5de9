// Every call is made once, and by other threads only where there are enough calls.
#include "coterie/server/net/loop/io_threads.h"

#include <csignal>
#include <latch>

#include <gtest/gtest.h>

namespace coterie::world {
namespace {

TEST(IoThreads, EveryCallIsMadeOnceBeforeTheReturn) {
  IoThreads threads;
  ASSERT_TRUE(threads.start(4));
  for (size_t count = 0; count < 1000; ++count) {
    std::vector<int> calls(count);
    threads.for_each(count, [&](size_t i) { ++calls[i]; });
    ASSERT_EQ(calls, std::vector<int>(count, 1));
  }
}

TEST(IoThreads, AllWorkAtOnceAndLeaveSignalsToTheLoop) {
  IoThreads threads;
  ASSERT_TRUE(threads.start(3));
  std::latch together(3);
  std::atomic<int> blocking = 0;
  threads.for_each(3 * IoThreads::calls_per_thread_least, [&](size_t i) {
    if (i >= 3) return;
    together.arrive_and_wait();
    sigset_t blocked;
    ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
    blocking += sigismember(&blocked, SIGTERM);
  });
  EXPECT_EQ(blocking, 2);
}

TEST(IoThreads, FewCallsStayInTheLoopsThread) {
  IoThreads threads;
  ASSERT_TRUE(threads.start(4));
  const auto loop = std::this_thread::get_id();
  threads.for_each(2 * IoThreads::calls_per_thread_least - 1,
                   [&](size_t) { EXPECT_EQ(std::this_thread::get_id(), loop); });
}

}  // namespace
}  // namespace coterie::world
