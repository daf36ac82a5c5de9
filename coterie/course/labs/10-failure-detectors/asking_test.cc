// Timeouts: two messages must fit in, and without bounds on delays none is right.
#include "coterie/course/labs/10-failure-detectors/asking.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/10-failure-detectors/trio.h"

namespace coterie::labs {

namespace {

TEST(Asking, TheShareThatIsTakenForDeadIsAKnownVolume) {
  const Bounds alike{milliseconds(100), milliseconds(100)};
  EXPECT_NEAR(expected_taken_for_dead(alike, {}), 1, 1e-12);
  EXPECT_NEAR(expected_taken_for_dead(alike, alike.round_trip() / 2), 0.5, 1e-12);
  EXPECT_NEAR(expected_taken_for_dead(alike, alike.way + alike.work), 1.0 / 6, 1e-12);
  EXPECT_NEAR(expected_taken_for_dead(alike, alike.round_trip()), 0, 1e-12);
}

TEST(Asking, WhateverThePatienceAllSilencesLookTheSame) {
  for (const Duration patience : {milliseconds(200), milliseconds(3'001), seconds(50)}) {
    const std::vector<Silence> silences = four_silences(patience);
    ASSERT_EQ(silences.size(), 4u);
    for (const Silence& silence : silences) EXPECT_EQ(silence.before, silences[0].before);
    EXPECT_TRUE(silences[0].dead && silences[0].after.empty());
    EXPECT_FALSE(silences[1].after.empty() || silences[2].after.empty());
  }
}

TEST(Trio, TheCourseCallsHealthyNodesDead) {
  const Healthy healthy = watch_healthy();
  for (const Accused& accused : {healthy.at_start, healthy.after_10_s, healthy.clock_ahead}) {
    EXPECT_EQ(accused.ours, 0u);
    EXPECT_EQ(accused.course, 2u);
  }
}

}  // namespace

}  // namespace coterie::labs
