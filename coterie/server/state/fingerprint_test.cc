// The fingerprint is part of the format: every build for x86-64 or ARM64 must come to the same one.
#include "coterie/server/state/fingerprint.h"

#include <gtest/gtest.h>

namespace coterie::state {
namespace {

TEST(Fingerprint, ThisBuildBehavesAsEveryCorrectOne) {
  const Result<void> checked = check_behaviour();
  EXPECT_TRUE(checked) << checked.error().message;
}

// If it fails after a change, nodes with that change cannot join a cluster of released ones.
TEST(Fingerprint, IsThatOfReleasedBuilds) {
#if !defined(__x86_64__) && !defined(__aarch64__)
  GTEST_SKIP() << "the fingerprint is known only for x86-64 and ARM64";
#endif
  EXPECT_EQ(behaviour_fingerprint(), 3640257952715170939u);
}

}  // namespace
}  // namespace coterie::state
