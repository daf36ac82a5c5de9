// The tests of planted bugs, and `coterie sim --everything`, run further seeds.
#include "coterie/tools/rehearsal/rehearsals.h"

#include <cstdlib>

#include <gtest/gtest.h>

namespace coterie::rehearsal {
namespace {

TEST(Rehearsals, OfAStandby) {
  for (uint64_t seed = 1; seed <= (getenv("N") ? strtoul(getenv("N"), nullptr, 10) : 3); ++seed)
    EXPECT_EQ(rehearse_standby(seed), std::nullopt) << "seed " << seed;
}

}  // namespace
}  // namespace coterie::rehearsal
