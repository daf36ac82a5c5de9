// With tiering, maxmemory limits all data, and the ceiling limits what must stay in memory.
#include <gmock/gmock.h>

#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

class TieredLimits : public ::testing::Test {
 protected:
  static constexpr uint64_t ceiling = 200'000;

  TieredLimits() {
    log.acknowledge_all = true;
    log.apply(block_of({}, {encoded({"#12", std::to_string(ceiling)}), encoded({"#1900", "1"})}));
    run({"#8", "maxmemory", "100mb"});
  }
  std::string run(const LogDriver::Words& words) { return log.run(words); }
  std::string add(size_t bytes) {
    return run({"set", "k" + std::to_string(++added), std::string(bytes, 'v')});
  }
  void add_to_cache(int keys, size_t bytes) {
    run({"#8", "maxmemory-policy", "allkeys-lru"});
    for (int i = 0; i < keys; ++i) {
      ASSERT_EQ(add(bytes), "+OK\r\n");
      if (!evictor.due(log.state)) continue;
      PayloadBuilder body;
      evictor.decide(log.state, log.state.applied().next(), body);
      log.apply(std::string(body.view()));
    }
  }
  const StateData& data() const { return log.state.data(); }
  uint64_t in_memory() const { return log.state.memory_bytes() - tiered_bytes(data()); }

  SessionDriver log;
  Evictor evictor{1};
  int added = 0;
};

TEST_F(TieredLimits, ACacheEvictsAtTheCeiling) {
  add_to_cache(600, 5'000);
  EXPECT_EQ(log.state.keys(), 600u);
  add_to_cache(800, 200);
  EXPECT_LE(in_memory(), ceiling);
  EXPECT_GT(in_memory(), ceiling - 2'000);
  EXPECT_EQ(memory_level(data()), MemoryLevel::ok);
}

TEST_F(TieredLimits, ACacheStillEvictsAtMaxmemory) {
  run({"#8", "maxmemory", "1000000"});
  add_to_cache(300, 5'000);
  EXPECT_LE(counted_bytes(data()), 1'000'000u);
  EXPECT_GT(counted_bytes(data()), 990'000u);
}

TEST_F(TieredLimits, TheCeilingWarnsBeforeItRefuses) {
  while (in_memory() < ceiling / 10 * 9) ASSERT_EQ(add(200), "+OK\r\n");
  EXPECT_EQ(memory_level(data()), MemoryLevel::nearly_full);
  EXPECT_EQ(fullest_limit(data()).limit, ceiling);
  for (int i = 0; i < 100; ++i) add(200);
  EXPECT_THAT(add(200), ::testing::HasSubstr("memory ceiling"));
}

TEST_F(TieredLimits, ScriptsAndTablesKeepToTheCeiling) {
  constexpr uint64_t higher = 10 * ceiling;  // leaves a script enough working memory
  log.apply_as_leader({"#12", std::to_string(higher)});
  ASSERT_EQ(run({"set", std::string(higher - ceiling, 'k'), "v"}), "+OK\r\n");
  EXPECT_THAT(
      run({"eval", "local v = ('v'):rep(200) for i = 1, 4000 do redis.call('set', i, v) end", "0"}),
      ::testing::HasSubstr("memory ceiling"));
  EXPECT_LT(in_memory(), 2 * higher);
  EXPECT_EQ(limit_for_names(data()), higher);
}

TEST_F(TieredLimits, AStreamAboveTheCeilingIsCopiedIfMaxmemoryAllowsIt) {
  for (int i = 0; i < 100; ++i) run({"xadd", "s", "*", "f", std::string(9'000, 'v')});
  for (const char* maxmemory : {"0", "100mb"}) {
    run({"#8", "maxmemory", maxmemory});
    EXPECT_EQ(run({"copy", "s", maxmemory}), ":1\r\n");
  }
  run({"#8", "maxmemory", std::to_string(counted_bytes(data()) + 1'000)});
  EXPECT_THAT(run({"copy", "s", "more"}), ::testing::StartsWith("-OOM"));
}

TEST_F(TieredLimits, AFeedIsBoundedByWhatItKeepsInMemory) {
  run({"feed", "create", "f", "prefix", "k", "maxbytes", "1000000000"});
  ASSERT_NE(data().feeds, nullptr);
  for (const char* maxmemory : {"0", "100mb"}) {
    run({"#8", "maxmemory", maxmemory});
    for (int i = 0; i < 600; ++i) run({"set", "k", std::string(9'000, 'v')});
    EXPECT_GT(log.state.memory_bytes(), 10 * ceiling) << maxmemory;
    EXPECT_LT(in_memory(), ceiling / 3) << maxmemory;
    EXPECT_EQ(feed_memory_bytes(data(), data().feeds->all[0]), ceiling / 4);
  }
}

}  // namespace
}  // namespace coterie::state
