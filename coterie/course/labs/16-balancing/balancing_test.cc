// The theory against closed forms and published values, and the fleet against the theory.
#include <cmath>

#include <gtest/gtest.h>

#include "coterie/course/labs/16-balancing/real.h"
#include "coterie/course/labs/16-balancing/theory.h"
#include "coterie/course/labs/test_run.h"

namespace coterie::labs::fleet {
namespace {

TEST(BalancingTheory, HasTheClosedFormsOfSingleQueues) {
  EXPECT_NEAR(found_on_arrival(0.5, 1, 3).back(), 1.0 / 15, 1e-12);  // M/M/1/K is geometric
  EXPECT_NEAR(found_on_arrival(2, 1, 3).back(), 8.0 / 15, 1e-12);
  // E_2/M/1 at half load: an arrival waits with the probability x for which x (2 - x)^2 = 1.
  EXPECT_NEAR(1 - found_on_arrival(0.5, 2, 50)[0], (3 - std::sqrt(5)) / 2, 1e-9);
  const auto single = StaticTheory::weighted_random(4, 1, 0.5, 50);
  EXPECT_NEAR(single.mean(), 2, 1e-9);
  EXPECT_NEAR(single.quantile(0.99), 2 * std::log(100), 1e-4);
}

TEST(BalancingTheory, HasMitzenmachersPredictions) {
  EXPECT_NEAR(supermarket_response(0.5), 1.266, 0.001);
  EXPECT_NEAR(supermarket_response(0.9), 2.614, 0.001);
  EXPECT_NEAR(supermarket_response(0.99), 5.432, 0.001);
}

TEST(BalancingFleet, HasThePercentilesOfTheTheory) {
  Options options{.servers = 4, .slowdown = 2, .load = 0.6, .room = 5};
  const auto p99 = [&] { return observe(options, 200'000, 1).p99_ms() / work_ms; };
  EXPECT_NEAR(p99() / StaticTheory::round_robin(4, 2, 0.6, 5).quantile(0.99), 1, 0.04);
  options.pool.policy = balance::Policy::weighted_random;
  EXPECT_NEAR(p99() / StaticTheory::weighted_random(4, 2, 0.6, 5).quantile(0.99), 1, 0.04);
}

TEST(BalancingFleet, RealProcessesAnswerAndGetTheirShares) {
  lab::Outcome outcome;
  measure_processes({.servers = 2, .slowdown = 2}, milliseconds(79), 1, outcome);  // 6 requests
  ASSERT_TRUE(outcome.ok());
  EXPECT_EQ(outcome.tables.at(0).lines.at(0).back(), "50.0 %");
  EXPECT_EQ(outcome.tables.at(0).lines.at(1).back(), "33.3 %");
}

TEST(BalancingLab, TheRightChoiceIsWhatTheDeadServerGot) {
  EXPECT_EQ(run_briefly("balancing").answers[1].choice, 2u);
  EXPECT_EQ(run_briefly("balancing", "per-connection").answers[1].choice, 1u);
}

}  // namespace
}  // namespace coterie::labs::fleet
