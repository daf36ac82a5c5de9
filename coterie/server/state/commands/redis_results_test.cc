// What programs rely on although Redis does not promise it: the time, small scans, and what scripts may use.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/reply_value.h"
#include "coterie/server/state/time_reset.h"

namespace coterie::state {
namespace {

class RedisResults : public ::testing::Test {
 protected:
  explicit RedisResults(uint16_t level = feature_level_known) : log_(level) {
    log_.acknowledge_all = true;
  }
  ReplyValue ask(const LogDriver::Words& words) { return log_.reply_to(words).as_protocol(2); }
  std::string run(const LogDriver::Words& words) { return ask(words).shown(); }
  std::string eval(const std::string& source) { return run({"eval", source, "0"}); }
  void repeat(int times, const std::string& call) {
    eval("for i = 1, " + std::to_string(times) + " do redis.call(" + call + ") end");
  }
  size_t scanned(const LogDriver::Words& words) {
    return ask(words).elements.at(1).elements.size();
  }
  std::string events_of_move() {
    run({"rpush", "from", "x"});
    run({"#8", "notify-keyspace-events", "Klg"});
    run({"rpoplpush", "from", "to"});
    std::string events;
    for (const Published& one : log_.effects.published) events += one.message.text() + " ";
    return events;
  }

  const std::string library_ =
      "#!lua name=l\nserver.register_function('f', function() return server.call('ping') end)";
  SessionDriver log_;
};

TEST_F(RedisResults, SmallHashesKeepTheOrderOfInsertion) {
  run({"hset", "h", "e", "1", "a", "2", "d", "3", "7", "4"});
  run({"hsetnx", "h", "c", "5"});
  run({"hincrby", "h", "b", "6"});
  run({"hdel", "h", "a"});
  run({"hsetex", "h", "FIELDS", "2", "a", "7", "e", "8"});
  log_.reload();
  run({"restore", "copy", "0", ask({"dump", "h"}).text});
  EXPECT_EQ(run({"hkeys", "copy"}), "*[$e $d $7 $c $b $a ]");
  run({"hexpire", "h", "100", "FIELDS", "2", "d", "c"});
  run({"hpersist", "h", "FIELDS", "1", "d"});
  EXPECT_EQ(run({"hscan", "h", "0", "COUNT", "1", "NOVALUES"}), "*[$0 *[$c $e $7 $b $a $d ] ]");
}

TEST_F(RedisResults, SmallSetsOfIntegersAreAnsweredByValue) {
  run({"sadd", "s", "10", "-3", "9", "x", "200", "0"});
  run({"srem", "s", "x"});
  for (const char* command : {"smembers", "sunion", "sinter", "sdiff"})
    EXPECT_EQ(run({command, "s"}), "*[$-3 $0 $9 $10 $200 ]") << command;
  EXPECT_EQ(run({"sscan", "s", "0", "MATCH", "*0"}), "*[$0 *[$0 $10 $200 ] ]");
}

// The node that chose to read may have known an older library, or a script that is now evicted.
TEST_F(RedisResults, AReadRunsNoFunctionThatMayWriteAndNeedsNoCache) {
  run({"function", "load", library_});
  const auto read = [&](const char* command, std::string_view first) {
    const std::string_view args[] = {first, "0"};
    return log_.state.read(*find_command(command), 0, args).text();
  };
  EXPECT_THAT(read("fcall", "f"), ::testing::StartsWith("-TRYAGAIN not executed"));
  EXPECT_EQ(read("eval", "#!lua flags=no-writes\nreturn 7"), ":7\r\n");
}

// Near the limits, a replica that has loaded a snapshot may hold a hash in the other form.
TEST(HashOrder, IsTheSameOnAReplicaThatKeepsRestarting) {
  for (const int level : {17, int{feature_level_known}}) {
    for (const int filling : {0, 60, 502, 518}) {
      Random random(7);
      SessionDriver steady(static_cast<uint16_t>(level)), restarting = steady;
      steady.acknowledge_all = restarting.acknowledge_all = true;
      const auto agree = [&](const LogDriver::Words& words) {
        return steady.run(words) == restarting.run(words);
      };
      ASSERT_TRUE(agree({"eval", "for i = 1, ARGV[1] do redis.call('hset', 'h', i, i) end", "0",
                         std::to_string(filling)}));
      for (int step = 0; step < 200; ++step) {
        const std::string field = "f" + std::to_string(random.below(16));
        const LogDriver::Words changes[] = {
            {"hset", "h", field, "v"},
            {"hset", "h", field, std::string(random.chance(0.03) ? 200 : 1, 'v')},
            {"hdel", "h", field},
            {"hexpire", "h", "100", "FIELDS", "1", field},
            {"hpersist", "h", "FIELDS", "1", field}};
        ASSERT_TRUE(agree(changes[random.below(std::size(changes))]));
        if (step % 5 != 0) continue;
        ASSERT_TRUE(agree({"hkeys", "h"}) && agree({"hscan", "h", "0"}) &&
                    agree({"hscan", "h", "1"}))
            << level << " " << filling << " " << step;
        restarting.state = load(snapshot_of(restarting.state, random), random).value();
        ASSERT_EQ(restarting.state.digest(), steady.state.digest());
      }
    }
  }
}

TEST_F(RedisResults, TimeRisesWithEachRequestAndStandsWithinIt) {
  EXPECT_EQ(run({"time"}), "*[$1 $0 ]");
  EXPECT_EQ(eval("return {redis.call('time')[2], redis.call('time')[2]}"), "*[$1 $1 ]");
  log_.reload();
  EXPECT_EQ(eval("#!lua flags=no-writes\nreturn redis.call('time')"), "*[$1 $2 ]");
  ++log_.now_ms;
  EXPECT_EQ(run({"time"}), "*[$1 $1000 ]");
}

TEST_F(RedisResults, LogTimeKeepsUpWithAnEntryThatAsksForTheTimeVeryOften) {
  std::vector<std::string> requests(2'500, encoded({"time"}));
  requests.push_back(encoded({"xadd", "s", "*", "f", "v"}));
  log_.apply(block_of({.session = log_.session, .first_number = 1}, requests));
  EXPECT_EQ(log_.reply_of(log_.session, 2'500), "*2\r\n" + bulk("1") + bulk("2499"));
  EXPECT_EQ(log_.reply_of(log_.session, 2'501), bulk("1002-0"));
}

TEST_F(RedisResults, AScriptOutsideTheLogIsToldThePresent) {
  Activity activity;
  log_.state.report_to(&activity);
  const std::string digest = ask({"script", "load", "return redis.call('time')"}).text;
  const std::string_view args[] = {digest, "0"};
  const auto read = [&] {
    return ReplyValue::parse(log_.state.read(*find_command("evalsha_ro"), 0, args).text()).shown();
  };
  run({"time"});
  run({"time"});
  EXPECT_EQ(read(), "*[$1 $1 ]");
  activity.now_ms = 7'500;
  EXPECT_EQ(read(), "*[$7 $500000 ]");
  log_.state.report_to(nullptr);
}

TEST_F(RedisResults, OneScanIsEnoughIfCountCoversAll) {
  repeat(300, "'set', i, ''");
  EXPECT_EQ(scanned({"scan", "0", "COUNT", "300"}), 300u);
  EXPECT_EQ(scanned({"scan", "0", "COUNT", "200"}), 200u);
  repeat(10'100, "'set', i, ''");
  EXPECT_EQ(scanned({"scan", "0", "COUNT", "9223372036854775807"}), 10'100u);
  repeat(10'100, "'sadd', 's', i");
  EXPECT_EQ(scanned({"sscan", "s", "0", "COUNT", "9223372036854775807"}), 10'100u);
  EXPECT_EQ(scanned({"sscan", "s", "0", "COUNT", "10099"}), 10'000u);
}

TEST_F(RedisResults, AWholeScanListsNoMoreKeysThanItsReplyHasRoomFor) {
  repeat(1'000, "'set', i, ''");
  const std::string_view args[] = {"0", "COUNT", "1000000000"};
  ReplyBuilder reply(0, 12'000);
  Execution scan(reading_context(log_.state.data()), *find_command("scan"), 0, args, reply);
  run_handler(scan);
  EXPECT_EQ(reply.view(), reply_error(reply_refused_error(12'000)).view());
}

TEST_F(RedisResults, ASmallValueIsScannedWhole) {
  for (const auto& [scan, call, most, words] :
       std::vector<std::tuple<std::string, std::string, int, int>>{
           {"hscan", "'hset', 'k', i, i", 512, 2},
           {"sscan", "'sadd', 'k', i", 512, 1},
           {"sscan", "'sadd', 'k', 'm' .. i", 128, 1},
           {"zscan", "'zadd', 'k', i, i", 128, 2}}) {
    repeat(most, call);
    EXPECT_EQ(scanned({scan, "k", "0", "COUNT", "1"}), static_cast<size_t>(most * words)) << call;
    repeat(most + 1, call);
    EXPECT_EQ(scanned({scan, "k", "0", "COUNT", "1"}), static_cast<size_t>(words)) << call;
    run({"del", "k"});
  }
}

TEST_F(RedisResults, ScriptsAndLibrariesMayCallRedisServer) {
  EXPECT_EQ(eval("return server.call('incr', 'n')"), ":1");
  EXPECT_THAT(eval("server.call = nil"), ::testing::HasSubstr("readonly table"));
  EXPECT_EQ(run({"function", "load", library_}), "$l");
  log_.reload();
  EXPECT_EQ(run({"fcall", "f", "0"}), "+PONG");
}

TEST_F(RedisResults, TheClockOfAScriptAdvancesWithItsWork) {
  const std::string spin =
      "local from, n = os.clock(), 0 while os.clock() - from < 0.001 do n = n + 1 end return n";
  EXPECT_GT(std::stoi(ask({"eval", spin, "0"}).text), 100);
  EXPECT_NE(eval("return tostring(os.clock())"), eval("return tostring(os.clock())"));
  EXPECT_THAT(eval("os.exit()"), ::testing::HasSubstr("attempt to call field 'exit'"));
}

TEST_F(RedisResults, BlockingCommandsDoNotWaitInAScript) {
  for (const std::string call :
       {"'blpop', 'k', 0", "'bzpopmin', 'k', 0", "'brpoplpush', 'k', 'l', 0",
        "'xread', 'block', 0, 'streams', 'k', '$'"})
    EXPECT_EQ(eval("return tostring(redis.call(" + call + "))"), "$false") << call;
  run({"rpush", "k", "x"});
  EXPECT_THAT(run({"eval_ro", "redis.call('brpop', 'k', 0)", "0"}),
              ::testing::HasSubstr("read-only"));
  EXPECT_EQ(eval("return redis.call('brpop', 'k', 0)"), "*[$k $x ]");
}

TEST_F(RedisResults, InfoInAScriptRefusesWhatItCannotTell) {
  EXPECT_THAT(eval("return redis.call('info', 'cluster')"),
              ::testing::HasSubstr("cluster_enabled:0"));
  EXPECT_THAT(eval("return redis.call('info', 'clients')"),
              ::testing::HasSubstr("not allowed from script"));
}

TEST_F(RedisResults, AMoveAnnouncesItsPushFirst) { EXPECT_EQ(events_of_move(), "lpush rpop del "); }

TEST_F(RedisResults, AFilterThatDoesNotScaleHasNoExpansion) {
  EXPECT_EQ(run({"bf.reserve", "f", "0.1", "9", "EXPANSION", "2", "NONSCALING"}),
            "-Nonscaling filters cannot expand");
}

TEST_F(RedisResults, ASmallSortedSetIsScannedByScore) {
  run({"zadd", "z", "3", "a", "1", "d", "2", "cc", "2", "b", "0", "e"});
  EXPECT_EQ(run({"zscan", "z", "0", "MATCH", "?", "NOSCORES"}), "*[$0 *[$e $d $b $a ] ]");
}

TEST_F(RedisResults, InfinityTimesZeroAndMalformedRangesAreAsInRedis8) {
  for (const char* key : {"a", "b"}) run({"zadd", key, "inf", "x"});
  EXPECT_EQ(run({"zinterstore", "c", "2", "a", "b", "WEIGHTS", "1", "0"}), ":1");
  EXPECT_EQ(run({"zcount", "c", "0", "0"}), ":1");
  EXPECT_THAT(run({"bitcount", "none", "a", "b"}), ::testing::HasSubstr("not an integer"));
  EXPECT_THAT(run({"bitpos", "none", "1", "0", "1", "WORD"}), ::testing::HasSubstr("syntax"));
}

TEST_F(RedisResults, ExpiredFieldsAreCountedAndIdleStreamsForgetTheirProducers) {
  Activity activity;
  log_.state.report_to(&activity);
  run({"hset", "part", "stays", "1"});
  for (const char* key : {"part", "whole"})
    run({"hsetex", key, "PX", "5", "FIELDS", "2", "a", "1", "b", "2"});
  run({"xadd", "s", "IDMP", "p", "m", "*", "f", "v"});
  log_.stamp(log_.now_ms + 5);
  EXPECT_EQ(activity.counters.expired_fields, 4u);
  activity.now_ms += 200'000;
  const std::string_view words[] = {"xinfo", "stream", "s"};
  EXPECT_THAT(log_.state.read(*command_table().find(words), 0, std::span(words).subspan(2)).text(),
              ::testing::HasSubstr("iids-tracked\r\n:0"));
  log_.state.report_to(nullptr);
}

// These are the bytes in a dump of Redis 8.8.
TEST_F(RedisResults, IdmpautoNamesAMessageAsRedisDoes) {
  const std::string name = "\x9c\x61\x9b\xe8\xd9\xac\xa2\x70\x67\x79\x91\x2f\x94\x0f\xb1\x39";
  const std::string id = run({"xadd", "s", "IDMP", "p", name, "*", "f", "v"});
  EXPECT_EQ(run({"xadd", "s", "IDMPAUTO", "p", "*", "ab", "c", "d", "ef"}), id);
}

TEST_F(RedisResults, DeletingTheLastMemberDeletesTheDocument) {
  run({"json.set", "cart", "$", R"({"tea":1})"});
  log_.reload();
  EXPECT_EQ(run({"json.del", "cart", "$.tea"}), ":1");
  EXPECT_EQ(run({"exists", "cart"}), ":0");
}

std::string library_that_runs(const std::string& body) {
  return "#!lua name=l\nlocal n, t, words = 0, {1, k = {}}, ('a b'):gmatch('%a')\n"
         "redis.register_function('f', function() redis.call('incr', 'calls') " +
         body + " return n end)";
}

TEST_F(RedisResults, AFunctionThatChangesItsLibraryIsUndone) {
  for (const char* body : {"n = n + 1", "t[1] = 2", "t[2] = 2", "t.k.x = true", "t.k = nil",
                           "setmetatable(t, {})", "table.remove(t)", "words()"}) {
    run({"function", "load", "replace", library_that_runs(body)});
    EXPECT_THAT(run({"fcall", "f", "0"}), ::testing::HasSubstr("functions-forget-state")) << body;
  }
  EXPECT_EQ(run({"exists", "calls"}), ":0");
  for (const char* body : {"n = 5 t[1] = 2 n = 0 t[1] = 1", "local own = {t} own[2] = n",
                           "for i = 1, 30000 do local u = {i} end collectgarbage()"}) {
    run({"function", "load", "replace", library_that_runs(body)});
    for (int i = 0; i < 3; ++i) EXPECT_EQ(run({"fcall", "f", "0"}), ":0") << body;
  }
  run({"function", "load", "replace", library_that_runs("n = n + 1")});
  run({"#8", "functions-forget-state", "yes"});
  for (int i = 0; i < 2; ++i) EXPECT_EQ(run({"fcall", "f", "0"}), ":1");
}

TEST_F(RedisResults, ACallThatSetsCjsonUpForLaterCallsIsUndone) {
  const std::string sets = "cjson.encode_number_precision(3) ", uses = "cjson.encode(1 / 3) ";
  const auto function_that = [&](const std::string& body) {
    run({"function", "load", "replace", library_that_runs(body)});
    return run({"fcall", "f", "0"});
  };
  EXPECT_THAT(function_that(uses + sets), ::testing::HasSubstr("a setting of cjson"));
  EXPECT_THAT(run({"eval", sets, "0"}), ::testing::HasSubstr("a setting of cjson"));
  EXPECT_EQ(run({"exists", "calls"}), ":0");
  for (const std::string& body :
       {sets + uses, sets + "cjson.encode_number_precision(14)",
        uses + "cjson.new().encode_max_depth(3)", uses + "cjson.encode_keep_buffer(false)"})
    EXPECT_EQ(function_that(body), ":0") << body;
  EXPECT_EQ(run({"eval", sets + "if #ARGV == 0 then return 1 end return " + uses, "0"}), ":1");
  run({"#8", "functions-forget-state", "yes"});
  EXPECT_EQ(function_that(sets), ":0");
}

TEST_F(RedisResults, NoPointInTimeIsTakenThatLogTimeWouldReachEarly) {
  log_.stamp(1'000'000);
  run({"hsetex", "h", "PXAT", "1050000", "FIELDS", "1", "f", "v"});
  run({"set", "k", "1"});
  const std::string hash = ask({"dump", "h"}).text, text = ask({"dump", "k"}).text;
  log_.apply_as_leader({"#" + std::to_string(note_time_ahead_number), "100000"});
  log_.reload();
  for (const char* ms : {"900001", "1099999"}) {
    for (const LogDriver::Words& words :
         std::vector<LogDriver::Words>{{"set", "k", "2", "PXAT", ms},
                                       {"getex", "k", "PXAT", ms},
                                       {"msetex", "1", "k", "2", "PXAT", ms},
                                       {"increx", "k", "PXAT", ms},
                                       {"pexpireat", "k", ms},
                                       {"restore", "new", ms, text, "ABSTTL"},
                                       {"restore", "new", "0", hash},
                                       {"hpexpireat", "h", ms, "FIELDS", "1", "f"},
                                       {"hgetex", "h", "PXAT", ms, "FIELDS", "1", "f"},
                                       {"hsetex", "h", "PXAT", ms, "FIELDS", "1", "f", "w"}})
      EXPECT_THAT(run(words), ::testing::StartsWith("-ERR log time is ahead")) << words[0];
  }
  EXPECT_EQ(run({"pexpire", "k", "5"}), ":1");
  EXPECT_EQ(run({"pexpireat", "k", "1100000"}), ":1");
  EXPECT_EQ(run({"pexpireat", "k", "900000"}), ":1");
}

class UpgradedResults : public RedisResults {
 protected:
  UpgradedResults() : RedisResults(first_level_of(Old::redis_results)) {}
};

TEST_F(UpgradedResults, KeepWhatDocumentsLibrariesAndStoredRepliesDo) {
  run({"function", "load", library_that_runs("n = n + 1")});
  run({"once", "me", "1", "incr", "a"});
  const std::string id = run({"xadd", "s", "IDMPAUTO", "p", "*", "f", "v"});
  EXPECT_EQ(run({"bitcount", "none", "a", "b"}), ":0");
  log_.feature_level = feature_level_known;
  run({"json.set", "cart", "$", R"({"tea":1})"});
  log_.reload();
  run({"json.del", "cart", "$.tea"});
  EXPECT_EQ(run({"json.get", "cart"}), "${}");
  EXPECT_EQ(run({"fcall", "f", "0"}), ":1");
  EXPECT_EQ(run({"once", "me", "1", "incr", "a"}), ":1");
  EXPECT_EQ(run({"xadd", "s", "IDMPAUTO", "p", "*", "f", "v"}), id);
}

class EarlierResults : public RedisResults {
 protected:
  EarlierResults() : RedisResults(first_level_of(Feature::baseline) - 1) {}
};

TEST_F(EarlierResults, StayUntilTheLevelRises) {
  using ::testing::HasSubstr;
  EXPECT_EQ(run({"time"}), run({"time"}));
  EXPECT_EQ(events_of_move(), "rpop del lpush ");
  repeat(300, "'hset', i, 't', 'x'");
  EXPECT_LT(scanned({"scan", "0", "COUNT", "1000"}), 150u);
  repeat(20, "'sadd', 's', i");
  EXPECT_EQ(scanned({"sscan", "s", "0"}), 10u);
  run({"ft.create", "i", "SCHEMA", "t", "TAG"});
  EXPECT_EQ(run({"ft.search", "i", "@t:{*}", "LIMIT", "0", "0"}), "*[:300 ]");
  EXPECT_THAT(eval("return os"), HasSubstr("nonexistent global"));
  EXPECT_THAT(eval("redis.call('blpop', 'k', 0)"), HasSubstr("not allowed"));
  LogDriver later;  // it leaves a compiled library behind on this thread
  EXPECT_EQ(later.run(later.open(1), {"function", "load", library_}), bulk("l"));
  EXPECT_THAT(run({"function", "load", library_}),
              HasSubstr("nonexistent global variable 'server'"));
}

}  // namespace
}  // namespace coterie::state
