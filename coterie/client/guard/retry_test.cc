// Waits as Brooker 2015 defines them, and a budget that holds for any mix of calls.
#include "coterie/client/guard/retry.h"

#include <algorithm>
#include <vector>

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace coterie::guard {
namespace {

constexpr Jitter all_jitters[] = {Jitter::none, Jitter::equal, Jitter::full, Jitter::decorrelated};

RetryPolicy policy_with(Jitter jitter) {
  return {.jitter = jitter, .base = milliseconds(100), .cap = seconds(1)};
}

TEST(RetryPolicy, WithoutJitterTheWaitsDoubleUpToTheCap) {
  Random random(1);
  const RetryPolicy policy = policy_with(Jitter::none);
  std::vector<int64_t> waits_ms;
  for (int retry = 1; retry <= 6; ++retry) {
    waits_ms.push_back(policy.wait(retry, Duration{}, random).ms());
  }
  EXPECT_EQ(waits_ms, (std::vector<int64_t>{100, 200, 400, 800, 1000, 1000}));
}

TEST(RetryPolicy, ALateRetryWaitsNoLongerThanTheCap) {
  Random random(1);
  const RetryPolicy policy{
      .jitter = Jitter::none, .base = nanoseconds(1), .cap = seconds(365 * 86'400)};
  EXPECT_EQ(policy.wait(1'000'000, Duration{}, random), policy.cap);
}

// The least, the most and the mean of the fourth wait, over 20,000 draws at a fixed seed. Its step
// is 800 ms; the wait before it was 400 ms.
TEST(RetryPolicy, WaitsAreDrawnFromTheirRange) {
  struct Range {
    Jitter jitter;
    int64_t low_ms, high_ms, mean_ms;
  };
  // Decorrelated: uniform from 100 to 1200 ms, what exceeds 1000 is 1000. The mean is
  // (900 * 550 + 200 * 1000) / 1100.
  for (const Range& range : {Range{Jitter::equal, 400, 800, 600}, Range{Jitter::full, 0, 800, 400},
                             Range{Jitter::decorrelated, 100, 1000, 632}}) {
    SCOPED_TRACE(jitter_name(range.jitter));
    Random random(7);
    Duration least = seconds(9), most, sum;
    constexpr int64_t draws = 20'000;
    for (int64_t i = 0; i < draws; ++i) {
      const Duration wait = policy_with(range.jitter).wait(4, milliseconds(400), random);
      least = std::min(least, wait);
      most = std::max(most, wait);
      sum = sum + wait;
    }
    EXPECT_GE(least, milliseconds(range.low_ms));
    EXPECT_LE(least, milliseconds(range.low_ms + 2));
    EXPECT_LE(most, milliseconds(range.high_ms));
    EXPECT_GE(most, milliseconds(range.high_ms - 2));
    EXPECT_NEAR(static_cast<double>((sum / draws).ms()), static_cast<double>(range.mean_ms), 8);
  }
}

RC_GTEST_PROP(RetryPolicyProperty, NoWaitExceedsTheCap, (uint64_t seed)) {
  Random random(seed);
  RetryPolicy policy;
  policy.base = nanoseconds(*rc::gen::inRange<int64_t>(1, 1'000'000'000));
  policy.cap = policy.base * *rc::gen::inRange<int64_t>(1, 1000);
  policy.jitter =
      *rc::gen::elementOf(std::vector<Jitter>(std::begin(all_jitters), std::end(all_jitters)));
  Duration wait;
  for (int retry = 1; retry < 30; ++retry) {
    wait = policy.wait(retry, wait, random);
    RC_ASSERT(wait >= Duration{} && wait <= policy.cap);
  }
}

TEST(MayRetry, SilenceOnlyWhenItIsHarmless) {
  for (const Repeat repeat : {Repeat::unsafe, Repeat::safe}) {
    EXPECT_FALSE(may_retry(Outcome::done, repeat));
    EXPECT_FALSE(may_retry(Outcome::refused, repeat));
    EXPECT_TRUE(may_retry(Outcome::failed, repeat));
  }
  EXPECT_TRUE(may_retry(Outcome::unknown, Repeat::safe));
  EXPECT_FALSE(may_retry(Outcome::unknown, Repeat::unsafe));
}

TEST(RetryBudget, WhenAllFailsATenthIsRepeated) {
  RetryBudget budget({.percent = 10, .reserve = 5});
  for (int i = 0; i < 1000; ++i) {
    budget.request();
    while (budget.retry()) {
    }
  }
  EXPECT_EQ(budget.requests(), 1000);
  EXPECT_EQ(budget.retries(), 5 + 99);  // the first request found the budget full
}

TEST(RetryBudget, QuietTimesSaveUpNoMoreThanTheReserve) {
  RetryBudget budget({.percent = 10, .reserve = 5});
  for (int i = 0; i < 1'000'000; ++i) budget.request();
  while (budget.retry()) {
  }
  EXPECT_EQ(budget.retries(), 5);
}

RC_GTEST_PROP(RetryBudgetProperty, OfAnyRequestsInARowOnlyTheShareIsRepeated, ()) {
  const RetryBudget::Options options{.percent = *rc::gen::inRange<int64_t>(1, 150),
                                     .reserve = *rc::gen::inRange<int64_t>(1, 10)};
  RetryBudget budget(options);
  std::vector<int64_t> retries_before = {0};  // by request
  for (const bool failing :
       *rc::gen::container<std::vector<bool>>(200, rc::gen::arbitrary<bool>())) {
    budget.request();
    while (failing && budget.retry()) {
    }
    retries_before.push_back(budget.retries());
  }
  for (size_t from = 0; from < retries_before.size(); ++from) {
    for (size_t to = from; to < retries_before.size(); ++to) {
      const int64_t retries = retries_before[to] - retries_before[from];
      const auto requests = static_cast<int64_t>(to - from);
      RC_ASSERT(100 * (retries - options.reserve) <= requests * options.percent);
    }
  }
}

}  // namespace
}  // namespace coterie::guard
