// The order of the guards, and what each of them stops.
#include "coterie/client/guard/guarded_call.h"

#include <vector>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace coterie::guard {
namespace {

constexpr Instant start{seconds(1).ns};

Endpoint endpoint_with(const RetryPolicy& policy, const CircuitBreaker::Options& breaker = {},
                       const RetryBudget::Options& budget = {}) {
  return {policy, CircuitBreaker(breaker, start), RetryBudget(budget), Random(11)};
}

constexpr RetryPolicy even = {.jitter = Jitter::none,
                              .base = milliseconds(100),
                              .cap = seconds(1),
                              .attempts = 3,
                              .attempt_timeout = milliseconds(500)};

struct Story {
  std::vector<Instant> attempts;
  Reason reason = Reason::answered;
  Outcome outcome = Outcome::done;
  Instant end;
};

// Carries the call out; each attempt comes to the next of `outcomes`, the last one again and again:
// silence at its time limit, everything else at once.
Story run(Endpoint& endpoint, Repeat repeat, Duration deadline,
          const std::vector<Outcome>& outcomes, Instant now = start) {
  Story result;
  GuardedCall call(repeat, now + deadline);
  while (true) {
    const Next next = call.next(endpoint, now);
    if (next.action == Action::finished) {
      EXPECT_EQ(call.attempts(), static_cast<int>(result.attempts.size()));
      result.reason = next.reason;
      result.outcome = call.outcome();
      result.end = now;
      return result;
    }
    if (next.action == Action::attempt) {
      const size_t number = std::min(result.attempts.size(), outcomes.size() - 1);
      result.attempts.push_back(now);
      if (outcomes[number] == Outcome::unknown) now = next.until;
      call.record(outcomes[number], endpoint, now);
    } else {
      EXPECT_GT(next.until, now);
      now = next.until;
    }
  }
}

TEST(GuardedCall, AnAnswerEndsIt) {
  for (const Outcome answer : {Outcome::done, Outcome::refused}) {
    Endpoint endpoint = endpoint_with(even);
    const Story result = run(endpoint, Repeat::safe, seconds(5), {answer});
    EXPECT_EQ(result.attempts.size(), 1u);
    EXPECT_EQ(result.reason, Reason::answered);
    EXPECT_EQ(result.outcome, answer);
  }
}

TEST(GuardedCall, RetriesAfterItsWaits) {
  Endpoint endpoint = endpoint_with(even);
  const Story result =
      run(endpoint, Repeat::unsafe, seconds(5), {Outcome::failed, Outcome::failed, Outcome::done});
  EXPECT_EQ(result.attempts,
            (std::vector<Instant>{start, start + milliseconds(100), start + milliseconds(300)}));
  EXPECT_EQ(result.outcome, Outcome::done);
}

TEST(GuardedCall, GivesUpAfterItsAttempts) {
  Endpoint endpoint = endpoint_with(even);
  const Story result = run(endpoint, Repeat::safe, seconds(5), {Outcome::failed});
  EXPECT_EQ(result.attempts.size(), 3u);
  EXPECT_EQ(result.reason, Reason::attempts);
  EXPECT_EQ(result.outcome, Outcome::failed);
}

// The course's client sends "add one" again when the answer is lost.
TEST(GuardedCall, SilenceIsNotRepeatedWhenTwiceWouldBeWrong) {
  Endpoint endpoint = endpoint_with(even);
  const Story result = run(endpoint, Repeat::unsafe, seconds(5), {Outcome::unknown});
  EXPECT_EQ(result.attempts.size(), 1u);
  EXPECT_EQ(result.reason, Reason::not_repeatable);
  EXPECT_EQ(result.outcome, Outcome::unknown);
}

// The first attempt may have been carried out; that the others were not changes nothing.
TEST(GuardedCall, UnknownStaysUnknownUntilThereIsAnAnswer) {
  Endpoint endpoint = endpoint_with(even);
  EXPECT_EQ(run(endpoint, Repeat::safe, seconds(5), {Outcome::unknown, Outcome::failed}).outcome,
            Outcome::unknown);
  EXPECT_EQ(run(endpoint, Repeat::safe, seconds(5), {Outcome::unknown, Outcome::done}).outcome,
            Outcome::done);
}

TEST(GuardedCall, AWaitBeyondTheDeadlineIsNotBegun) {
  Endpoint endpoint = endpoint_with(even);
  const Story result = run(endpoint, Repeat::safe, milliseconds(300), {Outcome::failed});
  EXPECT_EQ(result.attempts.size(), 2u);  // the third would be at 300 ms
  EXPECT_EQ(result.reason, Reason::deadline);
  EXPECT_EQ(result.end, start + milliseconds(100));
}

TEST(GuardedCall, AnAttemptEndsWithTheDeadline) {
  Endpoint endpoint = endpoint_with(even);
  GuardedCall call(Repeat::safe, start + milliseconds(200));
  const Next next = call.next(endpoint, start);
  EXPECT_EQ(next.action, Action::attempt);
  EXPECT_EQ(next.until, start + milliseconds(200));
  GuardedCall late(Repeat::safe, start);
  EXPECT_EQ(late.next(endpoint, start).reason, Reason::deadline);
  EXPECT_EQ(late.attempts(), 0);
}

// Three attempts a call: the breaker counts each, so it opens in the second call. Around the
// retries it would have counted one failure a call, and let two more calls through.
TEST(GuardedCall, TheBreakerHearsOfEachAttempt) {
  Endpoint endpoint = endpoint_with(even, {.calls_min = 4});
  EXPECT_EQ(run(endpoint, Repeat::safe, seconds(5), {Outcome::failed}).reason, Reason::attempts);
  const Story second = run(endpoint, Repeat::safe, seconds(5), {Outcome::failed});
  EXPECT_EQ(second.attempts.size(), 1u);
  EXPECT_EQ(second.reason, Reason::breaker_open);
  EXPECT_EQ(second.end, start);             // not after a wait that leads nowhere,
  EXPECT_EQ(endpoint.budget.retries(), 2);  // and not at the budget's cost
  const Story third = run(endpoint, Repeat::safe, seconds(5), {Outcome::done});
  EXPECT_EQ(third.attempts.size(), 0u);
  EXPECT_EQ(third.reason, Reason::breaker_open);
  EXPECT_EQ(third.outcome, Outcome::failed);
}

// The course's breaker records failures and no success, and so could never close.
TEST(GuardedCall, AfterTheOutageCallsPassAgain) {
  Endpoint endpoint = endpoint_with(even, {.calls_min = 3, .open_for = seconds(5), .probes = 1});
  run(endpoint, Repeat::safe, seconds(5), {Outcome::failed});
  ASSERT_EQ(endpoint.breaker.state(), BreakerState::open);
  const Story later = run(endpoint, Repeat::safe, seconds(5), {Outcome::done}, start + seconds(6));
  EXPECT_EQ(later.outcome, Outcome::done);
  EXPECT_EQ(endpoint.breaker.state(), BreakerState::closed);
}

TEST(GuardedCall, CallsShareTheBudget) {
  Endpoint endpoint = endpoint_with(even, {.calls_min = 1'000'000}, {.percent = 10, .reserve = 2});
  size_t attempts = 0;
  for (int i = 0; i < 100; ++i) {
    attempts += run(endpoint, Repeat::safe, seconds(5), {Outcome::failed}).attempts.size();
  }
  EXPECT_EQ(attempts, 100u + 2 + 9);  // the first call found the budget full
  EXPECT_EQ(run(endpoint, Repeat::safe, seconds(5), {Outcome::failed}).reason, Reason::budget);
}

TEST(GuardedCall, ACopyGoesOnInTheSameWay) {
  Endpoint endpoint = endpoint_with({.jitter = Jitter::full});
  GuardedCall call(Repeat::safe, start + seconds(5));
  call.next(endpoint, start);
  GuardedCall copy = call;
  Endpoint other = endpoint;
  call.record(Outcome::unknown, endpoint, start);
  copy.record(Outcome::unknown, other, start);
  EXPECT_EQ(call.next(endpoint, start).until, copy.next(other, start).until);
}

RC_GTEST_PROP(GuardedCallProperty, EndsInTimeAndNeverRepeatsWhatItMayNot, (uint64_t seed)) {
  const RetryPolicy policy{
      .jitter = *rc::gen::element(Jitter::none, Jitter::equal, Jitter::full, Jitter::decorrelated),
      .base = milliseconds(*rc::gen::inRange<int64_t>(1, 500)),
      .cap = seconds(2),
      .attempts = *rc::gen::inRange(1, 10),
      .attempt_timeout = milliseconds(*rc::gen::inRange<int64_t>(1, 2'000))};
  Endpoint endpoint{policy, CircuitBreaker({}, start), RetryBudget({}), Random(seed)};
  const Duration deadline = milliseconds(*rc::gen::inRange<int64_t>(0, 5'000));
  const auto outcomes = *rc::gen::container<std::vector<Outcome>>(
      10, rc::gen::element(Outcome::done, Outcome::refused, Outcome::failed, Outcome::unknown));
  const Repeat repeat = *rc::gen::element(Repeat::unsafe, Repeat::safe);
  const Story result = run(endpoint, repeat, deadline, outcomes);
  RC_ASSERT(result.end <= start + deadline);
  RC_ASSERT(result.attempts.size() <= static_cast<size_t>(policy.attempts));
  for (size_t i = 0; i + 1 < result.attempts.size(); ++i) RC_ASSERT(may_retry(outcomes[i], repeat));
}

}  // namespace
}  // namespace coterie::guard
