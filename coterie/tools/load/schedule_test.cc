// When requests are due, and that none is left out of the count.
#include "coterie/tools/load/schedule.h"

#include <set>

#include <gtest/gtest.h>

namespace coterie::load {
namespace {

constexpr Instant start = Instant{} + seconds(100);

Plan at_rate(uint64_t rate) {
  Plan plan;
  plan.rate = rate;
  return plan;
}

std::vector<Instant> take_all(Schedule& schedule, Instant now) {
  std::vector<Instant> times;
  while (schedule.next_due(now) <= now) times.push_back(schedule.take(now));
  return times;
}

TEST(Schedule, ThreadsTogetherKeepTheRateHoweverLateTheyAre) {
  Plan plan = at_rate(7);
  plan.requests = 100;
  std::multiset<Instant> times, expected;
  for (uint64_t thread = 0; thread < 3; ++thread) {
    Schedule schedule(plan, {thread, 3}, start);
    for (const Instant due : take_all(schedule, start + seconds(1'000))) times.insert(due);
  }
  for (int n = 0; n < 100; ++n) expected.insert(start + seconds(n) / 7);
  EXPECT_EQ(times, expected);
}

TEST(Schedule, WhatWasDueBeforeAStopStaysDue) {
  Schedule schedule(at_rate(10), {}, start);
  schedule.stop(start + seconds(2));
  schedule.stop(start + seconds(3));
  EXPECT_EQ(take_all(schedule, start + seconds(9)).size(), 20u);
}

TEST(Schedule, BillionsOfUnsentRequestsCountWithTheirWait) {
  Plan plan = at_rate(1'000'000'000);
  plan.warm_up = seconds(1);
  Tally tally;
  Schedule(plan, {}, start).count_unsent(start + seconds(12), tally);
  EXPECT_EQ(tally.unsent, 10'000'000'000u);
  EXPECT_EQ(tally.latency().count(), tally.unsent);
  EXPECT_EQ(tally.latency().most(), seconds(11).ns);
  EXPECT_NEAR(tally.latency().mean(), 6e9, 1e6);
}

TEST(Schedule, AClosedLoopCountsItsRequestsAfterTheWarmUp) {
  Plan plan;
  plan.requests = 3;
  plan.warm_up = seconds(1);
  Schedule schedule(plan, {}, start);
  for (int i = 0; i < 5; ++i) EXPECT_EQ(schedule.take(start), start);
  EXPECT_EQ(take_all(schedule, start + seconds(1)).size(), 3u);
}

TEST(Schedule, AClosedLoopLeavesNothingUnsentAfterItsDuration) {
  const Schedule schedule(Plan{}, {}, start);
  EXPECT_EQ(schedule.next_due(schedule.end()), Instant::never());
  Tally tally;
  schedule.count_unsent(schedule.end(), tally);
  EXPECT_EQ(tally.requests(), 0u);
}

TEST(Tally, KindsOfErrorsAreLimitedAndAllAreCounted) {
  Tally one, sum;
  for (int i = 0; i < 100; ++i) one.record_error("E" + std::to_string(i) + " \033[2J");
  sum.merge(one);
  sum.merge(one);
  EXPECT_EQ(sum.errors.size(), Tally::error_kinds_max + 1);
  EXPECT_EQ(sum.failed(), 200u);
  EXPECT_EQ(sum.errors.at("E0").example.find('\033'), std::string::npos);
}

}  // namespace
}  // namespace coterie::load
