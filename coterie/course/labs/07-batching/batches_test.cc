// Little's law holds, and only a fixed size of batches leaves requests waiting.
#include "coterie/course/labs/07-batching/batches.h"

#include <limits>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/course/labs/07-batching/diagram.h"

namespace coterie::labs::batch {

namespace {

using Policy = Plan::Policy;

TEST(Batches, LittlesLawHoldsForEveryPlan) {
  Random random(1961);
  for (int i = 0; i < 300; ++i) {
    Plan plan{static_cast<Policy>(random.below(3)), 1 + random.below(40), 0.02 * random.unit()};
    plan.restart = random.chance(0.3);
    const Cost cost{0.001 * random.unit(), 0.0001 * random.unit()};
    const double rate = 100 + 20'000 * random.unit();  // more than it can do, too
    const Served served = serve(plan, cost, rate, 40 + random.below(2'000), random.next());
    ASSERT_GT(served.answered, 0u);
    EXPECT_NEAR(served.inside / served.rate_times_latency, 1, 1e-9);
  }
}

TEST(Batches, OnlyAFixedSizeLeavesSomebodyWaiting) {
  for (const uint64_t requests : {1, 9, 10, 11, 1'003}) {
    EXPECT_EQ(serve({Policy::fixed, 10}, {0.001, 0}, 1'000, requests, 1).answered,
              requests / 10 * 10);
    EXPECT_EQ(serve({Policy::lingering, 10, 0.005}, {0.001, 0}, 1'000, requests, 1).answered,
              requests);
    EXPECT_EQ(serve({}, {0.001, 0}, 1'000, requests, 1).answered, requests);
  }
}

TEST(Batches, AllAtOnceAreServedInFullBatches) {
  const double at_once = std::numeric_limits<double>::infinity();
  const Served served = serve({Policy::fixed, 100}, {0.01, 0.00004}, at_once, 1'000, 1);
  EXPECT_NEAR(served.last_answer_s, 10 * 0.014, 1e-12);
  EXPECT_NEAR(serve({}, {0.01, 0.00004}, at_once, 1'000, 1).last_answer_s, 0.05, 1e-12);
}

TEST(Batches, NobodyWaitsLongerForCompanyThanItLingers) {
  const Plan plan{Policy::lingering, 1'000, 0.005};
  EXPECT_LE(serve(plan, {0.001, 0}, 5'000, 50'000, 1).company_most_s, 0.005 + 1e-12);
  // Started anew by each request, the time does not end before the batch is full.
  Plan restarted = plan;
  restarted.restart = true;
  EXPECT_GT(serve(restarted, {0.001, 0}, 5'000, 50'000, 1).company_most_s, 0.1);
}

TEST(Batches, ThePictureHasEachRequestAtEachServer) {
  for (const uint64_t seed : {1, 2, 3}) {
    const picture::Run run = tell_batches({0.001, 0.00001}, seed * 1'500.0, seed);
    EXPECT_EQ(run.messages.size(), 3u * 22);
    ASSERT_EQ(run.marks.size(), 3u);
    EXPECT_EQ(run.marks[2].text, "6 wait for ever");
    for (const picture::Standing& one : run.standings) {
      EXPECT_LT(one.span.start_ns, one.span.end_ns);
      EXPECT_FALSE(one.node == 2 && one.text == "waits");  // natural ones never do
    }
  }
}

}  // namespace

}  // namespace coterie::labs::batch
