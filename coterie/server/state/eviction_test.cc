// A leader's decisions about memory, applied to a state.
#include "coterie/server/state/eviction.h"

#include <gmock/gmock.h>

#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

using testing::StartsWith;

class Eviction : public testing::Test {
 protected:
  Eviction() {
    log.acknowledge_all = true;
    log.state.report_to(&activity);
  }
  std::string run(const LogDriver::Words& words) { return log.run(words); }
  // The command for the keys PREFIX0, PREFIX1 ...; how many answers were 1.
  int each(const std::string& command, const std::string& prefix, int keys,
           const LogDriver::Words& more = {}) {
    int ones = 0;
    for (int i = 0; i < keys; ++i) {
      LogDriver::Words words{command, prefix + std::to_string(i)};
      words.insert(words.end(), more.begin(), more.end());
      ones += run(words) == ":1\r\n";
    }
    ++log.now_ms;
    return ones;
  }
  std::string decision() {
    PayloadBuilder body;
    evictor.decide(log.state, log.state.applied().next(), body);
    return std::string(body.view());
  }
  void limit_to(uint64_t bytes) {
    run({"#8", "maxmemory", std::to_string(bytes)});
    for (int i = 0; i < 100 && evictor.due(log.state); ++i) log.apply(decision());
    EXPECT_FALSE(evictor.due(log.state));
  }

  Activity activity;
  SessionDriver log;
  Evictor evictor{1};
};

TEST_F(Eviction, EachPolicyKeepsWhatItValues) {
  for (uint8_t number = 0; number < static_cast<uint8_t>(EvictionPolicy::noeviction); ++number) {
    const std::string name(policy_name(static_cast<EvictionPolicy>(number)));
    SCOPED_TRACE(name);
    run({"#8", "maxmemory", "0", "maxmemory-policy", name, "lfu-log-factor", "0"});
    run({"flushall"});
    each("set", "lasting", 100, {"v"});
    each("set", "often", 100, {"v", "ex", "100"});
    each("set", "lately", 100, {"v", "ex", "100"});
    each("set", "late", 100, {"v", "ex", "900"});
    for (int i = 0; i < 3; ++i) each("get", "often", 100);
    each("get", "lately", 100);
    activity.counters = {};
    const uint64_t limit = counted_bytes(log.state.data()) * 6 / 10;
    limit_to(limit);
    EXPECT_THAT(counted_bytes(log.state.data()),
                testing::AllOf(testing::Le(limit), testing::Gt(limit - 200)));
    EXPECT_EQ(activity.counters.evicted, 400 - log.state.keys());
    EXPECT_EQ(each("exists", "lasting", 100) == 100, name.starts_with("volatile"));
    if (name.ends_with("random")) continue;
    const char* valued = name.ends_with("lru")   ? "lately"
                         : name.ends_with("lfu") ? "often"
                                                 : "late";
    EXPECT_GE(each("exists", valued, 100), 98);
  }
}

TEST_F(Eviction, WithNothingToEvictOnlyWhatNeedsMemoryIsRefused) {
  run({"once", "c", "1", "set", "large", std::string(10'000, 'x')});
  limit_to(5'000);
  EXPECT_THAT(run({"set", "k", "v"}), StartsWith("-OOM command not allowed"));
  EXPECT_THAT(run({"once", "c", "2", "fence", "r", "1", "incr", "k"}), StartsWith("-OOM"));
  EXPECT_THAT(log.exec({{"del", "large"}, {"incr", "k"}}),
              StartsWith("-EXECABORT Transaction discarded because of: OOM"));
  EXPECT_EQ(run({"once", "c", "1", "set", "large", std::string(10'000, 'x')}), "+OK\r\n");
  EXPECT_EQ(run({"strlen", "large"}), ":10000\r\n");
  EXPECT_EQ(run({"fence", "r", "1", "del", "large"}), ":1\r\n");
  limit_to(5'000);
  EXPECT_EQ(run({"once", "c", "2", "incr", "k"}), ":1\r\n");
}

TEST_F(Eviction, ADecisionDoesNotOverruleWhatCameBetween) {
  for (const LogDriver::Words& between : std::vector<LogDriver::Words>{
           {"persist", "k"}, {"#8", "maxmemory", "0"}, {"#8", "maxmemory-policy", "noeviction"}}) {
    limit_to(0);
    run({"set", "k", "v", "ex", "100"});
    run({"#8", "maxmemory", "1", "maxmemory-policy", "volatile-lru"});
    const std::string body = decision();
    run(between);
    log.apply(body);
    EXPECT_EQ(log.state.keys(), 1u);
  }
}

TEST_F(Eviction, WritesWaitOnlyWhileTheyOutrunIt) {
  each("set", "a", 2'500, {"v"});
  run({"#8", "maxmemory", "2000", "maxmemory-policy", "allkeys-random"});
  std::string body = decision();
  EXPECT_FALSE(evictor.holds_writes(log.state));
  EXPECT_TRUE(evictor.holds_reads(log.state));
  log.apply(body);
  EXPECT_EQ(activity.counters.evicted, Evictor::keys_max);
  each("set", "b", 1'100, {"v"});
  body = decision();
  EXPECT_TRUE(evictor.holds_writes(log.state));
  EXPECT_FALSE(evictor.holds_reads(log.state));
  log.apply(body);
  decision();
  EXPECT_FALSE(evictor.holds_writes(log.state));
}

TEST_F(Eviction, LongKeysMakeNoLargeEntry) {
  each("set", std::string(Evictor::key_bytes_max / 2, 'k'), 4, {"v"});
  run({"#8", "maxmemory", "1", "maxmemory-policy", "allkeys-lru"});
  log.apply(decision());
  EXPECT_EQ(log.state.keys(), 2u);
}

TEST(KeyUsage, TheFrequencyFallsWithIdleTime) {
  constexpr int64_t then_ms = 1'800'000'000'000, minute_ms = 60'000;
  KeyUsage usage;
  usage.set(then_ms, 10);
  EXPECT_EQ(usage.last_ms(), then_ms);
  EXPECT_EQ(usage.frequency(then_ms + 6 * minute_ms, 2), 7);
  EXPECT_EQ(usage.frequency(then_ms + 999 * minute_ms, 1), 0);
  EXPECT_EQ(usage.frequency(then_ms + 999 * minute_ms, 0), 10);
}

}  // namespace
}  // namespace coterie::state
