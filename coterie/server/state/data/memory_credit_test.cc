// What fitted below feature level 12 fits afterwards.
#include <gmock/gmock.h>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/sharding/catalog.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

class MemoryCredit : public ::testing::Test {
 protected:
  // How many strings of 16 KiB fit into a million bytes, with the one that crosses the limit.
  static constexpr int by_old_estimate = 61, by_true_estimate = 41;

  void expect_ok(const LogDriver::Words& words) { EXPECT_EQ(log.run(words), "+OK\r\n"); }
  int refill() {
    expect_ok({"FLUSHALL"});
    int keys = 0;
    while (keys < 100 &&
           log.run({"SET", "t:" + std::to_string(keys), std::string(16'384, 'v')}) == "+OK\r\n")
      ++keys;
    return keys;
  }
  void upgrade_when_nearly_full() {
    EXPECT_EQ(refill(), by_old_estimate);
    log.run({"DEL", "t:0"});
    log.reload();  // as from an old backup
    log.feature_level = 12;
    expect_ok({"SET", "t:small", "1"});
    EXPECT_GT(log.state.memory_bytes(), 1'200'000u);
    EXPECT_FALSE(exceeds_maxmemory(log.state));
    log.reload();
    EXPECT_EQ(refill(), by_old_estimate);
  }

  SessionDriver log{11};
};

TEST_F(MemoryCredit, CoversMaxmemoryUntilItIsTurnedOff) {
  expect_ok({"#8", "maxmemory", "1000000"});
  upgrade_when_nearly_full();
  expect_ok({"#8", "memory-credit", "no"});
  EXPECT_EQ(refill(), by_true_estimate);
}

TEST_F(MemoryCredit, CoversQuotas) {
  expect_ok({"#15", "setquota", "t", "1000000", "PREFIX", "t:"});
  upgrade_when_nearly_full();
  expect_ok({"#8", "memory-credit", "no"});
  EXPECT_EQ(refill(), by_true_estimate);
}

TEST_F(MemoryCredit, BecomesAPartOfEachLimitAtLevel19) {
  expect_ok({"#8", "maxmemory", "1000000"});
  expect_ok({"#15", "setquota", "t", "1000000", "PREFIX", "t:"});
  upgrade_when_nearly_full();
  log.feature_level = 19;
  log.stamp(log.now_ms);
  log.reload();
  EXPECT_EQ(log.state.settings().memory_credit, 0);
  EXPECT_EQ(refill(), by_old_estimate);
}

TEST_F(MemoryCredit, CoversTheOldCeilingButNoNewOne) {
  log.set_ceiling(1'000'000);
  upgrade_when_nearly_full();
  expect_ok({"#8", "memory-credit", "yes"});
  log.set_ceiling(1'000'000);
  EXPECT_EQ(refill(), by_true_estimate);
}

TEST_F(MemoryCredit, IsNotGivenToAClusterWithoutLimits) {
  log.feature_level = 12;
  expect_ok({"#8", "maxmemory", "1000000"});
  EXPECT_EQ(refill(), by_true_estimate);
}

TEST_F(MemoryCredit, ReachesANewGroupThatIsAheadOfTheControlGroup) {
  expect_ok({"#8", "maxmemory", "1000000"});
  StateData control = log.state.data(), group;
  control.shard = std::make_shared<ShardState>();
  group.shard = std::make_shared<ShardState>();
  group.feature_level = 12;
  ASSERT_TRUE(install_catalog(group, encode_catalog(control)));
  EXPECT_EQ(group.settings.memory_credit, 1);
}

}  // namespace
}  // namespace coterie::state
