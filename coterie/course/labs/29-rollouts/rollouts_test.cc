// Theory and rollouts against a case that was counted by hand, and the three ways to rename a field.
#include <gtest/gtest.h>

#include "coterie/course/labs/29-rollouts/sites.h"
#include "coterie/course/labs/29-rollouts/theory.h"
#include "coterie/course/labs/29-rollouts/versions.h"

namespace coterie::labs::deploy {
namespace {

// Every request to the new version fails, so the alarm comes after the first restart, at 10 s, and
// the rollback at 25 s. Rolling gives it 0, 1/2 and all of the requests for 10 s each, and back.
TEST(Rollouts, FailWhatWasCountedByHand) {
  const Options options{.servers = 3, .rate = 12, .bug = 1, .alarm = 1, .reaction = seconds(15)};
  for (const auto& [strategy, exposed_s] : {std::pair{Strategy::all_at_once, 10 + 15 + 10},
                                            {Strategy::rolling, 2 * (5 + 10)},
                                            {Strategy::blue_green, 15},
                                            {Strategy::canary, 5}}) {
    EXPECT_NEAR(expect_failures(strategy, options).mean, 12 * exposed_s, 1);
    EXPECT_EQ(std::ssize(roll_out(strategy, options, {}, 1).failures), 12 * exposed_s);
  }
}

TEST(Rollouts, EveryGateOpensInTheEndAndOnlyOneSparesAllReaders) {
  for (const Gate gate : {Gate::none, Gate::own_servers, Gate::all_readers}) {
    const Upgrade seen = observe_upgrade(gate, 4, 20, 1);
    EXPECT_TRUE(seen.renamed);
    EXPECT_EQ(seen.shop_failures.hits > 0, gate == Gate::none);
    EXPECT_EQ(seen.failures == 0, gate == Gate::all_readers);
  }
}

TEST(Rollouts, ACarefulDrainGoesAsFarAsThereIsRoom) {
  EXPECT_EQ(drain_site(3, 0.6, true).moved_percent, 100u);
  EXPECT_EQ(drain_site(3, 0.75, true).moved_percent, 60u);  // two thirds would fit
  for (uint32_t sites = 2; sites <= 10; ++sites) {
    for (int permille = 500; permille <= 1000; permille += 7)
      ASSERT_EQ(drain_site(sites, permille / 1000.0, true).refused, 0) << sites << " " << permille;
  }
}

}  // namespace
}  // namespace coterie::labs::deploy
