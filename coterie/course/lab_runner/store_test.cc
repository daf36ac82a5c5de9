// The store of the labs is the server's: locks expire by log time, tokens rise, ONCE applies once.
#include "coterie/course/lab_runner/store.h"

#include <gtest/gtest.h>

namespace coterie::lab {

namespace {

TEST(Store, ACommandAtATime) {
  Store store;
  EXPECT_EQ(store.run(10, {"SET", "greeting", "hello"}), "OK");
  EXPECT_EQ(store.run(20, {"GET", "greeting"}), "hello");
  EXPECT_EQ(store.run(20, {"INCR", "n"}), "1");
  EXPECT_EQ(store.run(20, {"INCR", "greeting"}), "-ERR value is not an integer or out of range");
  EXPECT_EQ(store.run(20, {"GET", "nothing"}), "");
}

TEST(Store, LocksExpireAndTokensRise) {
  Store store;
  const std::string first = store.run(100, {"SET", "lock", "a", "NX", "PX", "1000", "TOKEN"});
  EXPECT_EQ(store.run(1'099, {"SET", "lock", "b", "NX", "PX", "1000", "TOKEN"}), "");
  const std::string second = store.run(1'100, {"SET", "lock", "b", "NX", "PX", "1000", "TOKEN"});
  EXPECT_LT(std::stoull(first), std::stoull(second));
  EXPECT_EQ(store.run(1'200, {"FENCE", "account", second, "SET", "balance", "2"}), "OK");
  EXPECT_TRUE(store.run(1'300, {"FENCE", "account", first, "SET", "balance", "1"})
                  .starts_with("-STALETOKEN"));
  EXPECT_EQ(store.run(1'300, {"GET", "balance"}), "2");
}

TEST(Store, AWatchedKeyThatHasChangedStopsTheTransaction) {
  Store store;
  const uint64_t absent = store.watch("n");
  store.run(1, {"SET", "n", "5"});
  EXPECT_FALSE(store.run_if_unchanged(2, "n", absent, {"SET", "n", "6"}));
  const uint64_t seen = store.watch("n");
  EXPECT_NE(seen, absent);
  EXPECT_TRUE(store.run_if_unchanged(3, "n", seen, {"SET", "n", "6"}));
  EXPECT_FALSE(store.run_if_unchanged(4, "n", seen, {"SET", "n", "7"}));
  EXPECT_EQ(store.run(5, {"GET", "n"}), "6");
}

TEST(Store, OnceIsOnce) {
  Store store;
  EXPECT_EQ(store.run(1, {"ONCE", "client", "1", "INCR", "n"}), "1");
  EXPECT_EQ(store.run(2, {"ONCE", "client", "1", "INCR", "n"}), "1");
  EXPECT_EQ(store.run(3, {"GET", "n"}), "1");
}

}  // namespace

}  // namespace coterie::lab
