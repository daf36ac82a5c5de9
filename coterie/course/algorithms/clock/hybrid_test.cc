// The hybrid clock does what figure 5 of Kulkarni et al. 2014 says, and keeps wrong clocks out.
#include "coterie/course/algorithms/clock/hybrid.h"

#include <algorithm>
#include <vector>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace coterie::clock {
namespace {

HybridStamp stamp(int64_t ms, uint64_t counter) {
  return {(static_cast<uint64_t>(ms) << HybridStamp::counter_bits) | counter};
}

TEST(HybridClock, FollowsTheWallClockAndCountsWhileThatStandsStill) {
  HybridClock clock;
  EXPECT_EQ(clock.tick(WallTime{10}), stamp(10, 0));
  EXPECT_EQ(clock.tick(WallTime{10}), stamp(10, 1));
  EXPECT_EQ(clock.tick(WallTime{7}), stamp(10, 2));  // set back
  EXPECT_EQ(clock.tick(WallTime{11}), stamp(11, 0));
  EXPECT_EQ(clock.last().wall(), WallTime{11});
  EXPECT_EQ(clock.last().counter(), 0u);
}

TEST(HybridClock, AnAnswerIsLaterThanItsQuestionThoughTheClockIsBehind) {
  HybridClock ahead, behind;
  const HybridStamp question = ahead.tick(WallTime{1'000});
  const auto heard = behind.receive(question, WallTime{700});
  ASSERT_TRUE(heard.has_value());
  EXPECT_EQ(*heard, stamp(1'000, 1));
  EXPECT_GT(behind.tick(WallTime{700}), question);
}

TEST(HybridClock, AStampFromTooFarAheadIsRefusedAndChangesNothing) {
  HybridClock clock(milliseconds(500));
  clock.tick(WallTime{1'000});
  const auto refused = clock.receive(stamp(1'501, 0), WallTime{1'000});
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().fault, Fault::refused);
  EXPECT_NE(refused.error().message.find("501 ms ahead"), std::string::npos);
  EXPECT_EQ(clock.last(), stamp(1'000, 0));
  EXPECT_TRUE(clock.receive(stamp(1'500, 0), WallTime{1'000}).has_value());
}

// The paper bounds how far a stamp runs ahead of the clock; it is the others that keep to it.
TEST(HybridClock, ANodeWhoseClockJumpedAheadIsHeardAgainWhenTimeHasCaughtUp) {
  HybridClock jumped, other;
  jumped.tick(WallTime{60'000});
  const HybridStamp sent = jumped.tick(WallTime{1'000});  // set right again
  EXPECT_EQ(sent, stamp(60'000, 1));
  EXPECT_FALSE(other.receive(sent, WallTime{1'000}).has_value());
  EXPECT_TRUE(jumped.receive(other.tick(WallTime{1'001}), WallTime{1'001}).has_value());
  EXPECT_TRUE(other.receive(sent, WallTime{59'500}).has_value());
}

TEST(HybridClock, CountingPastSixteenBitsKeepsTheOrder) {
  HybridClock clock;
  HybridStamp last = clock.tick(WallTime{5});
  for (int i = 0; i < 70'000; ++i) {
    const HybridStamp next = clock.tick(WallTime{5});
    ASSERT_GT(next, last);
    last = next;
  }
  EXPECT_EQ(last.wall(), WallTime{6});
}

TEST(HybridClock, ClocksBeforeTheirTimeAndAfterItStillCount) {
  HybridClock clock;
  EXPECT_EQ(clock.tick(WallTime{-5}), stamp(0, 1));
  EXPECT_TRUE(clock.receive(stamp(500, 0), WallTime{INT64_MIN}).has_value());
  EXPECT_FALSE(clock.receive(stamp(501, 0), WallTime{INT64_MIN}).has_value());
  EXPECT_EQ(clock.tick(WallTime{INT64_MAX}), stamp((int64_t{1} << 48) - 1, 0));
}

TEST(HybridClockDeathTest, AtTheEndOfCountingItDoesNotBeginAnew) {
  HybridClock clock;
  for (int i = 0; i <= 0xffff; ++i) clock.tick(WallTime{INT64_MAX});
  EXPECT_DEATH(clock.tick(WallTime{INT64_MAX}), "last_");
}

// Figure 5, word by word.
struct Figure5 {
  int64_t l = 0, c = 0;

  void send_or_local(int64_t pt) {
    const int64_t old = l;
    l = std::max(old, pt);
    c = l == old ? c + 1 : 0;
  }
  void receive(const Figure5& m, int64_t pt) {
    const int64_t old = l;
    l = std::max({old, m.l, pt});
    if (l == old && l == m.l)
      c = std::max(c, m.c) + 1;
    else if (l == old)
      c = c + 1;
    else if (l == m.l)
      c = m.c + 1;
    else
      c = 0;
  }
};

RC_GTEST_PROP(HybridClockProperty, DoesWhatFigure5Says, ()) {
  std::vector<HybridClock> clocks(3);
  std::vector<Figure5> expected(3);
  for (const int step :
       *rc::gen::container<std::vector<int>>(100, rc::gen::inRange(0, 3 * 4 * 8))) {
    const auto node = static_cast<size_t>(step % 3);
    const auto from = static_cast<size_t>(step / 3 % 4);  // 3: no message
    const int64_t wall = 100 + step / 12;
    if (from == 3 || from == node) {
      clocks[node].tick(WallTime{wall});
      expected[node].send_or_local(wall);
    } else {
      RC_ASSERT(clocks[node].receive(clocks[from].last(), WallTime{wall}).has_value());
      expected[node].receive(expected[from], wall);
    }
    RC_ASSERT(clocks[node].last().wall().ms == expected[node].l);
    RC_ASSERT(static_cast<int64_t>(clocks[node].last().counter()) == expected[node].c);
  }
}

}  // namespace
}  // namespace coterie::clock
