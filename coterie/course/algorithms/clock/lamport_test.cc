// Lamport's two rules, and the one order that the stamps give.
#include "coterie/course/algorithms/clock/lamport.h"

#include <gtest/gtest.h>

namespace coterie::clock {
namespace {

TEST(LamportClock, AMessageArrivesLaterThanItWasSent) {
  LamportClock a(NodeId(1)), b(NodeId(2));
  const LamportStamp sent = a.tick();
  EXPECT_EQ(sent.time, 1u);
  EXPECT_EQ(b.receive(sent).time, 2u);
  EXPECT_EQ(b.last().time, 2u);
}

TEST(LamportClock, AnOldMessageDoesNotTurnTheClockBack) {
  LamportClock a(NodeId(1)), b(NodeId(2));
  const LamportStamp old = a.tick();
  for (int i = 0; i < 5; ++i) b.tick();
  EXPECT_EQ(b.receive(old).time, 6u);
}

TEST(LamportClock, TiesAreBrokenByNodeSoThatNoTwoEventsAreEqual) {
  LamportClock a(NodeId(1)), b(NodeId(2));
  const LamportStamp first = a.tick(), second = b.tick();
  EXPECT_EQ(first.time, second.time);
  EXPECT_LT(first, second);
  EXPECT_LT(second, a.tick());
}

TEST(LamportClock, WhoReturnsGoesOnFromItsOldStamp) {
  LamportClock before(NodeId(1)), after(NodeId(1));
  for (int i = 0; i < 5; ++i) before.tick();
  EXPECT_GT(after.receive(before.last()), before.last());
}

TEST(LamportClockDeathTest, AnInventedStampAtTheEndOfCountingIsNoticed) {
  LamportClock clock(NodeId(1));
  EXPECT_DEATH(clock.receive({UINT64_MAX, NodeId(2)}), "time_");
}

}  // namespace
}  // namespace coterie::clock
