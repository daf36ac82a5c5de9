// The planted bugs that take the clients and faults which only `coterie sim --everything` has.
#include <algorithm>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/encryption/cryptography.h"
#include "coterie/tools/trial/key_changes.h"
#include "coterie/tools/trial/plan/plan_everything.h"
#include "tests/mutants/hunt.h"

namespace coterie::trial {
namespace {

using ::testing::HasSubstr;

// Why the first seed with this feature fails that passes without the bug; empty: there is none.
std::string found_with(std::string_view feature, const std::string& mutant) {
  use_cryptography(encryption::openssl_cryptography());
  PlanOptions options = everything_plan_options();
  options.clients = 4;  // for speed
  std::vector<uint64_t> seeds;
  for (; seeds.size() < 100; ++options.seed) {
    if (std::ranges::count(features_of(draw_plan(options)), feature) > 0)
      seeds.push_back(options.seed);
  }
  const auto failure = hunt(mutant, seeds, options);
  return failure ? failure->reason : "";
}

TEST(EverythingMutants, OfALeaseHolderThatIsBehind) {
  EXPECT_THAT(found_with("leases", "lease-holder-reads-while-behind"),
              ::testing::AnyOf(HasSubstr("answered a read from"), HasSubstr("does not explain")));
}

TEST(EverythingMutants, OfLoginsAtANodeThatIsBehind) {
  for (const char* name : {"login-outlasts-off", "login-outlasts-nopass"})
    EXPECT_THAT(found_with("logins", name), HasSubstr("accepted the password")) << name;
}

TEST(EverythingMutants, OfWhatOnceAndFenceHaveForgotten) {
  EXPECT_THAT(found_with("replays", "replay-of-dropped-number-runs"), HasSubstr("a second time"));
  EXPECT_THAT(found_with("many-names", "replay-of-returned-name-runs"), HasSubstr("a second time"));
  EXPECT_THAT(found_with("replays", "replay-of-dropped-token-runs"), HasSubstr("after token"));
}

TEST(EverythingMutants, OfACrashWithinTheInstallOfASnapshot) {
  EXPECT_THAT(found_with("ambushes", "mixed-short-log-not-reanchored"), HasSubstr("for damaged"));
}

TEST(EverythingMutants, OfALeaderWhoseClockIsAhead) {
  EXPECT_THAT(found_with("five-nodes", "mixed-leader-trusts-own-clock"),
              HasSubstr("no two clocks"));
}

TEST(EverythingMutants, OfAWaiterWhoseOfferIsGone) {
  EXPECT_THAT(found_with("contenders", "mixed-waiter-skips-other-keys"),
              HasSubstr("keeps waiting"));
}

}  // namespace
}  // namespace coterie::trial
