// The formulas against counting and against closed forms.
#include "coterie/course/labs/17-ring/theory.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/test_run.h"

namespace coterie::labs::sharding {
namespace {

TEST(RingTheory, ModuloMovesWhatCountingFinds) {
  constexpr uint32_t hashes = 840;  // a multiple of 1 to 8
  for (uint32_t before = 1; before <= 8; ++before) {
    for (uint32_t after = 1; after <= 8; ++after) {
      double moved = 0;
      for (uint32_t hash = 0; hash < hashes; ++hash) moved += hash % before != hash % after ? 1 : 0;
      EXPECT_NEAR(moved_by_modulo(before, after), moved / hashes, 1e-12);
    }
  }
}

TEST(RingTheory, TheLongestArcIsAHarmonicNumber) {
  double harmonic = 0;
  for (uint32_t nodes = 1; nodes <= 48; ++nodes) {
    harmonic += 1.0 / nodes;
    EXPECT_NEAR(fullest_on_ring(nodes, 1), harmonic, 1e-4);
  }
}

TEST(RingTheory, ManyVirtualNodesApproachTheLargestOfNormalValues) {
  EXPECT_NEAR(fullest_on_ring(2, 2), 11.0 / 8, 1e-4);
  EXPECT_NEAR(fullest_on_ring(10, 400), 1 + 1.53875 / 20, 0.002);  // the tabulated mean for ten
}

TEST(RingLab, DoesNotCallHashModNARing) {
  EXPECT_EQ(run_briefly("ring", "modulo").finding.find("ring"), std::string::npos);
}

}  // namespace
}  // namespace coterie::labs::sharding
