// What `local-watch` keeps of WATCH while it saves a round trip.
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "tests/costs/metered_cluster.h"

namespace coterie::costs {
namespace {

struct Watchers : MeteredCluster {
  Watchers(uint32_t groups, Duration round_trip) : MeteredCluster({.groups = groups}) {
    set_round_trip(round_trip);
    EXPECT_FALSE(ask(watcher, {{"CONFIG", "SET", "local-watch", "yes"}}).is_error());
  }
  bool executes() {
    const resp::Value reply = ask(watcher, {{"MULTI"}, {"SET", "done", "1"}, {"EXEC"}});
    EXPECT_FALSE(reply.is_error()) << reply.text;
    return !reply.is_null();
  }
  int aborts_after_own_writes() {
    int aborts = 0;
    for (const char* key : {"a", "b", "c", "d"}) {
      for (const Words& write : {Words{"SET", key, "1"}, {"MSET", "x", "1", "y", "1", key, "2"}}) {
        for (const Words& watch : {Words{"WATCH", key}, {"WATCH", key, "x", "y", "absent"}}) {
          ask(watcher, {write, watch});
          aborts += executes() ? 0 : 1;
        }
      }
    }
    return aborts;
  }

  const Client watcher = connect(2), other = connect(1);
};

TEST(LocalWatch, MissesNoChangeAndIgnoresEarlierWritesOfItsOwnNode) {
  for (const uint32_t groups : {0u, 3u}) {
    for (const Duration round_trip : {microseconds(200), milliseconds(40)}) {
      Watchers cluster(groups, round_trip);
      EXPECT_EQ(cluster.aborts_after_own_writes(), 0);
      // The watcher's replica may not know that the key exists when it is deleted.
      for (const char* key : {"e", "f", "g", "h"}) {
        cluster.ask(cluster.other, {{"SET", key, "1"}});
        cluster.ask(cluster.watcher, {{"WATCH", key}});
        cluster.ask(cluster.other, {{"DEL", key}});
        EXPECT_FALSE(cluster.executes()) << key;
      }
    }
  }
}

TEST(LocalWatch, AReplicaThatLacksAnOwnWriteIsNoticed) {
  if (!choose_mutant("distance-watch-precedes-own-write")) GTEST_SKIP() << "no planted bugs";
  EXPECT_GT(Watchers(3, microseconds(200)).aborts_after_own_writes(), 0);
  choose_mutant("");
}

}  // namespace
}  // namespace coterie::costs
