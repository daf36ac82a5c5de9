// The true offset is within the stated error, whatever the delays; asymmetry cannot be detected.
#include "coterie/course/algorithms/clock/offset.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace coterie::clock {
namespace {

// A question at `asked` by the clock here, to one that is `ahead`; there it is held for 1 ms.
ClockReadings exchange(Instant asked, Duration ahead, Duration there, Duration back) {
  const Instant heard = asked + there;
  const Instant answered = heard + milliseconds(1);
  return {asked, heard + ahead, answered + ahead, answered + back};
}

TEST(Offset, IsExactWhenBothWaysTakeTheSame) {
  const auto estimate =
      estimate_offset(exchange({}, seconds(-5), milliseconds(20), milliseconds(20)));
  ASSERT_TRUE(estimate.has_value());
  EXPECT_EQ(estimate->offset, seconds(-5));
  EXPECT_EQ(estimate->delay, milliseconds(40));
  EXPECT_EQ(estimate->error, milliseconds(20));
}

TEST(Offset, IsWrongByHalfOfWhatOneWayTakesLonger) {
  const auto estimate =
      estimate_offset(exchange({}, seconds(3), milliseconds(90), milliseconds(10)));
  EXPECT_EQ(estimate->offset, seconds(3) + milliseconds(40));
}

TEST(Offset, TheErrorIsRoundedUp) {
  for (int64_t there = 0; there <= 3; ++there) {
    for (int64_t back = 0; back <= 3; ++back) {
      const auto estimate = estimate_offset(exchange({}, {}, {there}, {back}));
      EXPECT_LE(std::abs(estimate->offset.ns), estimate->error.ns) << there << ' ' << back;
    }
  }
}

TEST(Offset, ReadingsThatRunBackwardsAreRefused) {
  ClockReadings readings = exchange({}, {}, milliseconds(5), milliseconds(5));
  readings.answered = readings.heard - milliseconds(1);
  EXPECT_EQ(estimate_offset(readings).error().fault, Fault::invalid);
  readings = exchange({}, {}, milliseconds(5), milliseconds(5));
  readings.received = readings.asked;
  EXPECT_FALSE(estimate_offset(readings).has_value());
  OffsetFilter filter;
  filter.add(readings);
  EXPECT_FALSE(filter.best({}).has_value());
}

TEST(OffsetFilter, TheQuickestOfTheLastEightCounts) {
  OffsetFilter filter(0);
  const auto ask = [&](int64_t second, int64_t back_ms) {
    filter.add(exchange(Instant{} + seconds(second), {}, milliseconds(1), milliseconds(back_ms)));
  };
  ask(0, 3);
  for (int i = 1; i < 8; ++i) ask(i, 99);
  EXPECT_EQ(filter.best({})->delay, milliseconds(4));
  ask(8, 51);
  EXPECT_EQ(filter.best({})->delay, milliseconds(52));
  ask(9, 51);
  EXPECT_EQ(filter.best({})->offset, milliseconds(-25));
  filter.add(exchange(Instant{} + seconds(10), seconds(7), milliseconds(1), milliseconds(51)));
  EXPECT_EQ(filter.best({})->offset, seconds(7) - milliseconds(25));  // the newest of equals
}

TEST(OffsetFilter, ANewAnswerCountsBeforeAQuickOneThatIsOld) {
  OffsetFilter filter(15);
  filter.add(exchange({}, {}, {}, {}));
  filter.add(exchange(Instant{} + seconds(1'000), {}, milliseconds(5), milliseconds(5)));
  EXPECT_EQ(filter.best(Instant{} + seconds(1))->delay, Duration{});
  EXPECT_EQ(filter.best(Instant{} + seconds(1'000))->error, milliseconds(5));  // the old one: 15
}

TEST(OffsetFilter, AClockThatRunsFastWhileItAnswersIsAllowedFor) {
  OffsetFilter filter(100);
  const Instant now = Instant{} + seconds(10);
  filter.add({{}, {}, now + milliseconds(1), now});  // 100 ppm fast, and no time under way
  ASSERT_TRUE(filter.best(now).has_value());
  EXPECT_EQ(filter.best(now)->delay, Duration{});
  EXPECT_EQ(filter.best(now)->offset, microseconds(500));  // by now it is 1 ms
  EXPECT_EQ(filter.best(now)->error, milliseconds(1));
}

// Two clocks that drift apart, a node that is slow to answer, and a look at the estimate much
// later.
RC_GTEST_PROP(OffsetFilterProperty, TheTrueOffsetIsWithinTheError, ()) {
  const int64_t drift_ppm = *rc::gen::inRange(-200, 201);
  const Duration began{*rc::gen::inRange<int64_t>(-1'000'000'000'000, 1'000'000'000'000)};
  const auto there = [&](Instant here) {
    return here + began + Duration{here.ns / 1'000 * drift_ppm / 1'000};
  };
  OffsetFilter filter(200);
  Instant now;
  for (int i = *rc::gen::inRange(1, 12); i > 0; --i) {
    const auto passes = [&] {
      return now = now + Duration{*rc::gen::inRange<int64_t>(0, 100'000'000)};
    };
    const Instant asked = passes();
    const Instant heard = there(passes()), answered = there(passes());
    filter.add({asked, heard, answered, passes()});
    now = now + seconds(*rc::gen::inRange(0, 100));
  }
  const auto best = filter.best(now);
  RC_ASSERT(best.has_value());
  const Duration wrong = best->offset - (there(now) - now);
  RC_ASSERT(wrong <= best->error + nanoseconds(3));  // the drift above is rounded
  RC_ASSERT(wrong >= Duration{} - best->error - nanoseconds(3));
}

}  // namespace
}  // namespace coterie::clock
