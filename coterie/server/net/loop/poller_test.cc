// What is reported, how often, and what ends a sleep: with either system call for it.
#include "coterie/server/net/loop/poller.h"

#include <list>
#include <set>
#include <thread>

#include <gtest/gtest.h>

#include "coterie/server/net/loop/timers.h"
#include "coterie/server/net/sockets/descriptors.h"
#include "coterie/server/net/sockets/socket.h"

namespace coterie::world {
namespace {

class PollerTest : public testing::TestWithParam<Poller::SleepCall> {
 protected:
  // Returns the other end.
  static Descriptor connect(Watch& watch, Readiness awaited) {
    int ends[2];
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    EXPECT_TRUE(watch.open(Descriptor(ends[0]), awaited));
    return Descriptor(ends[1]);
  }
  // The number of handlers called.
  int turn(Duration sleep_most = {}) {
    poller_.wait(sleep_most);
    int count = 0;
    while (poller_.dispatch_one()) ++count;
    return count;
  }

  Poller poller_{GetParam()};
  Readiness last_;
  Watch watch_{poller_, [this](Readiness ready) { last_ = ready; }};
};

TEST_P(PollerTest, ASocketIsReadyUntilItIsEmpty) {
  const Descriptor other = connect(watch_, {.read = true});
  ::send(other.fd(), "ab", 2, 0);
  char byte[1];
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(turn(seconds(10)), 1);
    EXPECT_EQ(last_, Readiness{.read = true});
    EXPECT_EQ(receive_some(watch_.fd(), byte).bytes, 1u);
  }
  EXPECT_EQ(turn(), 0);
  EXPECT_FALSE(receive_some(watch_.fd(), byte).ended);
  watch_.await({.read = true, .write = true});
  EXPECT_EQ(turn(), 1);
  EXPECT_EQ(last_, Readiness{.write = true});
}

TEST_P(PollerTest, AnEndThatIsNotAwaitedLetsTheLoopSleepAndIsReportedLater) {
  connect(watch_, {});
  EXPECT_EQ(turn(), 0);
  const Instant start = monotonic_now();
  EXPECT_EQ(turn(microseconds(300)), 0);
  EXPECT_GE(monotonic_now() - start, microseconds(300));
  watch_.await({.read = true});
  EXPECT_EQ(turn(), 1);
}

TEST_P(PollerTest, AHandlerMayDestroyWatchesThatAreReady) {
  std::list<Watch> watches;
  for (int i = 0; i < 3; ++i)
    connect(watches.emplace_back(poller_, [&](Readiness) { watches.clear(); }), {.read = true});
  EXPECT_EQ(turn(), 1);
}

TEST_P(PollerTest, ANewDescriptorGetsNoEventOfTheOldOne) {
  connect(watch_, {.read = true});
  poller_.wait({});
  const Descriptor other = connect(watch_, {.read = true});
  EXPECT_FALSE(poller_.dispatch_one());
}

TEST_P(PollerTest, MoreThanOneWaitReportsAreReportedByTheNext) {
  constexpr size_t count = Poller::events_at_first + 10;
  if (raise_descriptor_limit() < count + 100) GTEST_SKIP() << "too few descriptors";
  std::list<Watch> watches;
  std::set<size_t> reported;
  for (size_t i = 0; i < count; ++i)
    connect(watches.emplace_back(poller_, [&, i](Readiness) { reported.insert(i); }),
            {.read = true});
  turn();
  EXPECT_EQ(reported.size(), Poller::events_at_first);
  reported.clear();
  turn();
  EXPECT_EQ(reported.size(), count);
}

TEST_P(PollerTest, PostsOfAnotherThreadEndTheSleepAndKeepTheirOrder) {
  int calls = 0;
  const std::jthread other([&] {
    for (int i = 0; i < 1000; ++i) poller_.post([&, i] { EXPECT_EQ(calls++, i); });
  });
  while (calls < 1000) ASSERT_EQ(turn(seconds(60)), 1);
}

INSTANTIATE_TEST_SUITE_P(Sleeping, PollerTest,
                         testing::Values(Poller::SleepCall::epoll_pwait2,
                                         Poller::SleepCall::ppoll));

}  // namespace
}  // namespace coterie::world
