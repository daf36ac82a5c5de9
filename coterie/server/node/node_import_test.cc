// Imports into simulated clusters. server/state/import_test.cc has the rules one by one.
#include "coterie/server/host/testing/import_test_util.h"

namespace coterie::node::testing {
namespace {

TEST(NodeImport, EachStepIsAppliedOnceWhileNodesCrash) {
  for (uint64_t seed = 1; seed <= 5; ++seed) EXPECT_TRUE(import_is_exact(seed)) << "seed " << seed;
}

}  // namespace
}  // namespace coterie::node::testing
