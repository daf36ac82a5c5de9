// The planted bug in the comparison of replicas shows only when a replica holds wrong data, which no
// drawn plan brings about. Without the bug the same schedule passes in divergence_test.cc.
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/server/host/testing/divergence_test_util.h"

namespace coterie::node::testing {
namespace {

TEST(DivergenceMutants, DigestsThatSayNothingAboutTheDataAreFound) {
  ASSERT_TRUE(choose_mutant("digest-left-empty"));
  EXPECT_FALSE(a_wrong_value_is_reported());
  choose_mutant("");
}

}  // namespace
}  // namespace coterie::node::testing
