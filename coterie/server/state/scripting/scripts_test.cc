// Scripts and functions as a part of the state, and undoing: of scripts that exceed a budget, and
// of transactions with ONERROR ROLLBACK.
#include <future>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/script/sha1.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/undo.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/redis_command_maker.h"

namespace coterie::state {
namespace {

using testing::HasSubstr;
using testing::StartsWith;
using Words = std::vector<std::string>;

const std::string endless = " while true do end", too_hungry = " string.rep('x', 2^30)";
const auto was_undone = HasSubstr("all its changes were undone");
const std::string counter =
    "#!lua name=counter\nlocal n = 0 redis.register_function('count', function() n = n + 1 return "
    "{n, tostring({})} end)";

std::string sha1_of(std::string_view source) { return std::string(script::Sha1(source).text()); }

class Scripts : public testing::Test, protected SessionDriver {
 protected:
  Scripts() {
    acknowledge_all = true;
    run({"#8", "script-steps-max", "1000000", "notify-keyspace-events", "KEAn"});
  }

  std::string eval(const std::string& source) { return run({"EVAL", source, "0"}); }
  // All about keys that a later command could notice.
  auto keys() const {
    Digest creations;
    state.data().creations.add_to(creations);
    const Keyspace& keyspace = state.data().keyspace;
    return std::tuple(keyspace.digest(), creations.value(), state.revision().value,
                      state.memory_bytes(), state.expiring_in(0), keyspace.next_deadline_ms());
  }

  Random random_{1};
};

// EVAL of a script that calls the commands, and then does `rest`.
Words calling(const std::vector<Words>& commands, const std::string& rest) {
  Words words = {"EVAL",
                 "local i = 1 while ARGV[i] do redis.pcall(unpack(ARGV, i + 1, i + ARGV[i])) i = i "
                 "+ ARGV[i] + 1 end" +
                     rest,
                 "0"};
  for (const Words& command : commands) {
    words.push_back(std::to_string(command.size()));
    words.insert(words.end(), command.begin(), command.end());
  }
  return words;
}

TEST_F(Scripts, RandomCommandsAreUndoneWithoutATrace) {
  RedisCommandMaker maker(1);
  const std::vector<Words> rare = {{"FLUSHALL"},
                                   {"SWAPDB", "0", "1"},
                                   {"SELECT", "1"},
                                   {"PUBLISH", "a", "b"},
                                   {"XADD", "x", "*", "f", "v"},
                                   {"HSET", "h", "f", "v"},
                                   {"HPEXPIRE", "h", "5", "FIELDS", "1", "f"}};
  for (int round = 0; round < 300; ++round) {
    std::vector<Words> commands;
    while (commands.size() < 12) {
      maker.add(commands);
      if (random_.chance(0.05)) commands.push_back(rare[random_.below(rare.size())]);
    }
    stamp(now_ms + 1);
    const auto before = keys();
    ASSERT_THAT(run(calling(commands, too_hungry)), was_undone);
    ASSERT_EQ(keys(), before) << testing::PrintToString(commands);
    ASSERT_TRUE(effects.published.empty());
    ASSERT_THAT(exec({{"ONERROR", "ROLLBACK"}, calling(commands, " error()")}),
                StartsWith("-EXECABORT"));
    ASSERT_EQ(keys(), before) << testing::PrintToString(commands);
    ASSERT_TRUE(effects.published.empty());
    run(calling(commands, ""));
  }
  EXPECT_GT(reloaded().revision().value, 300u);
}

TEST_F(Scripts, AnyNumberOfKeysIsUndoneOrKept) {
  for (const size_t count : {Undo::records_max, Undo::records_max + 1, 10 * Undo::records_max}) {
    const std::string script = "for i = 1, " + std::to_string(count) +
                               " do redis.call('rpush', i, i) redis.call('del', 1) end";
    const auto before = keys();
    const Guard absent{0, "1", seen(state.data(), 0, "1")};
    EXPECT_THAT(eval(script + endless), was_undone);
    EXPECT_EQ(keys(), before);
    EXPECT_TRUE(unchanged(state.data(), absent));
    EXPECT_EQ(eval(script), "_\r\n");
    EXPECT_EQ(reloaded().keys(), count - 1);
    EXPECT_FALSE(unchanged(state.data(), absent));
  }
}

TEST_F(Scripts, ALongStringIsChangedInPlaceAndUndone) {
  run({"SET", "s", std::string(2'000, 'a')});
  const auto address = [&]() -> const void* {
    return state.data().keyspace.find(0, KeyPlace("s"), now_ms)->value.string().data();
  };
  const void* const address_before = address();
  eval("redis.call('setbit', 's', 7, 0)");
  EXPECT_EQ(address(), address_before);
  // For very many changes, a copy takes less memory than what would be saved of each.
  const std::string many_changes = "for i = 1, 1000 do redis.call('setbit', 's', i, i % 2) end";
  const auto at_first = keys();
  ASSERT_THAT(eval(many_changes + too_hungry), was_undone);
  ASSERT_EQ(keys(), at_first);
  const void* const address_after_undoing = address();
  eval(many_changes);
  EXPECT_NE(address(), address_after_undoing);
  const auto before = keys();
  for (int round = 0; round < 300; ++round) {
    std::vector<Words> commands;
    while (commands.size() < 5) {
      const uint64_t bit = 15'800 + random_.below(300);
      const Words choices[] = {{"SETBIT", "s", std::to_string(bit), "1"},
                               {"APPEND", "s", "bb"},
                               {"SETRANGE", "s", std::to_string(bit / 8), "ccccc"},
                               {"BITFIELD", "s", "SET", "i64", std::to_string(bit), "-1"},
                               {"EXPIRE", "s", "9"},
                               {"COPY", "s", "t"},
                               {"FLUSHALL"}};
      commands.push_back(choices[random_.below(std::size(choices))]);
    }
    ASSERT_THAT(run(calling(commands, too_hungry)), was_undone);
    ASSERT_EQ(keys(), before) << testing::PrintToString(commands);
  }
}

TEST_F(Scripts, MembersOfALargeSortedSetAreUndone) {
  eval("for i = 1, 300 do redis.call('zadd', 'z', i, i) end");
  for (const char* last_kept : {"300", "2"}) {  // with two, it is still in its large form
    run({"ZREMRANGEBYSCORE", "z", std::string("(") + last_kept, "+inf"});
    const auto before = keys();
    for (int round = 0; round < 150; ++round) {
      std::vector<Words> commands;
      while (commands.size() < 6) {
        const std::string member = std::to_string(random_.below(4));
        const Words common[] = {
            {"ZADD", "z", "7", member}, {"ZINCRBY", "z", "2", member}, {"ZREM", "z", member}};
        const Words rare[] = {
            {"DEL", "z"}, {"ZPOPMIN", "z"}, {"COPY", "z", "y"}, {"FLUSHALL"}, {"EXPIRE", "z", "9"}};
        commands.push_back(random_.chance(0.85) ? common[random_.below(3)]
                                                : rare[random_.below(5)]);
      }
      ASSERT_THAT(run(calling(commands, too_hungry)), was_undone);
      ASSERT_EQ(keys(), before) << testing::PrintToString(commands);
    }
  }
}

TEST_F(Scripts, TextsOfEqualLengthAreToldApart) {
  for (const std::string digit : {"1", "2", "1"})
    EXPECT_EQ(eval("return " + digit), ":" + digit + "\r\n");
}

TEST_F(Scripts, WaitersAreServedAfterAScriptThatWasNotUndone) {
  const SessionId other = open(2);
  ASSERT_EQ(run(other, {"BLPOP", "q", "0"}), "");
  const std::string push = "redis.call('lpush', 'q', 'a') redis.call('lpush', 'q', 'b')";
  EXPECT_THAT(eval(push + endless), was_undone);
  EXPECT_TRUE(state.waiting(other, 1));
  eval(push);
  EXPECT_EQ(reply_of(other, 1), "*2\r\n" + bulk("q") + bulk("b"));
}

TEST_F(Scripts, CommandsCostWhatTheyGoThrough) {
  eval("for i = 1, 2000 do redis.call('sadd', 's', i) redis.call('rpush', 'l', i) end");
  eval(
      "for i = 1, 100 do redis.call('geoadd', 'g', 1, 1, i) end redis.call('setrange', 'long', "
      "1e5, 'x')");
  const auto often = [&](const std::string& command) {
    return eval("for i = 1, 1000 do redis.call(" + command + ") end");
  };
  for (const char* command : {"'scard', 's'", "'lrange', 'l', 0, 3", "'sinter', 's', 'none'"})
    EXPECT_EQ(often(command), "_\r\n") << command;
  for (const char* command :
       {"'sintercard', 2, 's', 's'", "'lpos', 'l', 'x'", "'smembers', 's'",
        "'delex', 'long', 'ifdeq', ('0'):rep(16)", "'sscan', 's', 0, 'match', 'x', 'count', 9999",
        "'setrange', i, 1e6, 'x'"})
    EXPECT_THAT(often(command), was_undone) << command;
  const std::string search =
      "for i = 1, 200 do redis.call('georadius', 'g', ARGV[1], 1, 1, 'm', 'count', 1) end";
  EXPECT_EQ(run({"EVAL", search, "0", "50"}), "_\r\n");
  EXPECT_THAT(run({"EVAL", search, "0", "1"}), was_undone);
}

TEST_F(Scripts, OverrunsLowerTheBudgetForTheRestOfTheirEntry) {
  std::vector<Words> commands(20, {"EVAL", endless, "0"});
  eval("return 7");
  commands.push_back({"EVAL", "return 7", "0"});
  EXPECT_THAT(
      exec(commands),
      testing::AllOf(HasSubstr("of 1000000 steps"), HasSubstr("of 500000 steps, which was lowered"),
                     HasSubstr("of 976 steps"), testing::EndsWith(":7\r\n")));
  EXPECT_THAT(eval(endless), HasSubstr("of 1000000 steps"));
}

TEST_F(Scripts, AllScriptsOfAnEntryHaveALimitTogether) {
  const std::string source = "for i = 1, 9000 do end return 7";
  run({"SCRIPT", "LOAD", source});
  run({"#8", "script-steps-max", "10000"});
  const Words call = {"EVALSHA_RO", sha1_of(source), "0"};
  EXPECT_THAT(exec(std::vector(100, call)), testing::EndsWith(":7\r\n"));
  EXPECT_THAT(exec(std::vector(120, call)), testing::EndsWith("Send it again\r\n"));
}

TEST_F(Scripts, AReplicaFromASnapshotAnswersTheSame) {
  const std::string curious =
      "redis.call('sadd', 's', 1, 2, 3) return {gcinfo(), tostring({}), math.random(1e9), "
      "redis.call('spop', 's'), redis.call('time')}";
  const std::string near_budget = "local t = {} for i = 1, ARGV[1] do t[{}] = i .. 'x' end";
  run({"FUNCTION", "LOAD", counter});
  run({"SCRIPT", "LOAD", curious});
  const auto replies = [&](LogDriver& driver) {
    Words all = {driver.run(session, {"FCALL", "count", "0"}),
                 driver.run(session, {"EVALSHA", sha1_of(curious), "0"})};
    int fits = 0;  // the most rounds within the budget
    for (int more = 1 << 14; more > 0; more /= 2) {
      if (driver.run(session, {"EVAL", near_budget, "0", std::to_string(fits + more)}) == "_\r\n")
        fits += more;
    }
    EXPECT_TRUE(fits > 0 && fits < 30'000) << fits;
    return std::tuple(all, fits, driver.state.digest());
  };
  const auto earlier = replies(*this);
  const std::string snapshot = snapshot_of(state, random_);
  const auto on_new_interpreter = std::async(std::launch::async, [&] {
                                    LogDriver replica;
                                    replica.acknowledge_all = true;
                                    replica.state = load(snapshot, random_).value();
                                    return replies(replica);
                                  }).get();
  EXPECT_EQ(replies(*this), on_new_interpreter);
  EXPECT_NE(std::get<Words>(earlier)[1], std::get<Words>(on_new_interpreter)[1]);  // by chance
}

TEST_F(Scripts, ReadOnlyVariantsNeedNoEntry) {
  const std::string source = "return {redis.call('get', 'k'), redis.pcall('del', 'k')}",
                    sha1 = sha1_of(source);
  run({"SET", "k", "v"});
  const std::string reply = run({"EVAL_RO", source, "0"});
  EXPECT_THAT(reply, StartsWith("*2\r\n" + bulk("v") + "-ERR Write commands are not allowed"));
  const std::string_view args[] = {sha1, "0"};
  EXPECT_EQ(state.read(*find_command("evalsha_ro"), 0, args).view(), reply);
}

TEST_F(Scripts, SeeOnlyWhatAllReplicasKnow) {
  run({"SET", "k", "v"});
  EXPECT_EQ(eval("return redis.call('info', 'keyspace')"),
            bulk("# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0\r\n"));
  for (const std::string command :
       {"'pubsub', 'help'", "'slowlog', 'len'", "'once', 'c', 1, 'get', 'k'"})
    EXPECT_THAT(eval("redis.call(" + command + ")"), HasSubstr("not allowed from script"));
  EXPECT_THAT(eval("redis.call('configure', 'maxmemory', 1)"), HasSubstr("Unknown Redis command"));
}

TEST_F(Scripts, OutOfMemoryTheyMayNotBeginToAddData) {
  run({"#8", "maxmemory", "1"});
  apply_as_leader({"#11", "1"});
  const std::string add = "return redis.call('incr', 'n')";
  EXPECT_THAT(eval(add), StartsWith("-OOM"));
  EXPECT_THAT(eval("#!lua\nreturn 1"), StartsWith("-OOM"));
  EXPECT_EQ(eval("#!lua flags=no-writes\nreturn 1"), ":1\r\n");
  EXPECT_EQ(eval("#!lua flags=allow-oom\n" + add), ":1\r\n");
  EXPECT_EQ(eval("redis.call('del', 'n') " + add), ":1\r\n");
}

TEST_F(Scripts, AtLevel4TheCacheEvictsTheOldestOfEvalAndKeepsTheLoaded) {
  using enum ScriptCache::From;
  for (const size_t bytes : {size_t{16}, script::Limits::source_bytes_max}) {
    const uint64_t most = std::min(ScriptCache::scripts_max, ScriptCache::bytes_max / bytes);
    const auto source = [&](uint64_t i) {
      std::string text = "--" + std::to_string(i);
      return text.append(bytes - text.size(), ' ');
    };
    ScriptCache cache;
    uint64_t steps = UINT64_MAX;
    for (uint64_t i = 0; i <= most; ++i) ASSERT_TRUE(cache.add(source(i), eval, {}, steps));
    EXPECT_EQ(cache.find(sha1_of(source(0))), nullptr);
    for (uint64_t i = most; i > 0; --i) ASSERT_TRUE(cache.add(source(i), script_load, {}, steps));
    EXPECT_THAT(cache.add(source(0), script_load, {}, steps).error().message,
                HasSubstr("SCRIPT FLUSH"));
    EXPECT_TRUE(cache.add(source(0), eval, {}, steps));
    EXPECT_EQ(cache.bytes(), (most + 1) * bytes);
  }
}

TEST_F(Scripts, LibrariesAreBounded) {
  for (int i = 0; i <= 16; ++i) {
    const std::string name = "n" + std::to_string(i);
    EXPECT_THAT(run({"FUNCTION", "LOAD",
                     "#!lua name=" + name + "\nredis.register_function('" + name +
                         "', function() end) --" + std::string(1'000'000, ' ')}),
                HasSubstr(i < 16 ? name : "make room with FUNCTION DELETE"));
  }
}

TEST_F(Scripts, ImpossibleFramesAreRefused) {
  const auto reads = [](auto& into, std::optional<uint64_t> turn, std::string_view source) {
    PayloadBuilder out;
    snapshot::FrameWriter fields(out);
    if (turn) fields.put(*turn);
    fields.put_bytes(source);
    snapshot::FrameReader in(out.view());
    return into.read(in);
  };
  ScriptCache cache;
  EXPECT_TRUE(reads(cache, 1, "return 1"));
  EXPECT_FALSE(reads(cache, 2, "return 1"));
  EXPECT_FALSE(reads(cache, 1, "return 2"));
  EXPECT_FALSE(reads(cache, UINT64_MAX, "return 2"));
  EXPECT_FALSE(reads(cache, 0, "#!other\n"));
  Libraries libraries;
  EXPECT_FALSE(reads(libraries, {}, counter + "("));
  EXPECT_TRUE(reads(libraries, {}, counter));
  EXPECT_FALSE(reads(libraries, {}, counter));
}

TEST_F(Scripts, ATransactionIsRolledBackOnlyWhenItAsks) {
  std::vector<Words> commands = {{"ONERROR", "rollback"},
                                 {"ONCE", "c", "1", "FENCE", "r", "9", "INCR", "n"},
                                 {"FUNCTION", "LOAD", counter},
                                 {"SCRIPT", "LOAD", "return 1"},
                                 {"LPUSH", "n", "x"}};
  EXPECT_THAT(exec(commands),
              StartsWith("-EXECABORT Transaction rolled back because command 4 failed: WRONGTYPE"));
  const StateData& data = state.data();
  EXPECT_EQ(state.keys() + data.fences.size() + data.scripts.size() + data.libraries.size(), 0u);
  commands.pop_back();
  EXPECT_THAT(exec(commands), StartsWith("*4\r\n+OK\r\n:1\r\n" + bulk("counter")));
  EXPECT_THAT(exec({{"INCR", "n"}, {"LPUSH", "n", "x"}}), StartsWith("*2\r\n:2\r\n-WRONGTYPE"));
  EXPECT_EQ(run({"GET", "n"}), bulk("2"));
}

TEST(ScriptsBeforeLevel4, AreUnknown) {
  SessionDriver driver(3);
  EXPECT_EQ(driver.run({"EVAL", "return 1", "0"}), "-ERR unknown command number 1300\r\n");
  EXPECT_EQ(driver.run(words_of_exec({{"ONERROR", "ROLLBACK"}})),
            "*1\r\n-ERR unknown command number 1340\r\n");
}

}  // namespace
}  // namespace coterie::state
