// The ring against a list of all that ever happened.
#include "coterie/client/guard/sliding_window.h"

#include <vector>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace coterie::guard {
namespace {

constexpr Instant start{-5};  // the origin of a monotonic clock is arbitrary

int sum_of(const SlidingWindow<int>& window, Instant now) {
  int sum = 0;
  window.each(now, [&](int n) { sum += n; });
  return sum;
}

TEST(SlidingWindow, ForgetsSlotBySlot) {
  SlidingWindow<int> window(seconds(10), 10, start);
  for (int i = 0; i < 20; ++i) window.at(start + seconds(i)) += 1;
  EXPECT_EQ(sum_of(window, start + seconds(19)), 10);
  EXPECT_EQ(sum_of(window, start + milliseconds(19'999)), 10);
  EXPECT_EQ(sum_of(window, start + seconds(20)), 9);
  EXPECT_EQ(sum_of(window, start + seconds(28)), 1);
  EXPECT_EQ(sum_of(window, start + seconds(29)), 0);
}

TEST(SlidingWindow, SaysHowFarItReachesBack) {
  const SlidingWindow<int> window(seconds(10), 10, start);
  EXPECT_EQ(window.covered(start), Duration{});
  EXPECT_EQ(window.covered(start + milliseconds(300)), milliseconds(300));
  EXPECT_EQ(window.covered(start + milliseconds(9'999)), milliseconds(9'999));
  EXPECT_EQ(window.covered(start + seconds(10)), seconds(9));
  EXPECT_EQ(window.covered(start + milliseconds(123'400)), milliseconds(9'400));
}

TEST(SlidingWindow, APauseLongerThanTheRingClearsIt) {
  SlidingWindow<int> window(seconds(10), 10, start);
  for (int i = 0; i < 10; ++i) window.at(start + seconds(i)) = 7;
  window.at(start + seconds(1'000'000'000)) = 1;
  EXPECT_EQ(sum_of(window, start + seconds(1'000'000'000)), 1);
}

TEST(SlidingWindow, ALateNoteCountsForTheNewestSlot) {
  SlidingWindow<int> window(seconds(10), 10, start);
  window.at(start + seconds(25)) += 1;
  window.at(start + seconds(3)) += 1;
  EXPECT_EQ(sum_of(window, start + seconds(34)), 2);
  EXPECT_EQ(sum_of(window, start + seconds(35)), 0);
}

RC_GTEST_PROP(SlidingWindowProperty, HoldsWhatHappenedInWhatItCovers, ()) {
  const auto slots = *rc::gen::inRange<size_t>(1, 12);
  SlidingWindow<int> window(nanoseconds(*rc::gen::inRange<int64_t>(12, 200)), slots, start);
  std::vector<Instant> all;
  Instant now = start;
  for (int i = 0; i < 100; ++i) {
    now = now + nanoseconds(*rc::gen::inRange<int64_t>(0, 40));
    if (*rc::gen::arbitrary<bool>()) {
      window.at(now) += 1;
      all.push_back(now);
    }
    int expected = 0;
    for (const Instant at : all) expected += at >= now - window.covered(now) ? 1 : 0;
    RC_ASSERT(sum_of(window, now) == expected);
  }
}

}  // namespace
}  // namespace coterie::guard
