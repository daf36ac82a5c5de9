// The tests of planted bugs, and `coterie sim --everything`, run further seeds.
#include "coterie/tools/rehearsal/rehearsals.h"

#include <gtest/gtest.h>

namespace coterie::rehearsal {
namespace {

TEST(Rehearsals, OfAStandby) {
  // In the last one, a node of a sharded standby is behind in the control group.
  for (const uint64_t seed : {1, 2, 6, 700'005})
    EXPECT_EQ(rehearse_standby(seed), std::nullopt) << seed;
}

TEST(Rehearsals, OfAMistakeThatIsUndone) {
  for (const uint64_t seed : {1, 2, 3}) EXPECT_EQ(rehearse_undo(seed), std::nullopt) << seed;
}

}  // namespace
}  // namespace coterie::rehearsal
