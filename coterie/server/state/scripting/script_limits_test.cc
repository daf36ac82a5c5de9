// What scripts meet at their limits: the cache that is full, the cost of commands, the default
// budget, and memory. Most tests also show what an entry of feature level 4 does instead.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/script/sha1.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/rdb/rdb.h"
#include "coterie/server/state/scripting/script_host.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

const std::string nothing = "_\r\n";
const auto was_undone = HasSubstr("all its changes were undone");

std::string sha1_of(std::string_view source) { return std::string(script::Sha1(source).text()); }
std::string returning(uint64_t number) { return "return " + std::to_string(number); }

// It begins at feature level 4.
class ScriptLimits : public testing::Test, protected SessionDriver {
 protected:
  ScriptLimits() : SessionDriver(4) { acknowledge_all = true; }

  std::string eval(const std::string& source) { return run({"EVAL", source, "0"}); }
  bool has(const std::string& source) const {
    return state.data().scripts.find(sha1_of(source)) != nullptr;
  }
  void upgrade() {
    feature_level = 5;
    stamp(now_ms);
  }

  int64_t steps_max() const { return state.settings().script_steps_max; }
};

TEST_F(ScriptLimits, ScriptLoadEvictsTheLeastRecentlyUsed) {
  constexpr uint64_t most = ScriptCache::scripts_max;
  run({"SCRIPT", "LOAD", "return 'of level 4, unused'"});
  run({"SCRIPT", "LOAD", "return 'of level 4'"});
  eval("return 'evaluated'");
  upgrade();
  for (uint64_t i = 0; i < most - 2; ++i) run({"SCRIPT", "LOAD", returning(i)});
  run({"EVALSHA", sha1_of("return 'of level 4'"), "0"});
  run({"EVALSHA", sha1_of(returning(0)), "0"});
  run({"SCRIPT", "LOAD", returning(2)});
  eval(returning(3));
  reload();
  for (const std::string& next :
       {std::string("return 'of level 4, unused'"), returning(1), returning(4)}) {
    EXPECT_TRUE(has(next)) << next;
    EXPECT_EQ(run({"SCRIPT", "LOAD", next + ", 1"}), bulk(sha1_of(next + ", 1")));
    EXPECT_THAT(run({"EVALSHA", sha1_of(next), "0"}), StartsWith("-NOSCRIPT")) << next;
  }
  EXPECT_EQ(state.data().scripts.size(), most + 1);
  EXPECT_TRUE(has("return 'evaluated'") && has("return 'of level 4'"));
}

TEST(ScriptCacheRoom, EachKindEvictsItsOwnByBytes) {
  using enum ScriptCache::From;
  const ScriptCache::Rules rules{.by_recent_use = true, .room_bytes = 3 * returning(0).size()};
  ScriptCache cache;
  uint64_t steps = UINT64_MAX;
  for (const uint64_t number : {1u, 2u, 3u})
    ASSERT_TRUE(cache.add(returning(number), script_load, rules, steps));
  for (const uint64_t number : {4u, 5u, 6u, 4u, 7u})
    ASSERT_TRUE(cache.add(returning(number), eval, rules, steps));
  ASSERT_TRUE(cache.add(returning(7), script_load, rules, steps));  // it changes its kind
  std::string kept;
  for (uint64_t number = 1; number <= 7; ++number) {
    if (cache.find(sha1_of(returning(number))) != nullptr) kept += std::to_string(number);
  }
  EXPECT_EQ(kept, "23467");
  EXPECT_EQ(cache.bytes(), 5 * returning(0).size());
}

TEST_F(ScriptLimits, CommandsThatStopEarlyCostOnlyWhatTheyHaveDone) {
  eval(
      "for i = 1, 10000 do redis.call('rpush', 'l', i <= 300 and 'x' or i > 9700 and 'y' or i) "
      "redis.call('sadd', 's', i) redis.call('zadd', 'z', i, i) end");
  run({"SET", "bits", std::string(100'000, 'a')});
  run({"#8", "script-steps-max", "1000000"});
  const auto often = [&](const std::string& command) {
    return eval("for i = 1, 300 do redis.call(" + command + ") end");
  };
  const Words short_ones = {"'lpos', 'l', 'x'",
                            "'lpos', 'l', 'y', 'rank', -2",
                            "'lpos', 'l', 'absent', 'maxlen', 10",
                            "'linsert', 'l', 'after', 'x', 'x'",
                            "'lrem', 'l', 1, 'x'",
                            "'lrem', 'l', -1, 'y'",
                            "'sintercard', 2, 's', 's', 'limit', 3",
                            "'zintercard', 2, 'z', 'z', 'limit', 3",
                            "'bitcount', 'bits', 5, 9",
                            "'bitpos', 'bits', 1",
                            "'zrangestore', 'few', 'z', 0, 3",
                            "'sort', 'l', 'by', 'nosort', 'limit', 0, 3"};
  for (const std::string& command : short_ones) EXPECT_THAT(often(command), was_undone) << command;
  upgrade();
  for (const std::string& command : short_ones) EXPECT_EQ(often(command), nothing) << command;
  for (const char* command :
       {"'lrange', 'l', 5000, 5003", "'ltrim', 'l', 1, -1", "'zrange', 'z', 5000, 5003",
        "'zrangebyscore', 'z', 0, 'inf', 'limit', 5000, 3", "'zremrangebyrank', 'z', 0, 0",
        "'sscan', 's', 0, 'count', 5", "'srandmember', 's', 3"})
    EXPECT_EQ(often(command), nothing) << command;
  for (const char* command :
       {"'lpos', 'l', 'absent'", "'linsert', 'l', 'after', 'absent', 'x'", "'lrem', 'l', -1, 'no'",
        "'sintercard', 2, 's', 's'", "'zintercard', 2, 'z', 'z'", "'bitcount', 'bits'",
        "'zrangestore', 'few', 'z', 0, 999", "'sort', 'l', 'alpha', 'limit', 0, 3"})
    EXPECT_THAT(often(command), was_undone) << command;
}

TEST_F(ScriptLimits, TheDefaultBudgetRisesWithLevel5) {
  const std::string long_script = "for i = 1, 60e6 do end";
  EXPECT_THAT(eval(long_script), HasSubstr("budget of 50000000 steps"));
  EXPECT_THAT(run({"#8", "script-steps-max", "2000000000"}), HasSubstr("10000 and 1000000000 "));
  reload();
  EXPECT_EQ(steps_max(), 50'000'000);
  upgrade();
  EXPECT_EQ(eval(long_script), nothing);
  reload();
  EXPECT_EQ(steps_max(), 5'000'000'000);
  for (const int64_t steps : {int64_t{50'000'000}, int64_t{20'000'000'000}}) {
    EXPECT_EQ(run({"#8", "script-steps-max", std::to_string(steps)}), "+OK\r\n");
    reload();
    EXPECT_EQ(steps_max(), steps);
  }
}

TEST_F(ScriptLimits, ABudgetThatWasSetOutlastsTheUpgrade) {
  run({"#8", "script-steps-max", "70000"});
  upgrade();
  EXPECT_EQ(steps_max(), 70'000);
}

TEST_F(ScriptLimits, TheOldDefaultStaysWhileANodeIsStartedWithIt) {
  run({"#9", "1", "script-steps-max", "50000000"});
  upgrade();
  reload();
  EXPECT_EQ(steps_max(), 50'000'000);
  run({"#9", "1"});
  EXPECT_EQ(steps_max(), 5'000'000'000);
}

TEST(ScriptBudgetOfAnEntry, DoesNotGrowWithALargeBudget) {
  constexpr uint64_t usual = 5'000'000'000;
  ScriptBudget endless, finishing;
  uint64_t sum = 0;
  for (int script = 0; script < 10'000; ++script) {
    const uint64_t steps = endless.next(usual, 5);
    endless.note(steps, true);
    sum += steps;
  }
  EXPECT_LT(sum, 2.1 * usual);
  for (int script = 0; script < 3; ++script) {
    EXPECT_EQ(finishing.next(usual, 5), usual);
    finishing.note(usual - 1, false);
  }
  EXPECT_LT(finishing.next(usual, 5), 50'000u);
}

TEST_F(ScriptLimits, TheHeapAndRepliesFitTheSmallestNode) {
  const std::string hungry = "local s = ('x'):rep(2^21)";
  upgrade();
  EXPECT_EQ(eval(hungry), nothing);
  run({"SET", "k", std::string(100'000, 'v')});
  set_ceiling(4u << 20);
  for (const std::string& source :
       {hungry,
        std::string("local t, s = {}, ('x'):rep(1e5) for i = 1, 20 do t[i] = s end return t"),
        std::string("local t = {} for i = 1, 20 do t[i] = 'k' end redis.call('mget', unpack(t))")})
    EXPECT_THAT(eval(source), HasSubstr("1048576 bytes")) << source;
}

TEST_F(ScriptLimits, SourcesFitTheSmallestNode) {
  const std::string comment = " --" + std::string(100'000, ' ');
  upgrade();
  set_ceiling(4u << 20);
  for (uint64_t i = 0; i < 6; ++i) {
    const std::string name = "n" + std::to_string(i);
    EXPECT_THAT(run({"FUNCTION", "LOAD",
                     "#!lua name=" + name + "\nredis.register_function('" + name +
                         "', function() end)" + comment}),
                HasSubstr(i < 5 ? name : "at most 524288 bytes together"));
    EXPECT_THAT(run({"SCRIPT", "LOAD", returning(i) + comment}), StartsWith("$40"));
  }
  EXPECT_EQ(state.data().scripts.size(), 2u);
  rdb::Writer payload;  // a library that claims 200 MiB when it is expanded
  for (const int byte : {245, 0xc3, 1, 0x80, 12, 0x80, 0, 0, 0})
    payload.byte(static_cast<uint8_t>(byte));
  EXPECT_THAT(run({"FUNCTION", "RESTORE", payload.take_payload(rdb::version_of_redis_7_0)}),
              HasSubstr("more than 1048576 bytes"));
}

TEST_F(ScriptLimits, WhatIsKeptForUndoingFitsTheSmallestNode) {
  const auto with_all_keys = [&](const std::string& arguments) {
    return eval("for i = 1, 3800 do redis.call(" + arguments + ") end");
  };
  const std::string fill = "'set', i, ('x'):rep(1000)";
  upgrade();
  set_ceiling(4u << 20);
  ASSERT_EQ(with_all_keys(fill), nothing);
  const uint64_t digest = state.data().keyspace.digest();
  EXPECT_THAT(with_all_keys("'setrange', i, 0, 'y'"), HasSubstr("bytes of memory"));
  EXPECT_THAT(eval("redis.call('flushall') for i = 1, 3800 do redis.call(" + fill + ") end"),
              HasSubstr("bytes of memory"));
  EXPECT_EQ(state.data().keyspace.digest(), digest);
  EXPECT_EQ(with_all_keys("'setrange', i % 100 + 1, 0, 'y'"), nothing);
  EXPECT_EQ(with_all_keys("'del', i"), nothing);
  EXPECT_EQ(state.keys(), 0u);
}

TEST_F(ScriptLimits, NoticesThatWaitForTheEndOfAScriptAreBounded) {
  const std::string pushes =
      "for i = 1, 20000 do redis.call('lpush', i % 2, 'x') redis.call('lpop', i % 2) end";
  const std::string misses = "for i = 1, 20000 do redis.call('get', i) end";
  upgrade();
  set_ceiling(4u << 20);
  Activity activity;
  activity.lists_accesses = true;
  state.report_to(&activity);
  EXPECT_EQ(eval(misses), nothing);
  ASSERT_EQ(activity.accesses.size(), 1u);
  EXPECT_EQ(activity.accesses[0].kind, KeyAccess::Kind::all_changed);
  state.report_to(nullptr);

  EXPECT_EQ(eval(pushes), nothing);
  ASSERT_EQ(run(open(2), {"BLPOP", "elsewhere", "0"}), "");
  EXPECT_THAT(eval(pushes), HasSubstr("bytes of memory"));
  run({"#8", "notify-keyspace-events", "Em"});
  EXPECT_THAT(eval(misses), HasSubstr("bytes of memory"));
}

TEST_F(ScriptLimits, TheLibrariesOfLevel5AreNotSeenBeforeIt) {
  const std::string version = "return redis.REDIS_VERSION";
  const std::string arrays =
      "cjson.decode_array_with_array_mt(true) return cjson.encode(cjson.decode('[[],{},[1]]'))";
  const std::string marked = "return cjson.encode(setmetatable({}, {__is_cjson_array = true}))";
  run({"FUNCTION", "LOAD",
       "#!lua name=l\nredis.register_function('f' .. redis.REDIS_VERSION_NUM, function() " +
           arrays + " end)"});
  EXPECT_EQ(eval(version), bulk("7.2.0"));
  EXPECT_THAT(eval(arrays), HasSubstr("a nil value"));
  EXPECT_EQ(eval(marked), bulk("{}"));
  upgrade();
  EXPECT_EQ(eval(version), bulk("7.4.0"));
  EXPECT_EQ(eval(arrays), bulk("[[],{},[1]]"));
  EXPECT_EQ(eval("local cjson = cjson.new() " + arrays), bulk("[[],{},[1]]"));
  EXPECT_EQ(eval("return cjson.encode(cjson.decode('[]'))"), bulk("{}"));
  EXPECT_EQ(eval(marked), bulk("[]"));
  EXPECT_EQ(run({"SCRIPT", "SHOW", sha1_of(marked)}), bulk(marked));
  // A library has the same functions, at whichever level a replica loads it.
  script::forget_images();
  reload();
  EXPECT_EQ(run({"FCALL", "f" + std::to_string(0x070200), "0"}), bulk("[[],{},[1]]"));
}

}  // namespace
}  // namespace coterie::state
