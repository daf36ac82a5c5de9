#include "coterie/server/state/keyspace/creations.h"

#include <map>
#include <string>

#include <gtest/gtest.h>

#include "coterie/base/random.h"

namespace coterie::state {
namespace {

TEST(Creations, AreKnownByDatabaseAndKey) {
  Creations creations;
  creations.note(0, KeyPlace("key"), Revision(5));
  EXPECT_TRUE(creations.since(0, KeyPlace("key"), Revision(4)));
  EXPECT_FALSE(creations.since(0, KeyPlace("key"), Revision(5)));
  EXPECT_FALSE(creations.since(1, KeyPlace("key"), Revision(4)));
  EXPECT_FALSE(creations.since(0, KeyPlace("other"), Revision(0)));
  creations.note(0, KeyPlace("key"), Revision(9));
  EXPECT_TRUE(creations.since(0, KeyPlace("key"), Revision(8)));
}

TEST(Creations, BeforeTheyWereNotedAnythingMayHaveBeenCreated) {
  Creations creations;
  creations.begin(Revision(100));
  EXPECT_TRUE(creations.since(0, KeyPlace("key"), Revision(99)));
  EXPECT_FALSE(creations.since(0, KeyPlace("key"), Revision(100)));
}

// However many keys come, none that was created is denied; and those that were not are told apart
// as long as the table's bound is not near.
TEST(Creations, NoneIsEverDenied) {
  Random random(1);
  Creations creations;
  std::map<std::string, uint64_t> newest;
  uint64_t doubted = 0, asked = 0;
  constexpr uint64_t since_when = 4'000;
  for (uint64_t revision = 1; revision <= 300'000; ++revision) {
    const std::string key = std::to_string(random.below(200'000));
    creations.note(0, KeyPlace(key), Revision(revision));
    newest[key] = revision;
    const std::string other = std::to_string(random.below(200'000));
    const uint64_t seen = revision - std::min(revision, since_when);
    const bool created = newest.contains(other) && newest[other] > seen;
    const bool said = creations.since(0, KeyPlace(other), Revision(seen));
    ASSERT_TRUE(said || !created) << other;
    if (revision % 100 == 0) {
      const uint64_t earlier = random.below(revision);
      const bool created_then = newest.contains(other) && newest[other] > earlier;
      ASSERT_TRUE(creations.since(0, KeyPlace(other), Revision(earlier)) || !created_then);
    }
    doubted += said && !created;
    ++asked;
  }
  EXPECT_EQ(doubted, 0u) << "of " << asked;
  EXPECT_EQ(creations.buckets(), uint64_t{1} << Creations::bucket_bits);
}

}  // namespace
}  // namespace coterie::state
