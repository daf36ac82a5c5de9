// Each rule suspects at the time that it promises, and the detector is right before and after.
#include "coterie/course/algorithms/detect/detector.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/detect/watch.h"

namespace coterie::detect {
namespace {

Instant at_ms(int64_t ms) { return Instant{} + milliseconds(ms); }

std::vector<Detector> one_of_each() {
  return {Detector(FixedTimeout{}),        Detector(MissedHeartbeats{}),
          Detector(EventuallyPerfect{}),   Detector(NfdS{}),
          Detector(NfdE(NfdE::Options{})), Detector(PhiAccrual(PhiAccrual::Options{}))};
}

TEST(Detector, APeerThatWasNeverHeardIsNeitherTrustedNorSuspected) {
  for (const Detector& detector : one_of_each()) {
    EXPECT_EQ(detector.opinion(at_ms(1'000'000)), Opinion::unheard) << detector.name();
    EXPECT_EQ(detector.suspects_at(), Instant::never());
  }
}

// Strong completeness (Chandra & Toueg 1996), whatever was heard before.
RC_GTEST_PROP(Detector, ASilentPeerIsSuspectedInTheEndAndForGood, ()) {
  const auto waits = *rc::gen::nonEmpty(
      rc::gen::container<std::vector<int64_t>>(rc::gen::inRange<int64_t>(0, 5'000)));
  for (Detector detector : one_of_each()) {
    Instant now;
    uint64_t sequence = 0;
    for (const int64_t wait : waits) {
      now = now + milliseconds(wait);
      detector.heard(++sequence, now);
    }
    const Instant when = detector.suspects_at();
    RC_ASSERT(when < now + seconds(100'000));
    RC_ASSERT(!detector.suspects(when - nanoseconds(1)));
    RC_ASSERT(detector.opinion(when) == Opinion::suspected);
    RC_ASSERT(detector.suspects(when + seconds(1'000'000)));
  }
}

TEST(Detector, AHeartbeatThatIsNotNewerSaysNothing) {
  for (Detector detector : one_of_each()) {
    detector.heard(2, at_ms(0));
    const Instant when = detector.suspects_at();
    detector.heard(2, at_ms(500));
    detector.heard(1, at_ms(600));
    EXPECT_EQ(detector.suspects_at(), when) << detector.name();
    detector.heard(3, at_ms(1'000));
    EXPECT_GT(detector.suspects_at(), when) << detector.name();
  }
}

TEST(Detector, ANewIncarnationNumbersFromOneAgain) {
  Detector detector(FixedTimeout{seconds(2)});
  detector.heard(700, at_ms(0));
  detector.restarted();
  EXPECT_EQ(detector.opinion(at_ms(10'000)), Opinion::unheard);
  detector.heard(1, at_ms(10'000));
  EXPECT_EQ(detector.suspects_at(), at_ms(12'000));
}

TEST(Detector, TheWatchersOwnPauseIsExcused) {
  Detector detector(FixedTimeout{seconds(2)});
  detector.excuse(seconds(1));
  EXPECT_EQ(detector.opinion(at_ms(0)), Opinion::unheard);
  detector.heard(1, at_ms(0));
  detector.excuse(seconds(5));
  EXPECT_FALSE(detector.suspects(at_ms(6'999)));
  EXPECT_TRUE(detector.suspects(at_ms(7'000)));
  Detector accrual(PhiAccrual(PhiAccrual::Options{}));
  accrual.heard(1, at_ms(0));
  const double phi = accrual.phi(at_ms(1'200));
  accrual.excuse(seconds(60));
  EXPECT_EQ(accrual.phi(at_ms(61'200)), phi);
}

TEST(FixedTimeout, LastsFromTheLastHeartbeat) {
  Detector detector(FixedTimeout{seconds(3)});
  detector.heard(1, at_ms(100));
  detector.heard(2, at_ms(1'900));
  EXPECT_EQ(detector.suspects_at(), at_ms(4'900));
}

TEST(MissedHeartbeats, ALittleLateIsNotMissed) {
  const MissedHeartbeats rule{.interval = seconds(1), .missed = 3};
  Detector detector(rule);
  detector.heard(1, at_ms(0));
  detector.heard(4, at_ms(3'100));  // two were lost, and this one is late
  EXPECT_EQ(detector.suspects_at(), at_ms(6'600));
  Detector naive(FixedTimeout{seconds(3)});
  naive.heard(1, at_ms(0));
  EXPECT_TRUE(naive.suspects(at_ms(3'100)));
}

TEST(EventuallyPerfect, EachMistakeMakesItMorePatientUpToItsLimit) {
  const EventuallyPerfect rule{
      .timeout = seconds(1), .growth = seconds(2), .timeout_max = seconds(4)};
  Detector detector(rule);
  const auto patience_ms = [&](uint64_t sequence, int64_t at) {
    detector.heard(sequence, at_ms(at));
    return (detector.suspects_at() - at_ms(at)).ms();
  };
  EXPECT_EQ(patience_ms(1, 0), 1'000);
  EXPECT_EQ(patience_ms(2, 900), 1'000);
  EXPECT_EQ(patience_ms(3, 2'000), 3'000);
  EXPECT_EQ(patience_ms(4, 4'999), 3'000);
  EXPECT_EQ(patience_ms(5, 10'000), 4'000);
  EXPECT_EQ(patience_ms(6, 20'000), 4'000);
  EXPECT_EQ(std::get<EventuallyPerfect>(detector.rule()).mistakes, 3u);
  // Whom it suspected, and who then begins anew, had crashed indeed.
  detector.restarted();
  patience_ms(1, 90'000);
  EXPECT_EQ(std::get<EventuallyPerfect>(detector.rule()).mistakes, 3u);
}

// Chen, Toueg & Aguilera 2002: in [tau_i, tau_i+1) the peer is trusted if i or a newer one has
// come.
TEST(NfdS, TrustsFromFreshnessPointToFreshnessPoint) {
  const NfdS rule{.interval = seconds(1), .delta = milliseconds(1'500), .first_sent = at_ms(100)};
  Detector detector(rule);
  detector.heard(1, at_ms(1'400));
  EXPECT_EQ(detector.suspects_at(), at_ms(2'600));  // tau_2, although it was late
  detector.heard(2, at_ms(1'401));
  EXPECT_EQ(detector.suspects_at(), at_ms(3'600));
  detector.heard(3, at_ms(4'700));  // after tau_4: not fresh any more
  EXPECT_TRUE(detector.suspects(at_ms(4'700)));
}

TEST(NfdE, EstimatesWhenHeartbeatsAreDue) {
  Detector detector(NfdE({.interval = seconds(1), .alpha = milliseconds(400), .window = 4}));
  const int64_t delays[] = {10, 30, 10, 30, 50, 90};
  const int64_t start = int64_t{30} * 24 * 3'600'000;  // watchers run for long
  for (uint64_t i = 0; i < 6; ++i) {
    detector.heard(i + 1, at_ms(start + static_cast<int64_t>(i) * 1'000 + delays[i]));
  }
  EXPECT_EQ(detector.suspects_at(), at_ms(start + 6'000 + 45 + 400));  // the mean of the last four
  detector.restarted();
  detector.heard(1, at_ms(start + 99'000));
  EXPECT_EQ(detector.suspects_at(), at_ms(start + 100'400));
}

TEST(PhiAccrual, SuspectsWhenPhiReachesTheThreshold) {
  Detector detector(PhiAccrual({.threshold = 3}));
  Random random(1);
  Instant now;
  for (uint64_t i = 1; i <= 500; ++i) {
    now = now + milliseconds(random.between(800, 1'200));
    detector.heard(i, now);
  }
  const Instant when = detector.suspects_at();
  EXPECT_NEAR(detector.phi(when), 3, 1e-6);
  EXPECT_NEAR(detector.phi(now + seconds(1)), 0.30103, 0.1);  // one in two waits is that long
  // Mean 1 s and deviation 0.4 / sqrt(12) s; 3.0902 of them are exceeded once in a thousand.
  EXPECT_NEAR((when - now).seconds(), 1 + 3.0902 * 0.11547, 0.05);
}

TEST(PhiAccrual, AnEvenPathIsNotTakenForAPerfectOne) {
  Detector detector(PhiAccrual({.threshold = 8, .least_deviation = milliseconds(100)}));
  for (uint64_t i = 1; i <= 300; ++i) detector.heard(i, at_ms(static_cast<int64_t>(i) * 1'000));
  EXPECT_NEAR((detector.suspects_at() - at_ms(300'000)).seconds(), 1 + 5.612 * 0.1, 0.001);
  EXPECT_NEAR(detector.phi(at_ms(360'000)), 75'600, 100);  // far out, and still a number
}

TEST(PhiAccrual, IsCautiousWithAPeerThatWasHardlyHeard) {
  Detector detector(PhiAccrual({.threshold = 8, .interval = seconds(2)}));
  detector.heard(1, at_ms(0));
  EXPECT_NEAR((detector.suspects_at() - at_ms(0)).seconds(), 2 + 5.612 * 0.5, 0.001);
}

TEST(PhiAccrual, ALongCutDoesNotTeachPatienceButASlowPathDoes) {
  Detector detector(PhiAccrual(PhiAccrual::Options{}));
  Instant now;
  uint64_t sequence = 0;
  const auto patience_after = [&](Duration wait) {
    detector.heard(++sequence, now = now + wait);
    return detector.suspects_at() - now;
  };
  for (int i = 0; i < 300; ++i) patience_after(seconds(1));
  EXPECT_LT(patience_after(seconds(3'600)), seconds(5));
  for (int i = 0; i < 200; ++i) patience_after(seconds(1));
  EXPECT_LT(patience_after(seconds(1)), seconds(2));  // all forgotten
  for (int i = 0; i < 100; ++i) patience_after(seconds(60));
  EXPECT_GT(patience_after(seconds(60)), seconds(60));
  for (int i = 0; i < 300; ++i) patience_after({});  // all that a held-up watcher finds waiting
  for (int i = 0; i < 100; ++i) patience_after(seconds(1));
  EXPECT_GT(patience_after(seconds(1)), seconds(1));
}

TEST(Watch, TellsEachChangeOfMindAndWhenItWas) {
  Watch watch{Detector(FixedTimeout{seconds(2)})};
  std::vector<Change> changes;
  watch.silent(at_ms(500), changes);
  watch.heard(1, at_ms(1'000), changes);
  watch.heard(2, at_ms(2'000), changes);
  watch.heard(3, at_ms(9'000), changes);
  watch.silent(at_ms(10'999), changes);
  watch.silent(at_ms(20'000), changes);
  watch.silent(at_ms(30'000), changes);
  EXPECT_EQ(changes, (std::vector<Change>{{at_ms(1'000), false},
                                          {at_ms(4'000), true},
                                          {at_ms(9'000), false},
                                          {at_ms(11'000), true}}));
}

}  // namespace
}  // namespace coterie::detect
