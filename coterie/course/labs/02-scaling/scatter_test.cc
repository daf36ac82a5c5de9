// Machines that share a job finish when theory says so, and do all of it.
#include "coterie/course/labs/02-scaling/scatter.h"

#include <gtest/gtest.h>

#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/02-scaling/course.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::scale {

namespace {

double harmonic(size_t n) {
  double sum = 0;
  for (size_t i = 1; i <= n; ++i) sum += 1.0 / static_cast<double>(i);
  return sum;
}

TEST(Scatter, EvenPartsTakeWhatTheCourseAssumes) {
  for (size_t i = 0; i < course_workloads.size(); ++i) {
    for (size_t j = 0; j < course_machines.size(); ++j) {
      const Job job{milliseconds(10 * course_workloads[i]), milliseconds(100), false};
      const lab::Sample seconds = do_job(job, course_machines[j], 3, 1).seconds;
      EXPECT_NEAR(seconds.mean(), course_horizontal_s[i][j], 1e-4);
      EXPECT_NEAR(seconds.mean(), expected_s(job, course_machines[j]), 1e-8);
      EXPECT_EQ(seconds.least(), seconds.most());
    }
  }
}

TEST(Scatter, WhatIsForOneAloneComesFirst) {
  const Job job{seconds(9), milliseconds(100), false, seconds(1)};
  EXPECT_NEAR(do_job(job, 1, 1, 1).seconds.mean(), 10, 1e-9);
  EXPECT_NEAR(do_job(job, 3, 1, 1).seconds.mean(), 1 + 2 * 0.1 + 3, 1e-9);
  EXPECT_NEAR(expected_s(job, 3), 4.2, 1e-9);
}

TEST(Scatter, TheMeanOfUnevenPartsIsExact) {
  const Job together{seconds(12), {}, true};
  for (const size_t n : {1, 2, 3, 10, 100})
    EXPECT_NEAR(expected_s(together, n), 12 * harmonic(n) / static_cast<double>(n), 1e-4);
  // Two begin together and one a handover before them: 3/2 + q/3 mean parts, q = e^(-h/m).
  const Job three{seconds(12), seconds(2), true};
  EXPECT_NEAR(expected_s(three, 3), 2 * 2 + 4 * (1.5 + portable_exp(-0.5) / 3), 1e-4);
  // So long a handover that nobody but the last two is still at work.
  EXPECT_NEAR(expected_s({seconds(12), seconds(1'000), true}, 6), 5'000 + 2 * 1.5, 1e-4);
}

// The remainder of a division is work too: the course's own parallel sum drops it.
TEST(Scatter, AllPartsTogetherAreTheWholeJob) {
  const Job job{nanoseconds(1'000'000'007), milliseconds(1), false};
  for (const size_t machines : {1, 2, 3, 7, 64}) {
    sim::MessageSimulator<ScatterGather> simulator({1, {sim::Delay::constant({})}});
    lab::add_nodes(simulator, machines,
                   [&](NodeId self, Now) { return ScatterGather(self, machines, job, 1); });
    Duration given;
    bool done = false;
    simulator.on_effects([&](NodeId, const ScatterGather::Effects& out) {
      for (const auto& outgoing : out.messages) {
        if (outgoing.message.kind == ScatterGather::Message::Kind::part)
          given = given + outgoing.message.time;
      }
      done |= out.slowest.has_value();
    });
    simulator.input(NodeId(1), ScatterGather::Begin{});
    while (!done) ASSERT_TRUE(simulator.step());
    const Duration rest = job.work - given;
    EXPECT_NEAR(static_cast<double>(rest.ns), 1'000'000'007.0 / static_cast<double>(machines), 1);
    EXPECT_EQ(simulator.sent(), 2 * (machines - 1));
  }
}

TEST(Scatter, ThePictureShowsEachPartAndItsResult) {
  const lab::Story drawn = draw_sharing({seconds(10), milliseconds(100), true}, 16, 1);
  EXPECT_EQ(drawn.run.messages.size(), 30u);
  EXPECT_EQ(drawn.run.standings.size(), 17u);  // each works once, and the first hands out
  EXPECT_EQ(drawn.events.size(), 2u);
}

}  // namespace

}  // namespace coterie::labs::scale
