// The planted bugs that need a restore, or several users beside feeds or large replies. Whole clusters on trial find the others.
#include "coterie/base/mutant.h"
#include "coterie/server/state/changes/feed_test_util.h"
#include "coterie/server/state/testing/tenant_driver.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::state {
namespace {

// Whether a reader is told that the entry at its position was lost, when another has taken its place.
bool reader_learns_of_restore() {
  FeedDriver driver;
  driver.create({"prefix", "k"});
  const State backup = driver.reloaded();
  driver.ask({"set", "k", "lost"});
  driver.entries();
  driver.state = backup;
  driver.now_ms += 1'000;
  driver.apply(block_of({}, {encoded({"#14", "1000000"})}));
  driver.ask({"set", "k", "new"});
  return driver.ask({"feed", "read", "f", driver.position}).text.starts_with("OVERTAKEN");
}

using FeedMutants = MutantTest;

TEST_F(FeedMutants, RepeatedIdsAfterARestoreAreFound) {
  EXPECT_TRUE(reader_learns_of_restore());
  ASSERT_TRUE(choose_mutant("feed-repeats-ids-after-restore"));
  EXPECT_FALSE(reader_learns_of_restore());
}

TEST_F(FeedMutants, AFeedThatIsOpenToAnotherUserIsFound) {
  TenantDriver right, wrong;
  EXPECT_FALSE(reads_feed_of_other_user(right));
  ASSERT_TRUE(choose_mutant("tenant-feed-read-unchecked"));
  EXPECT_TRUE(reads_feed_of_other_user(wrong));
}

TEST_F(FeedMutants, AReplyThatAnotherUserDisplacesIsFound) {
  TenantDriver right, wrong;
  EXPECT_TRUE(keeps_reply_beside_large_ones(right));
  ASSERT_TRUE(choose_mutant("tenant-once-has-no-shares"));
  EXPECT_FALSE(keeps_reply_beside_large_ones(wrong));
}

}  // namespace
}  // namespace coterie::state
