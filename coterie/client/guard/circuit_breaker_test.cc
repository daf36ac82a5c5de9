// Each change of state, in virtual time.
#include "coterie/client/guard/circuit_breaker.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace coterie::guard {
namespace {

constexpr CircuitBreaker::Options options{.window = seconds(10),
                                          .calls_min = 10,
                                          .failure_percent = 50,
                                          .open_for = seconds(5),
                                          .probes = 2,
                                          .probe_timeout = seconds(30)};

class Breaker : public testing::Test {
 protected:
  // Whether it was let through.
  bool call(Outcome outcome) {
    const auto permit = breaker_.admit(now_);
    if (permit) breaker_.record(*permit, outcome, now_);
    return permit.has_value();
  }
  void calls(int n, Outcome outcome) {
    for (int i = 0; i < n; ++i) EXPECT_TRUE(call(outcome));
  }
  void open() {
    calls(10, Outcome::unknown);
    ASSERT_EQ(breaker_.state(), BreakerState::open);
  }
  void half_open() {
    open();
    now_ = now_ + seconds(5);
  }

  Instant now_{seconds(100).ns};
  CircuitBreaker breaker_{options, now_};
};

TEST_F(Breaker, FewCallsSayNothing) {
  calls(9, Outcome::unknown);
  EXPECT_EQ(breaker_.state(), BreakerState::closed);
  calls(1, Outcome::unknown);
  EXPECT_EQ(breaker_.state(), BreakerState::open);
}

TEST_F(Breaker, OpensAtTheShareOfFailures) {
  calls(6, Outcome::done);
  calls(5, Outcome::failed);
  EXPECT_EQ(breaker_.state(), BreakerState::closed);  // 5 of 11
  calls(1, Outcome::failed);                          // 6 of 12
  EXPECT_EQ(breaker_.state(), BreakerState::open);
}

TEST_F(Breaker, OldFailuresAreForgotten) {
  calls(9, Outcome::unknown);
  now_ = now_ + seconds(10);
  calls(9, Outcome::unknown);
  EXPECT_EQ(breaker_.state(), BreakerState::closed);
}

TEST_F(Breaker, ErrorsOfTheApplicationAreAnswers) {
  calls(1000, Outcome::refused);
  EXPECT_EQ(breaker_.state(), BreakerState::closed);
}

TEST_F(Breaker, OpenItRefusesUntilItsTimeIsOver) {
  open();
  EXPECT_EQ(breaker_.when(now_), now_ + seconds(5));
  now_ = now_ + milliseconds(4'999);
  EXPECT_FALSE(call(Outcome::done));
  now_ = now_ + milliseconds(1);
  EXPECT_TRUE(call(Outcome::done));
  EXPECT_EQ(breaker_.state(), BreakerState::half_open);
}

TEST_F(Breaker, HalfOpenItLetsTheProbesThroughAndNoMore) {
  half_open();
  const auto one = breaker_.admit(now_), two = breaker_.admit(now_);
  ASSERT_TRUE(one && two);
  EXPECT_FALSE(breaker_.admit(now_));
  breaker_.record(*one, Outcome::done, now_);
  EXPECT_FALSE(breaker_.admit(now_));
  breaker_.record(*two, Outcome::refused, now_);
  EXPECT_EQ(breaker_.state(), BreakerState::closed);
  // What failed before the outage ended is not held against it.
  calls(9, Outcome::unknown);
  EXPECT_EQ(breaker_.state(), BreakerState::closed);
}

TEST_F(Breaker, OneFailedProbeOpensItAgain) {
  half_open();
  calls(1, Outcome::done);
  calls(1, Outcome::unknown);
  EXPECT_EQ(breaker_.state(), BreakerState::open);
  EXPECT_EQ(breaker_.when(now_), now_ + seconds(5));
}

TEST_F(Breaker, AnAnswerFromBeforeDecidesNothing) {
  const auto slow = breaker_.admit(now_);
  ASSERT_TRUE(slow);
  half_open();
  const auto probe = breaker_.admit(now_);
  ASSERT_TRUE(probe);
  breaker_.record(*slow, Outcome::unknown, now_);
  EXPECT_EQ(breaker_.state(), BreakerState::half_open);
  breaker_.record(*slow, Outcome::done, now_);
  breaker_.record(*probe, Outcome::done, now_);
  EXPECT_EQ(breaker_.state(), BreakerState::half_open);  // one good probe of two
}

TEST_F(Breaker, ProbesThatAreNeverHeardOfDoNotHoldItForEver) {
  half_open();
  ASSERT_TRUE(breaker_.admit(now_));
  now_ = now_ + seconds(10);
  ASSERT_TRUE(breaker_.admit(now_));  // the last one counts
  EXPECT_EQ(breaker_.when(now_), now_ + seconds(30));
  now_ = now_ + milliseconds(29'999);
  EXPECT_FALSE(call(Outcome::done));
  now_ = now_ + milliseconds(1);
  calls(2, Outcome::done);
  EXPECT_EQ(breaker_.state(), BreakerState::closed);
}

TEST_F(Breaker, TellsItsStory) {
  half_open();
  calls(2, Outcome::done);
  ASSERT_EQ(breaker_.transitions().size(), 3u);
  EXPECT_EQ(transition_text(breaker_.transitions()[0]),
            "100.000 s: closed -> open, 10 of 10 calls failed");
  EXPECT_EQ(transition_text(breaker_.transitions()[1]), "105.000 s: open -> half-open");
  EXPECT_EQ(transition_text(breaker_.transitions()[2]),
            "105.000 s: half-open -> closed, 0 of 2 calls failed");
}

TEST_F(Breaker, KeepsTheLatestTransitions) {
  for (int i = 0; i < 100; ++i) {
    half_open();
    calls(2, Outcome::done);
  }
  EXPECT_EQ(breaker_.transitions().size(), CircuitBreaker::transitions_max);
  EXPECT_EQ(breaker_.transitions().back().at, now_);
}

// Whatever happens, it neither refuses for ever nor opens without failures.
RC_GTEST_PROP(BreakerProperty, ClosesAgainOnceTheServiceAnswers, ()) {
  Instant now;
  CircuitBreaker breaker(options, now);
  for (int i = 0; i < 100; ++i) {
    now = now + milliseconds(*rc::gen::inRange<int64_t>(0, 2'000));
    const auto permit = breaker.admit(now);
    const auto outcome = static_cast<Outcome>(*rc::gen::inRange(0, 4));
    if (permit && *rc::gen::inRange(0, 10) > 0) breaker.record(*permit, outcome, now);
  }
  const Instant healthy = now;
  while (breaker.state() != BreakerState::closed) {
    now = breaker.when(now);
    RC_ASSERT(now <= healthy + options.open_for + options.probe_timeout);
    const auto permit = breaker.admit(now);
    RC_ASSERT(permit.has_value());
    breaker.record(*permit, Outcome::done, now);
  }
}

}  // namespace
}  // namespace coterie::guard
