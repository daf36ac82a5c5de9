// SWIM against the paper's analysis: Das, Gupta & Motivala 2002, sections 3.1 and 4.3. What is
// random must lie within four standard errors, on fixed seeds.
#include <algorithm>
#include <cmath>
#include <map>

#include <gtest/gtest.h>

#include "coterie/course/algorithms/detect/group/swim_group.h"
#include "coterie/course/algorithms/detect/theory.h"

namespace coterie::detect {
namespace {

// Periods from a crash until the first probe that finds it, counted from 1.
double periods_to_detection(uint64_t members, uint64_t seed) {
  const SwimOptions options{.helpers = 0, .in_turn = false, .objection = 0, .seed = seed};
  // Nearly no delay, so that no ping is under way when the member crashes.
  SwimGroup group(members, options, {.delay = sim::Delay::constant(microseconds(1))});
  Instant found = Instant::never();
  group.on_event = [&](NodeId, const MemberEvent& event) {
    if (event.first_hand) found = std::min(found, group.simulator.now());
  };
  group.simulator.run_for(options.period);
  const Instant crash = group.simulator.now();
  group.simulator.crash(NodeId(1));
  group.simulator.run_until([&] { return found != Instant::never(); }, seconds(1'000));
  const Instant probed = found - options.period;
  return 1 + std::floor((probed - crash).seconds() / options.period.seconds());
}

TEST(SwimTheory, TheFirstDetectionComesSoon) {
  constexpr int runs = 5'000;
  double sum = 0;
  double squares = 0;
  for (uint64_t seed = 1; seed <= runs; ++seed) {
    const double periods = periods_to_detection(10, seed);
    sum += periods, squares += periods * periods;
  }
  const double mean = sum / runs;
  const double standard_error = std::sqrt((squares / runs - mean * mean) / runs);
  EXPECT_LT(standard_error, 0.02);
  EXPECT_NEAR(mean, swim_periods_to_detection(10), 4 * standard_error);
}

TEST(SwimTheory, ALivingMemberIsAccusedAsOftenAsMessagesAreLost) {
  for (const uint32_t helpers : {0, 1, 3}) {
    constexpr double loss = 0.1;
    // Suspects have for ever to object, so that all stay members.
    SwimGroup group(8, {.helpers = helpers, .objection = 1e6, .seed = 5}, {.loss = loss});
    group.simulator.run_for(seconds(5'000));
    const SwimCounters counters = group.counters();
    const auto probes = static_cast<double>(counters.probes);
    const double truth = swim_unanswered(loss, helpers);
    EXPECT_NEAR(static_cast<double>(counters.unanswered) / probes, truth,
                4 * std::sqrt(truth * (1 - truth) / probes))
        << helpers;
    EXPECT_LE(counters.objections, counters.unanswered);
    EXPECT_GT(counters.objections, 0u);
  }
}

// The longest time between two probes of one member by another, in periods.
uint64_t longest_gap(uint64_t members, bool in_turn) {
  SwimGroup group(members, {.in_turn = in_turn});
  std::map<NodeId, uint64_t> last;
  uint64_t longest = 0;
  group.simulator.on_event([&](const sim::TraceEvent& event, const SwimMessage* message) {
    if (event.kind != sim::TraceEvent::Kind::sent || event.node != NodeId(1)) return;
    if (message->kind != SwimMessage::Kind::ping) return;
    uint64_t& before = last[event.peer];  // probes are numbered by period
    longest = std::max(longest, message->probe - before);
    before = message->probe;
  });
  group.simulator.run_for(seconds(3'000));
  return longest;
}

TEST(SwimTheory, ProbesInTurnLeaveNobodyOutForLong) {
  for (const uint64_t members : {2, 4, 6}) {
    EXPECT_EQ(longest_gap(members, true), 2 * (members - 1) - 1) << members;
  }
  EXPECT_GT(longest_gap(6, false), 15u);
}

// A synchronous network: no message takes longer than D. Who asks must wait for 2 D; the D after
// which a single message has surely come is not enough.
TEST(SwimTheory, AnAnswerTakesTwoWays) {
  const auto accusations = [](Duration wait) {
    SwimGroup group(2, {.period = wait, .helpers = 0, .objection = 1e6},
                    {.delay = sim::Delay::uniform({}, milliseconds(100))});
    group.simulator.run_for(seconds(1'000));
    return group.counters().unanswered;
  };
  EXPECT_GT(accusations(milliseconds(100)), 1'000u);
  EXPECT_EQ(accusations(milliseconds(201)), 0u);
}

}  // namespace
}  // namespace coterie::detect
