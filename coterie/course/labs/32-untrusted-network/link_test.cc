// Each protection stops one thing more than those before it, and no other.
#include "coterie/course/labs/32-untrusted-network/link.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/test_run.h"

namespace coterie::labs::untrusted {
namespace {

TEST(UntrustedLink, EachProtectionStopsOneThing) {
  for (int level = 0; level <= 4; ++level) {
    const Payments got =
        send_payments({level >= 1, level >= 2, level >= 3, level >= 4}, {0.2, 0.2}, 200, 1);
    EXPECT_EQ(got.damaged == 0, level >= 1);
    EXPECT_EQ(got.read == 0, level >= 2);
    EXPECT_EQ(got.altered == 0, level >= 3);
    EXPECT_EQ(got.repeated == 0, level >= 4);
    EXPECT_EQ(got.good_refused, 0u);
  }
}

TEST(UntrustedLink, AMacAloneStopsChangesAndHidesNothing) {
  const Payments got = send_payments({false, false, true, false}, {0.2, 0.2}, 200, 1);
  EXPECT_EQ(got.damaged + got.altered, 0u);
  EXPECT_EQ(got.read, 200u);
}

TEST(UntrustedLink, TheRightChoiceFollowsTheProtection) {
  EXPECT_EQ(run_briefly("untrusted-network", "", {"tamper=0"}).answers[1].choice, 1u);
  EXPECT_EQ(run_briefly("untrusted-network", "no-mac", {"tamper=0"}).answers[1].choice, 2u);
}

}  // namespace
}  // namespace coterie::labs::untrusted
