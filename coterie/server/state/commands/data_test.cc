// Of strings, keys, HyperLogLogs and places what the comparison with Redis 7.0 cannot show: newer
// commands, limits, slices, WATCH and waiters.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/format/work_limits.h"
#include "coterie/server/state/long_read.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/reply_value.h"
#include "coterie/server/state/testing/words.h"

namespace coterie::state {
namespace {

using testing::StartsWith;
using Words = std::vector<std::string>;

class DataCommands : public testing::Test {
 protected:
  DataCommands() { log_.acknowledge_all = true; }

  std::string run(const Words& words, uint8_t db = 0) { return log_.reply_to(words, db).shown(); }
  std::string ask(const std::string& line, uint8_t db = 0) { return run(words_of(line), db); }
  // Commands, and how their replies begin.
  void expect(std::initializer_list<std::pair<const char*, const char*>> steps) {
    for (const auto& [line, reply] : steps) EXPECT_THAT(ask(line), StartsWith(reply)) << line;
  }
  Guard watch(const std::string& key, uint8_t db = 0) {
    return {db, key, seen(log_.state.data(), db, key)};
  }
  bool holds(const Guard& guard) { return run({"#5", encode_guards({guard}), ""}) == "*[]"; }

  SessionDriver log_;
};

TEST_F(DataCommands, SetComparesValuesAndDigests) {
  expect({{"SET k v IFDEQ f7042be43fb80714", "_"},
          {"DIGEST k", "_"},
          {"SET k v IFNE v", "+OK"},
          {"DIGEST k", "$f7042be43fb80714"},
          {"SET k w IFNE v", "_"},
          {"SET k w IFDNE f7042be43fb80714", "_"},
          {"SET k w IFDEQ f7 GET", "-ERR must be exactly 16"},
          {"SET k w IFDEQ F7042BE43FB80714 GET", "$v"},
          {"SET k x IFDNE f7042be43fb80714 GET", "$w"},
          {"SET k y IFNE v PX 50", "+OK"},
          {"PTTL k", ":50"},
          {"SET k v IFNE a IFEQ b", "-ERR syntax"},
          {"RPUSH l a", ":1"},
          {"SET l v IFNE a", "-WRONGTYPE"},
          {"DIGEST l", "-WRONGTYPE"}});
}

TEST_F(DataCommands, NewConditionsAreSyntaxErrorsAtOlderLevels) {
  SessionDriver old(3);
  for (const char* condition : {"IFNE", "IFDEQ", "IFDNE"})
    EXPECT_EQ(old.run({"SET", "k", "v", condition, "x"}), "-ERR syntax error\r\n");
}

TEST_F(DataCommands, HalvesOfTheLastPlaceGoToTheEvenDigitFromLevel4On) {
  EXPECT_EQ(ask("INCRBYFLOAT n 25e-18"), "$0.00000000000000002");
  EXPECT_EQ(ask("INCRBYFLOAT n -25e-18"), "$0");
  EXPECT_EQ(ask("INCRBYFLOAT n 251e-19"), "$0.00000000000000003");
  EXPECT_EQ(ask("HINCRBYFLOAT h f 35e-18"), "$0.00000000000000004");
  SessionDriver old(3);
  EXPECT_EQ(old.run({"INCRBYFLOAT", "n", "25e-18"}), bulk("0.00000000000000003"));
}

TEST_F(DataCommands, DelexDeletesOnACondition) {
  expect({{"MSET a v b v c v d v", "+OK"},
          {"DELEX a IFEQ w", ":0"},
          {"DELEX a IFNE v", ":0"},
          {"DELEX a IFEQ", "-ERR wrong number"},
          {"DELEX a NX NX", "-ERR Invalid condition"},
          {"DELEX a IFDEQ f7", "-ERR must be exactly 16"},
          {"DELEX a IFEQ v", ":1"},
          {"DELEX a IFNE v", ":0"},
          {"DELEX b IFNE w", ":1"},
          {"DELEX c IFDEQ f7042be43fb80714", ":1"},
          {"DELEX d IFDNE 0000000000000000", ":1"},
          {"RPUSH l a", ":1"},
          {"DELEX l IFEQ a", "-ERR Key should be of string type"},
          {"DELEX l", ":1"},
          {"DBSIZE", ":0"}});
}

TEST_F(DataCommands, MsetexSetsAllOrNone) {
  expect({{"MSETEX 2 a 1 b 2 NX PX 70", ":1"},
          {"MSETEX 2 c 3 b 3 NX", ":0"},
          {"MSETEX 2 a 3 c 3 XX", ":0"},
          {"MGET a b c", "*[$1 $2 _ ]"},
          {"MSETEX 2 a 4 c 4 KEEPTTL", ":1"},
          {"PTTL a", ":70"},
          {"PTTL c", ":-1"},
          {"MSETEX 1 b 5 XX", ":1"},
          {"PTTL b", ":-1"},
          {"MSETEX 0 a 1", "-ERR invalid numkeys"},
          {"MSETEX 9223372036854775807 a 1", "-ERR invalid numkeys"},
          {"MSETEX 2 a 1 b", "-ERR wrong number of key-value"},
          {"MSETEX 1 a 1 GET", "-ERR syntax"},
          {"MSETEX 1 a 1 IFEQ 4", "-ERR syntax"},
          {"MSETEX 1 a 1 EX 0", "-ERR invalid expire time in 'msetex'"}});
}

TEST_F(DataCommands, WatchNoticesDatabasesThatWereSwappedAndSwappedBack) {
  ask("SET here 0");
  ask("SET there 1", 1);
  ask("SET apart 2", 2);
  const Guard here = watch("here"), there = watch("there"), apart = watch("apart", 2);
  ask("SWAPDB 0 0");
  EXPECT_TRUE(holds(here) && holds(there));
  expect({{"SWAPDB 0 1", "+OK"}, {"MGET here there", "*[_ $1 ]"}, {"SWAPDB 1 0", "+OK"}});
  log_.reload();
  EXPECT_FALSE(holds(here));
  EXPECT_FALSE(holds(there));
  EXPECT_TRUE(holds(apart) && holds(watch("here")) && holds(watch("there")));
}

TEST_F(DataCommands, WatchIgnoresBitsThatStayAsTheyAre) {
  ask("SETBIT k 7 1");
  const Guard guard = watch("k");
  expect({{"SETBIT k 7 1", ":1"}, {"BITFIELD k SET u8 0 1 INCRBY u8 0 0", "*[:1 :1 ]"}});
  EXPECT_TRUE(holds(guard));
  ask("BITFIELD k SET u8 8 0");  // it grows
  EXPECT_FALSE(holds(guard));
}

TEST_F(DataCommands, WaitersStayWithTheirDatabaseAndDeadlinesWithTheirKeys) {
  const SessionId waiting = log_.open(2);
  ASSERT_EQ(log_.run(waiting, {"BLPOP", "q", "0"}, 3), "");
  expect({{"RPUSH q a b", ":2"}, {"PEXPIRE q 10", ":1"}, {"SWAPDB 0 3", "+OK"}});
  EXPECT_EQ(log_.reply_of(waiting, 1), "*2\r\n" + bulk("q") + bulk("a"));
  EXPECT_EQ(ask("DBSIZE", 3), ":1");
  log_.stamp(log_.now_ms + 10);
  EXPECT_EQ(ask("DBSIZE", 3), ":0");
}

TEST_F(DataCommands, EncodingsFollowFromSizes) {
  const std::string large(9000, 'x');
  const char* steps[][3] = {{"APPEND k ", "$int", "$raw"},
                            {"RPUSH k ", "$listpack", "$quicklist"},
                            {"SADD k ", "$intset", "$hashtable"},
                            {"SADD k a ", "$listpack", "$hashtable"},
                            {"HSET k f ", "$listpack", "$hashtable"},
                            {"ZADD k 1 ", "$listpack", "$skiplist"}};
  for (const auto& [adding, first, then] : steps) {
    ask("DEL k");
    ask(adding + std::string("1"));
    EXPECT_EQ(ask("OBJECT ENCODING k"), first);
    ask(adding + large);
    EXPECT_EQ(ask("OBJECT ENCODING k"), then);
  }
}

TEST_F(DataCommands, LcsGoesUpToItsLimit) {
  for (const size_t size : {WorkLimits::lcs_length_least, size_t{8192}}) {
    run({"MSET", "a", std::string(size, 'x'), "b",
         std::string(WorkLimits::lcs_cells_max / size, 'x')});
    EXPECT_EQ(ask("LCS a b LEN"), ":" + std::to_string(size));
    expect({{"APPEND b x", ":"}, {"LCS a b LEN", "-ERR String too long for LCS"}});
  }
}

TEST_F(DataCommands, SortEndsAtItsLimitAndStoresNothing) {
  run({"SET", "value:1", std::string(1 << 20, 'x')});
  Words push = {"RPUSH", "ids"};
  push.resize(2 + (WorkLimits::sort_lookups_bytes_max >> 20), "1");
  run(push);
  expect({{"SORT ids GET value:* STORE ids", "-ERR BY and GET would look up more"},
          {"SORT ids BY value:* ALPHA", "-ERR BY and GET would look up more"},
          {"LINDEX ids 0", "$1"},
          {"SORT ids LIMIT 0 2 GET value:* STORE ids", ":2"}});
}

TEST_F(DataCommands, SortKeepsTheOrderOfEqualTexts) {
  expect({{"RPUSH l d c b a", ":4"},
          {"MSET w:d x w:b x w:a B", "+OK"},
          {"SORT l BY w:* ALPHA", "*[$c $a $d $b ]"},
          {"SORT l BY w:* ALPHA DESC", "*[$d $b $a $c ]"}});
}

TEST_F(DataCommands, AHyperLogLogHasTheDocumentedBytesAndKeepsItsDeadline) {
  expect({{"PFADD h a", ":1"},
          {"PEXPIRE h 70", ":1"},
          {"PFADD h b c", ":1"},
          {"PFMERGE h", "+OK"},
          {"PFCOUNT h", ":3"},
          {"PTTL h", ":70"}});
  EXPECT_EQ(ask("GET h"), "$" + documented_example("hyperloglog.md"));
}

TEST_F(DataCommands, ADamagedHyperLogLogStaysAsItIs) {
  ask("PFADD h");
  const std::string header = ask("GETRANGE h 0 15").substr(1);
  for (const std::string& runs : Words{"", "\x7f", "\x60\x01", std::string(100'000, '\x7f')}) {
    run({"SET", "h", header + runs});
    expect({{"PFADD h a b c d e f g h", "-INVALIDOBJ"},
            {"PFCOUNT h", "-INVALIDOBJ"},
            {"PFMERGE other h", "-INVALIDOBJ"},
            {"DBSIZE", ":1"}});
    EXPECT_EQ(ask("GET h"), "$" + header + runs);
  }
  ask("PFADD full");
  ask("PFDEBUG TODENSE full");
  run({"SETRANGE", "full", "16", std::string(12'288, '\xff')});
  EXPECT_EQ(ask("PFCOUNT full"), ":9223372036854775807");
}

TEST_F(DataCommands, ASearchInSlicesIsTheSameAndSeesNoLaterChange) {
  for (const std::string options : {"", "ASC WITHDIST", "DESC COUNT 40", "COUNT 30 ANY"}) {
    for (int i = 0; i < 300; ++i)
      run({"GEOADD", "map", std::to_string(i % 7 - 3), std::to_string(i % 11 - 5),
           std::to_string(i)});
    const Words words = words_of("GEOSEARCH map FROMLONLAT 0 0 BYRADIUS 400 km " + options);
    const std::vector<std::string_view> args(words.begin() + 1, words.end());
    LongRead read(log_.state, *find_command("geosearch"), 0, args, 0);
    const std::string whole = log_.run(words);
    std::optional<Reply> reply = read.advance(7);
    ASSERT_FALSE(reply);
    ask("ZREMRANGEBYRANK map 0 200");
    while (!reply) reply = read.advance(7);
    EXPECT_EQ(reply->text(), whole);
  }
}

}  // namespace
}  // namespace coterie::state
