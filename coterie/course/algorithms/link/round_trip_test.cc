// The timeout follows the path, as RFC 6298 has it, and the window adapts to what the path carries.
#include "coterie/course/algorithms/link/round_trip.h"

#include <gtest/gtest.h>

#include "coterie/course/algorithms/link/congestion_window.h"

namespace coterie::link {

namespace {

RoundTrip fresh() { return {seconds(1), milliseconds(10), seconds(8)}; }

// Sections 2.1 to 2.3.
TEST(RoundTrip, TheFirstSamplesGiveTheTimeoutsOfTheRfc) {
  RoundTrip round_trip = fresh();
  EXPECT_EQ(round_trip.timeout(), seconds(1));
  round_trip.sample(milliseconds(80));
  EXPECT_EQ(round_trip.smoothed(), milliseconds(80));
  EXPECT_EQ(round_trip.variation(), milliseconds(40));
  EXPECT_EQ(round_trip.timeout(), milliseconds(240));
  round_trip.sample(milliseconds(160));
  EXPECT_EQ(round_trip.variation(), milliseconds(50));
  EXPECT_EQ(round_trip.smoothed(), milliseconds(90));
  EXPECT_EQ(round_trip.timeout(), milliseconds(290));
}

TEST(RoundTrip, TheTimeoutNarrowsOnASteadyPathAndStaysAboveIt) {
  RoundTrip round_trip = fresh();
  for (int i = 0; i < 100; ++i) round_trip.sample(milliseconds(80));
  EXPECT_EQ(round_trip.timeout(), milliseconds(81));
  for (int i = 0; i < 100; ++i) round_trip.sample(milliseconds(2));
  EXPECT_EQ(round_trip.timeout(), milliseconds(10));  // its lower limit
}

TEST(RoundTrip, EachTimeoutInARowDoublesTheNextUntilASampleTellsMore) {
  RoundTrip round_trip = fresh();
  for (const int64_t expected : {2, 4, 8, 8}) {
    round_trip.back_off();
    EXPECT_EQ(round_trip.timeout(), seconds(expected));
  }
  round_trip.sample(milliseconds(80));
  EXPECT_EQ(round_trip.timeout(), milliseconds(240));
}

void grow(CongestionWindow& window, uint32_t messages) {
  for (uint32_t i = 0; i < messages; ++i) window.grow();
}

TEST(CongestionWindow, DoublesEachRoundTripAtFirstAndThenAddsOne) {
  CongestionWindow window(true, 1000);
  EXPECT_EQ(window.messages(), 10u);
  grow(window, 10);
  EXPECT_EQ(window.messages(), 20u);
  window.halve(20);
  EXPECT_EQ(window.messages(), 10u);
  grow(window, 11);
  EXPECT_EQ(window.messages(), 11u);
}

TEST(CongestionWindow, FallsToOneAtATimeoutAndDoublesUpToHalfOfWhatItWas) {
  CongestionWindow window(true, 1000);
  grow(window, 30);
  window.collapse(40);
  window.collapse(1);
  EXPECT_EQ(window.messages(), 1u);
  grow(window, 19);
  EXPECT_EQ(window.messages(), 20u);
  grow(window, 19);
  EXPECT_EQ(window.messages(), 20u);
  grow(window, 2);
  EXPECT_EQ(window.messages(), 21u);
}

TEST(CongestionWindow, KeepsItsLimitsAndIsFixedWithoutCongestionControl) {
  CongestionWindow window(true, 12);
  grow(window, 100);
  EXPECT_EQ(window.messages(), 12u);
  for (int i = 0; i < 10; ++i) window.halve(window.messages());
  EXPECT_EQ(window.messages(), 2u);
  CongestionWindow fixed(false, 12);
  fixed.halve(12);
  fixed.collapse(12);
  EXPECT_EQ(fixed.messages(), 12u);
}

}  // namespace

}  // namespace coterie::link
