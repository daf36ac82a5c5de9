// What is observed against the formulas, and against the literature.
#include <gtest/gtest.h>

#include "coterie/course/labs/03-replication/placement.h"
#include "coterie/course/labs/03-replication/repair.h"
#include "coterie/course/labs/03-replication/theory.h"

namespace coterie::labs {

namespace {

TEST(Placement, AllThreeWaysAgreeWithTheirFormulas) {
  for (const size_t machines : {3, 7, 10, 30}) {
    for (size_t copies = 1; copies <= std::min<size_t>(machines, 5); ++copies) {
      const Failures failures{0.3, 0.1};
      const Placed placed = observe(failures, machines, copies, Counting::right, 50'000, machines);
      const PlacedTheory theory = expect_placed(0.3, 0.1, machines, copies);
      for (const auto& [share, truth] : {std::pair{placed.scattered, theory.scattered},
                                         {placed.ringed, theory.ringed},
                                         {placed.grouped, theory.grouped}})
        EXPECT_NEAR(share.share(), truth, 4.5 * share.standard_error(truth) + 1e-12);
    }
  }
}

TEST(Repair, RareOutagesAreAsOftenAsTheirFormulaSays) {
  for (const size_t copies : {1, 2, 3, 5}) {
    for (size_t needed = 1; needed <= copies; ++needed) {
      for (const double common : {0.0, 0.01, 0.3}) {
        for (const double failure_h : {4.0, 999.0}) {
          const Group group{copies, needed, failure_h, 1, common};
          const Outages found = observe_outages(group, 100'000, copies);
          const double truth = expect_too_few(1 / (failure_h + 1), common, copies, needed);
          EXPECT_NEAR(found.down.mean(), truth, 4.5 * found.down.standard_error() + 1e-15)
              << copies << " " << needed << " " << common << " " << failure_h;
          EXPECT_LT(found.down.standard_error(), 0.1 * truth);
        }
      }
    }
  }
}

TEST(Repair, LivesOfTrivedi) {
  const Group two_of_three{3, 2, 1000, 1, 0, true};
  EXPECT_NEAR(expect_life_h(two_of_three), 167'500, 1);
  const lab::Sample lives = observe_life(two_of_three, 2'000, 1);
  EXPECT_NEAR(lives.mean(), 167'500, 4.5 * lives.standard_error());
  // Where outages are rare, one comes after each mean life.
  const Outages found = observe_outages(two_of_three, 100'000, 3);
  EXPECT_NEAR(found.hourly.mean() * 167'500, 1, 0.05);
}

}  // namespace

}  // namespace coterie::labs
