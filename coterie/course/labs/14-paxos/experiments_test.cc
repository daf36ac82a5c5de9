// The formulas against numbers worked out by hand, and what the lab's page says beyond its rows.
#include "coterie/course/labs/14-paxos/experiments.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/14-paxos/duel.h"
#include "coterie/course/labs/14-paxos/theory.h"

namespace coterie::labs::consensus {

namespace {

TEST(PaxosLab, Formulas) {
  const theory::Times times{300, 40, 10};
  EXPECT_DOUBLE_EQ(times.first_random_timeout(2), 390);  // as the lab spof measures
  EXPECT_DOUBLE_EQ(times.view_change(2), 610);
  EXPECT_DOUBLE_EQ(theory::undecided_after(3, 10, 20), 0.125);
  EXPECT_DOUBLE_EQ(theory::undecided_after(3, 10, 0), 1);
}

TEST(PaxosLab, ABackoffBelowOneDelayEndsNoDuel) {
  for (uint64_t seed = 1; seed <= 20; ++seed)
    EXPECT_EQ(duel({.backoff = milliseconds(9)}, seed).values_chosen, 0u);
}

TEST(PaxosLab, TheDiagramSaysWhenBothValuesAreChosen) {
  EXPECT_TRUE(tell_duel({.own_value = true}, 1).title.ends_with("both values are chosen"));
  EXPECT_TRUE(tell_duel({}, 1).title.ends_with("chooses a value"));
}

TEST(PaxosLab, ARestartedNodeCountsAtOnceOnlyIfItHasADisk) {
  for (const Protocol protocol : protocols) {
    for (const size_t nodes : {3u, 5u, 7u}) {
      EXPECT_EQ(restart_with_the_rest(protocol, {nodes}, 1).goes_on,
                protocol != Protocol::viewstamped);
      EXPECT_EQ(restart_with_the_rest(protocol, {.nodes = nodes, .forgets = true}, 1).overwritten,
                1u);
    }
  }
}

TEST(PaxosLab, AllThreeServeAgainAtTheEndOfTheTimeline) {
  for (const picture::Curve& curve : timeline({}, 1).curves) {
    EXPECT_EQ(curve.points[10].y, curve.points[15].y) << curve.name;
    EXPECT_EQ(curve.points[75].y + 5, curve.points[80].y) << curve.name;
  }
}

}  // namespace

}  // namespace coterie::labs::consensus
