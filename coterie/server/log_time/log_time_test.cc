// Log time: never back, never far, and no single clock moves it.
#include "coterie/server/log_time/log_time.h"

#include <algorithm>

#include <gtest/gtest.h>

namespace coterie::clock {
namespace {

Now at(int64_t monotonic_ms, int64_t wall_ms) {
  return {Instant{0} + milliseconds(monotonic_ms), WallTime{wall_ms}};
}

TEST(LogTime, StartsAtTheMedianButNeverBelowTheLog) {
  LogTime time(NodeId(1));
  time.heard(NodeId(2), WallTime{5'000}, at(0, 1'000));
  time.heard(NodeId(3), WallTime{4'000}, at(0, 1'000));
  time.lead(100, 2, at(0, 1'000));
  EXPECT_EQ(time.stamp_ms(at(0, 1'000)), 4'000);
  time.lead(9'000, 2, at(0, 1'000));
  EXPECT_EQ(time.stamp_ms(at(0, 1'000)), 9'000);
}

TEST(LogTime, OneWrongClockMovesNothing) {
  for (int64_t wrong : {0, 1'000'000'000}) {
    LogTime time(NodeId(1));
    time.heard(NodeId(2), WallTime{10'000}, at(0, 10'001));
    time.heard(NodeId(3), WallTime{wrong}, at(0, 10'001));
    EXPECT_NEAR(static_cast<double>(time.estimate_ms(at(0, 10'001))), 10'000, 1);
  }
}

TEST(LogTime, TheLowerMedianOfAMajorityCountsAndOneAloneBelievesItself) {
  LogTime time(NodeId(1));
  time.lead(0, 2, at(0, 9'000));
  EXPECT_EQ(time.estimate_ms(at(0, 9'000)), 9'000);
  time.heard(NodeId(1), WallTime{1}, at(0, 9'000));  // itself: one voice is enough
  EXPECT_EQ(time.estimate_ms(at(0, 9'000)), 9'000);
  time.heard(NodeId(2), WallTime{5'000}, at(0, 9'000));
  EXPECT_EQ(time.estimate_ms(at(0, 9'000)), 5'000);
  time.lead(0, 3, at(0, 9'000));  // two of five are no majority
  EXPECT_EQ(time.estimate_ms(at(0, 9'000)), 9'000);
}

TEST(LogTime, AClockThatGoesBackCountsAtOnceButALateMessageDoesNot) {
  for (const int64_t second_reading : {40'000, 100'100}) {
    LogTime time(NodeId(1));
    time.set_majority(2);
    for (const uint64_t peer : {2, 3}) {
      time.heard(NodeId(peer), WallTime{100'000}, at(0, 100'000));
      time.heard(NodeId(peer), WallTime{second_reading}, at(5'000, 105'000));
    }
    const bool went_back = second_reading < 100'000;
    EXPECT_EQ(time.take_step_back(), went_back);
    EXPECT_EQ(time.majority_behind_ms(105'000, at(5'000, 105'000)), went_back ? 65'000 : 0);
  }
}

TEST(LogTime, CanBeReadWithoutBeingMoved) {
  LogTime time(NodeId(1));
  time.lead(10'000, 1, at(0, 10'000));
  EXPECT_EQ(time.reading_ms(at(700, 10'700)), 10'700);
  EXPECT_EQ(time.stamp_ms(at(1'000, 11'000)), 11'000);
  EXPECT_EQ(time.reading_ms(at(1'500, 11'500)), 11'500);
}

TEST(LogTime, AnInstantThatIsPastCountsNoTimeTwice) {
  LogTime time(NodeId(1));
  time.lead(10'000, 1, at(0, 10'000));
  EXPECT_EQ(time.stamp_ms(at(1'000, 11'000)), 11'000);
  EXPECT_EQ(time.stamp_ms(at(500, 10'500)), 11'000);
  EXPECT_EQ(time.stamp_ms(at(2'000, 12'000)), 12'000);
}

TEST(LogTime, RunsByTheMonotonicClockAndLeansAtMostOnePercent) {
  LogTime time(NodeId(1));
  time.lead(10'000, 1, at(0, 10'000));
  EXPECT_EQ(time.stamp_ms(at(1'000, 11'000)), 11'000);
  // The wall clock is set ahead by 0.9 s: a second later log time has moved by 1.01 s and no more.
  EXPECT_EQ(time.stamp_ms(at(2'000, 12'900)), 12'010);
  // Back by as much: it slows down.
  EXPECT_EQ(time.stamp_ms(at(3'000, 12'100)), 13'000);
}

TEST(LogTime, IsNeverFurtherBehindThanASecond) {
  constexpr int64_t hour = 3'600'000;
  LogTime time(NodeId(1));
  time.lead(10'000, 1, at(0, 10'000));
  EXPECT_EQ(time.stamp_ms(at(1'000, 11'000 + hour)), 10'000 + hour);
  EXPECT_EQ(time.even_since_ms(), 10'000 + hour);
  // From there on it leans, as ever.
  EXPECT_EQ(time.stamp_ms(at(2'000, 12'000 + hour)), 11'010 + hour);
  EXPECT_EQ(time.even_since_ms(), 10'000 + hour);
}

TEST(LogTime, RunsAtHalfSpeedUntilTheClocksHaveComeUp) {
  constexpr int64_t hour = 3'600'000;
  LogTime time(NodeId(1));
  time.lead(0, 1, at(0, hour));
  int64_t last = time.stamp_ms(at(1, 1));  // the clock is set back by an hour
  EXPECT_EQ(last, hour);
  for (int64_t now = 60'000; now < 2 * hour - 2'000; now += 60'000) {
    const int64_t stamp = time.stamp_ms(at(now, now));
    EXPECT_NEAR(static_cast<double>(stamp - last), 30'000, 2) << now;
    last = stamp;
  }
  const int64_t end = 2 * hour;
  EXPECT_NEAR(static_cast<double>(time.stamp_ms(at(end, end))), end, LogTime::error_max_ms);
}

// The machine of a single node, or of all, was suspended: its monotonic clock has gone on.
TEST(LogTime, TheTimeOfASuspensionCounts) {
  constexpr int64_t hour = 3'600'000;
  LogTime time(NodeId(1));
  for (uint64_t peer : {2, 3}) time.heard(NodeId(peer), WallTime{10'000}, at(0, 10'000));
  time.lead(10'000, 2, at(0, 10'000));
  EXPECT_EQ(time.stamp_ms(at(hour, 10'000 + hour)), 10'000 + hour);
  EXPECT_EQ(time.even_since_ms(), 10'000 + hour) << "others have been silent as well";
}

// Right after it nobody was heard for long. One wrong clock still moves nothing.
TEST(LogTime, WhatWasHeardBeforeASuspensionIsBetterThanOneClockAlone) {
  constexpr int64_t hour = 3'600'000;
  LogTime time(NodeId(1));
  for (uint64_t peer : {2, 3}) time.heard(NodeId(peer), WallTime{10'000}, at(0, 10'000));
  time.lead(10'000, 2, at(0, 10'000));
  EXPECT_EQ(time.estimate_ms(at(hour, 24 * hour)), 10'000 + hour);
  time.lead(10'000, 2, at(hour, 24 * hour));
  EXPECT_EQ(time.stamp_ms(at(hour, 24 * hour)), 10'000 + hour);
}

TEST(LogTime, NeverBackWhateverTheClocksDo) {
  LogTime time(NodeId(1));
  time.lead(1'000, 1, at(0, 500));
  int64_t last = 0;
  int64_t most = 0;
  for (int64_t i = 0; i < 1'000; ++i) {
    const int64_t wall = (i * 7919) % 100'000;
    most = std::max(most, wall);
    const int64_t stamp = time.stamp_ms(at(i * 7, wall));
    EXPECT_GE(stamp, last);
    EXPECT_GE(stamp, wall - LogTime::error_max_ms);
    last = stamp;
  }
  EXPECT_LE(last, most + 999 * 7);
}

TEST(LogTime, OldReadingsAreForgotten) {
  LogTime time(NodeId(1));
  time.heard(NodeId(2), WallTime{1}, at(0, 10'000));
  time.heard(NodeId(3), WallTime{1}, at(0, 10'000));
  EXPECT_EQ(time.estimate_ms(at(0, 10'000)), 1);
  EXPECT_EQ(time.estimate_ms(at(61'000, 71'000)), 71'000);
}

// Messages that were held up (a clogged link, a paused process) show their senders' clocks as late.
TEST(LogTime, TheReadingThatTookLeastCounts) {
  LogTime time(NodeId(1));
  time.heard(NodeId(2), WallTime{10'000}, at(0, 10'000));
  time.heard(NodeId(3), WallTime{10'000}, at(0, 10'000));
  time.heard(NodeId(2), WallTime{10'100}, at(3'000, 13'000));  // sent 2.9 s ago
  time.heard(NodeId(3), WallTime{10'100}, at(3'000, 13'000));
  EXPECT_EQ(time.estimate_ms(at(3'000, 13'000)), 13'000);
  // In the next window too, and no longer than that.
  for (int64_t now : {11'000, 15'000, 19'000}) {
    for (uint64_t peer : {2, 3})
      time.heard(NodeId(peer), WallTime{now + 7'100}, at(now, now + 10'000));
    EXPECT_EQ(time.estimate_ms(at(now, now + 10'000)), now + 10'000) << now;
  }
  for (uint64_t peer : {2, 3}) time.heard(NodeId(peer), WallTime{28'100}, at(21'000, 31'000));
  EXPECT_EQ(time.estimate_ms(at(21'000, 31'000)), 28'100);
}

TEST(LogTime, AClockThatWasSetBackIsBelievedAfterAWhile) {
  LogTime time(NodeId(1));
  for (int64_t now = 0; now <= 40'000; now += 500) {
    const int64_t wall = now < 10'000 ? 10'000 + now : now;  // ten seconds back
    for (uint64_t peer : {2, 3}) time.heard(NodeId(peer), WallTime{wall}, at(now, 10'000 + now));
  }
  EXPECT_EQ(time.estimate_ms(at(40'000, 50'000)), 40'000);
}

}  // namespace
}  // namespace coterie::clock
