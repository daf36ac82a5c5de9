// The mistakes of the course's monitor, each as a test: it counts no message, divides a lifetime's
// count by a minute, keeps every latency for ever, and measures from when a request was sent.
#include "coterie/client/guard/monitor.h"

#include <gtest/gtest.h>

namespace coterie::guard {
namespace {

constexpr Instant start{seconds(77).ns};

void operation(Monitor& monitor, Instant due, Duration latency, Outcome outcome = Outcome::done,
               uint64_t bytes = 100) {
  monitor.end(monitor.begin(due), outcome, bytes, due + latency);
}

TEST(Monitor, CountsEveryOperation) {
  Monitor monitor({}, start);
  for (int i = 0; i < 100; ++i) {
    operation(monitor, start + milliseconds(100 * i), milliseconds(2));
  }
  const Tally recent = monitor.recent(start + seconds(10));
  EXPECT_EQ(recent.operations(), 100u);
  EXPECT_EQ(recent.per_second(), 10);
  EXPECT_EQ(recent.bytes_per_second(), 1000);
}

// 100 a second for an hour, then 5 a second: a lifetime's count over 60 s would say 6,000 and rise.
TEST(Monitor, TheRateIsThatOfTheLastMinute) {
  Monitor monitor({}, start);
  for (int i = 0; i < 360'000; ++i) {
    operation(monitor, start + milliseconds(10 * i), Duration{});
  }
  const Instant hour = start + seconds(3600);
  EXPECT_EQ(monitor.recent(hour - nanoseconds(1)).covered, seconds(60) - nanoseconds(1));
  EXPECT_NEAR(monitor.recent(hour - nanoseconds(1)).per_second(), 100, 1e-6);
  for (int i = 0; i < 300; ++i) operation(monitor, hour + milliseconds(200 * i), Duration{});
  EXPECT_NEAR(monitor.recent(hour + seconds(60) - nanoseconds(1)).per_second(), 5, 1e-6);
  EXPECT_EQ(monitor.total(hour + seconds(60)).operations(), 360'300u);
  EXPECT_EQ(monitor.recent(hour + seconds(200)).per_second(), 0);
}

TEST(Monitor, AYoungMonitorDividesByItsAge) {
  Monitor monitor({}, start);
  EXPECT_EQ(monitor.recent(start).per_second(), 0);
  for (int i = 0; i < 20; ++i) operation(monitor, start + milliseconds(100 * i), Duration{});
  EXPECT_EQ(monitor.recent(start + seconds(2)).per_second(), 10);
}

TEST(Monitor, ErrorsAreCountedByKind) {
  Monitor monitor({}, start);
  for (int i = 0; i < 10; ++i) operation(monitor, start, Duration{}, Outcome::done);
  for (int i = 0; i < 3; ++i) operation(monitor, start, Duration{}, Outcome::refused);
  for (int i = 0; i < 2; ++i) operation(monitor, start, Duration{}, Outcome::failed);
  operation(monitor, start, seconds(1), Outcome::unknown, 0);
  const Tally recent = monitor.recent(start + seconds(1));
  EXPECT_EQ(recent.count(Outcome::done), 10u);
  EXPECT_EQ(recent.count(Outcome::refused), 3u);
  EXPECT_EQ(recent.count(Outcome::failed), 2u);
  EXPECT_EQ(recent.count(Outcome::unknown), 1u);
  EXPECT_EQ(recent.operations(), 16u);
  EXPECT_EQ(recent.latency_ns.most(), seconds(1).ns);
}

TEST(Monitor, WhatNeverEndsIsUnderWay) {
  Monitor monitor({}, start);
  const Monitor::Operation stuck = monitor.begin(start);
  operation(monitor, start, milliseconds(1));
  EXPECT_EQ(monitor.under_way(), 1u);
  monitor.end(stuck, Outcome::unknown, 0, start + seconds(500));
  EXPECT_EQ(monitor.under_way(), 0u);
}

// One request is due every 10 ms and takes 1 ms, but once the service stands still for a second.
// The client sends one after the other. Measured from when it sent them, one in a thousand was
// slow. Measured from when they were due, a hundred and more were: the k-th after the standstill
// waited 9 ms less than the one before it.
TEST(Monitor, AStandstillShowsInAllThatWasDueInIt) {
  Monitor by_schedule({}, start);
  Monitor by_sending({}, start);
  Instant now = start;
  for (int i = 0; i < 1000; ++i) {
    const Instant due = start + milliseconds(10 * i);
    const Instant sent = std::max(now, due);
    const auto scheduled = by_schedule.begin(due);
    const auto naive = by_sending.begin(sent);
    now = sent + (i == 300 ? seconds(1) : milliseconds(1));
    by_schedule.end(scheduled, Outcome::done, 0, now);
    by_sending.end(naive, Outcome::done, 0, now);
  }
  const auto p99_ms = [&](const Monitor& monitor) {
    return static_cast<double>(monitor.total(now).latency_ns.quantile(0.99)) / 1e6;
  };
  EXPECT_NEAR(p99_ms(by_sending), 1, 1.0 / 64);
  // The eleventh slowest of a thousand.
  EXPECT_NEAR(p99_ms(by_schedule), 1000 - 10 * 9, 910.0 / 64);
}

}  // namespace
}  // namespace coterie::guard
