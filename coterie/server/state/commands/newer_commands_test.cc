// The commands and options that Redis 8 and Valkey have added, without those servers: each is
// refused at feature level 4 and answered at level 5. redis_newer_test.cc compares them at length.
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/reply_value.h"
#include "coterie/server/state/testing/words.h"

namespace coterie::state {
namespace {

struct Case {
  const char* command;
  const char* reply;  // a part of it
};

constexpr const char* data[] = {"SET a A",
                                "SET b c",
                                "SET n 5",
                                "ZADD z 7 m",
                                "GEOADD g 1 1 in 3 3 out",
                                "XADD s 1 f v",
                                "XADD s 2 f v",
                                "XGROUP CREATE s g 0",
                                "XREADGROUP GROUP g ann COUNT 1 STREAMS s >"};

constexpr Case cases[] = {
    {"BITOP DIFF d b a", ":1"},
    {"BITOP DIFF1 d a b", ":1"},
    {"BITOP ANDOR d a b", ":1"},
    {"BITOP ONE d a b", ":1"},
    {"BITCOUNT b -1", ":4"},
    {"INCREX n BYINT 9 UBOUND 8 SATURATE EX 10", "*[:8 :3 ]"},
    {"INCREX n BYFLOAT 0.1 UBOUND 5.05", "*[,5 ,0 ]"},
    {"ZUNION 2 z z WEIGHTS 2 3 AGGREGATE COUNT WITHSCORES", "$m ,5"},
    {"ZSCAN z 0 NOSCORES", "*[$m ]"},
    {"HSETEX h XX FIELDS 1 f v", ":0"},
    {"GEOSEARCH g BYPOLYGON 3 0 0 0 4 4 0", "*[$in ]"},
    {"XREAD STREAMS s +", "$2-0"},
    {"XREADGROUP GROUP g bob CLAIM 0 STREAMS s >",
     "*[$1-0 *[$f $v ] :0 :1 ] *[$2-0 *[$f $v ] :0 :0"},
    {"XDELEX s ACKED IDS 2 1 2", "*[:2 :2 ]"},
    {"XACKDEL s g IDS 2 1 2", "*[:1 :-1 ]"},
    {"XNACK s g FAIL IDS 2 1 2", ":1"},
    {"XTRIM s MAXLEN 0 ACKED", ":0"},
    {"XTRIM s MAXLEN 0 DELREF", ":2"},
    {"XADD s KEEPREF MAXLEN 1 3 f v", "$3-0"},
    {"XIDMPRECORD s shop order 2", "+OK"},
};

std::string reply_at(uint16_t feature_level, const char* command) {
  SessionDriver log(feature_level);
  for (const char* line : data) log.run(words_of(line));
  return log.reply_to(words_of(command)).shown();
}

TEST(NewerCommands, BeginWithFeatureLevel5) {
  for (const auto& [command, reply] : cases) {
    EXPECT_THAT(reply_at(4, command), testing::StartsWith("-ERR")) << command;
    EXPECT_THAT(reply_at(5, command), testing::HasSubstr(reply)) << command;
  }
}

TEST(NewerCommands, BitfieldMakesRoomForAFieldThatOverflows) {
  for (const uint16_t level : {4, 5}) {
    SessionDriver log(level);
    log.run({"BITFIELD", "k", "OVERFLOW", "FAIL", "INCRBY", "u8", "16", "300"});
    EXPECT_EQ(log.run({"STRLEN", "k"}), level == 4 ? ":0\r\n" : ":3\r\n");
  }
}

TEST(NewerCommands, APolygonHasALimit) {
  std::string command = "GEOSEARCH g BYPOLYGON 4097";
  for (int i = 0; i < 4'097; ++i) command += " 1 1";
  EXPECT_EQ(reply_at(5, command.c_str()), "-ERR a polygon has at most 4096 vertices");
}

}  // namespace
}  // namespace coterie::state
