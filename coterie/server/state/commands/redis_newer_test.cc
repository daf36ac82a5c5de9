// Differential tests with Redis 8 and Valkey, of what they have added to the data commands: the
// same replies, notifications and data. Streams are in redis_streams_test.cc.
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/redis_server.h"
#include "coterie/server/state/testing/reply_value.h"
#include "coterie/server/state/testing/words.h"

namespace coterie::state {
namespace {

using Words = std::vector<std::string>;

template <Oracle oracle>
class Beside : public testing::Test {
 protected:
  void SetUp() override {
    if (!RedisServer::installed(oracle)) GTEST_SKIP() << RedisServer::why_skipped(oracle);
    server_ = RedisServer::start(oracle);
    ASSERT_NE(server_, nullptr);
    redis_ = server_->connect();
    listener_ = server_->connect();
    redis_->ask({"HELLO", "3"});
    redis_->ask({"CONFIG", "SET", "notify-keyspace-events", "EA"});
    listener_->ask({"PSUBSCRIBE", "*"});
    log_.now_ms = std::stoll(theirs({"TIME"}).elements.at(0).text) * 1000;
    log_.acknowledge_all = true;
    session_ = log_.open(1);
    ours({"#8", "notify-keyspace-events", "EA"});
  }

  ReplyValue ours(const Words& words) {
    return ReplyValue::parse(log_.run(session_, words)).as_protocol(3);
  }
  ReplyValue theirs(const Words& words) { return ReplyValue::parse(redis_->ask(words)); }

  void compare(const Words& words) {
    if (HasFailure()) return;
    std::string own = ours(words).shown(), other = theirs(words).shown();
    for (const Published& event : log_.effects.published) own += " " + event.channel.text();
    for (ReplyValue event = ReplyValue::parse(listener_->ask({"PING"})); event.elements.size() == 4;
         event = ReplyValue::parse(listener_->receive())) {
      other += " " + event.elements[2].text;
    }
    EXPECT_EQ(own, other) << testing::PrintToString(words);
  }

  // Words apart by spaces, of which "a|b" is one of both. Of "a,b" both are taken, of "" none.
  Words drawn(const std::string& pattern) {
    Words words;
    for (const std::string& place : words_of(pattern)) {
      const Words choices = split_at(place, '|');
      for (const std::string& word : split_at(choices[random_.below(choices.size())], ','))
        words.push_back(word);
    }
    return words;
  }
  void compare_at_random(const Words& patterns, int count) {
    for (int i = 0; i < count; ++i) compare(drawn(patterns[random_.below(patterns.size())]));
  }

  // Each of their data commands is ours too, with the same arity.
  void expect_all_data_commands(const std::set<std::string>& but) {
    const std::set<std::string> groups = {"generic", "string", "bitmap",      "list", "hash",
                                          "set",     "stream", "hyperloglog", "geo",  "sorted-set"};
    const auto docs = theirs({"COMMAND", "DOCS"}).elements;
    ASSERT_GT(docs.size(), 400u);
    for (size_t i = 0; i < docs.size(); i += 2) {
      const std::string& name = docs[i].text;
      const auto group = std::ranges::find(docs[i + 1].elements, "group", &ReplyValue::text) + 1;
      if (!groups.contains(group->text) || but.contains(name)) continue;
      const CommandDefinition* command = find_command(name);
      ASSERT_NE(command, nullptr) << name;
      const ReplyValue info = theirs({"COMMAND", "INFO", name}).elements.at(0);
      if (is_known_at(*command, 4)) continue;
      EXPECT_EQ(std::to_string(command->arity), info.elements.at(1).text) << name;
    }
  }

  // Their key comes here, and goes back if they take our payload. The answer stays the same.
  void expect_round_trip(const Words& question, bool goes_back = true) {
    const auto normal = [&](const ReplyValue& reply) {
      return question[0] == "HGETALL" ? reply.sorted(true) : reply;
    };
    const ReplyValue expected = normal(theirs(question));
    ASSERT_NE(expected.type, '-') << expected.text;
    ASSERT_EQ(ours({"RESTORE", "k", "0", theirs({"DUMP", "k"}).text, "REPLACE"}).text, "OK");
    EXPECT_TRUE(normal(ours(question)) == expected) << question[0];
    EXPECT_EQ(theirs({"RESTORE", "k", "0", ours({"DUMP", "k"}).text, "REPLACE"}).text,
              goes_back ? "OK" : "ERR DUMP payload version or checksum are wrong");
    EXPECT_TRUE(normal(theirs(question)) == expected) << question[0];
  }

  void expect_every_type_to_go_both_ways() {
    for (const char* setting : {"hash-max-listpack-value", "zset-max-listpack-value"})
      theirs({"CONFIG", "SET", setting, "20000"});
    for (const size_t size : {1, 200, 16377, 16378, 16379, 2097146}) {
      SCOPED_TRACE(size);
      const std::string text(size, 'x');
      const auto check = [&](const Words& adding, const Words& question) {
        theirs({"DEL", "k"});
        theirs(adding);
        expect_round_trip(question);
      };
      check({"SET", "k", text}, {"GET", "k"});
      check({"RPUSH", "k", "1", text, "b"}, {"LRANGE", "k", "0", "-1"});
      check({"SADD", "k", "1", text}, {"SORT", "k", "ALPHA"});
      check({"HSET", "k", "a", text, "b", "2"}, {"HGETALL", "k"});
      check({"ZADD", "k", "1", text, "2.5", "b"}, {"ZRANGE", "k", "0", "-1", "WITHSCORES"});
      theirs({"DEL", "k"});
      for (const char* id : {"1", "2"}) theirs({"XADD", "k", id, "f", text});
      const bool has_two_forms = size == 16378 || size == 2097146;
      expect_round_trip({"XRANGE", "k", "-", "+"}, oracle == Oracle::redis_8 || !has_two_forms);
    }
    theirs({"DEL", "k"});
    theirs({"HSET", "k", "a", "1", "b", "2"});
    theirs({"HPEXPIREAT", "k", "9000000000000", "FIELDS", "1", "b"});
    expect_round_trip({"HPEXPIRETIME", "k", "FIELDS", "2", "a", "b"}, oracle == Oracle::redis_8);
  }

  void expect_functions_to_be_restored() {
    theirs({"FUNCTION", "LOAD",
            "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"});
    ASSERT_EQ(ours({"FUNCTION", "RESTORE", theirs({"FUNCTION", "DUMP"}).text}).text, "OK");
    EXPECT_EQ(ours({"FCALL", "seven", "0"}).text, "7");
  }

  std::unique_ptr<RedisServer> server_;
  std::unique_ptr<RedisConnection> redis_, listener_;
  LogDriver log_;
  SessionId session_;
  Random random_{1};
};

using BesideRedis8 = Beside<Oracle::redis_8>;
using BesideValkey = Beside<Oracle::valkey>;

// Connections answer WAIT and WAITAOF; docs/reference/differences-from-redis.md explains the other two.
const std::set<std::string> not_of_the_state = {"wait", "waitaof", "migrate", "pfselftest"};

TEST_F(BesideRedis8, NoDataCommandIsMissing) { expect_all_data_commands(not_of_the_state); }
TEST_F(BesideValkey, NoDataCommandIsMissing) { expect_all_data_commands(not_of_the_state); }
TEST_F(BesideRedis8, EveryTypeGoesBothWays) { expect_every_type_to_go_both_ways(); }
TEST_F(BesideValkey, EveryTypeGoesBothWays) { expect_every_type_to_go_both_ways(); }
TEST_F(BesideRedis8, FunctionsAreRestored) { expect_functions_to_be_restored(); }
TEST_F(BesideValkey, FunctionsAreRestored) { expect_functions_to_be_restored(); }

TEST_F(BesideValkey, AStreamThatNeedsTheShortBackLengthIsTakenWithoutTheVersionCheck) {
  theirs({"CONFIG", "SET", "rdb-version-check", "relaxed"});
  for (const char* id : {"1", "2"}) theirs({"XADD", "k", id, "f", std::string(16378, 'x')});
  expect_round_trip({"XRANGE", "k", "-", "+"});
}

TEST_F(BesideRedis8, ReleasedEntriesGoBothWays) {
  for (const char* line : {"XADD k 1 f v", "XADD k 2 f v", "XADD k 3 f v", "XGROUP CREATE k g 0",
                           "XREADGROUP GROUP g ann STREAMS k >", "XNACK k g FATAL IDS 2 3 1"}) {
    theirs(words_of(line));
  }
  expect_round_trip({"XPENDING", "k", "g", "IDLE", "9000000", "-", "+", "9"});
  const Words claim = words_of("XREADGROUP GROUP g bob CLAIM 9000000 COUNT 1 STREAMS k >");
  EXPECT_THAT(ours(claim).shown(), testing::HasSubstr("$3-0"));
  EXPECT_THAT(theirs(claim).shown(), testing::HasSubstr("$3-0"));
}

TEST_F(BesideRedis8, Xidmprecord) {
  for (const char* line : {"XADD s 1 f v", "XADD s 2 f v", "SET text x"}) compare(words_of(line));
  compare_at_random({"XIDMPRECORD s|s|s|text|none p|q a|b 1|2|3|x"}, 200);
  compare(words_of("XADD s IDMP p a * f v"));
}

TEST_F(BesideRedis8, Increx) {
  const std::string expiry = " |||EXAT,9000000000|PXAT,9000000000001|EXAT,1|EX,0|PERSIST |||ENX";
  const std::string low = "-9223372036854775808", high = "9223372036854775807";
  compare_at_random(
      {"INCREX a|b |BYINT,3|BYINT,-7|BYINT,x|BYINT," + high + " |SATURATE ||LBOUND,-4|LBOUND,6" +
           "|LBOUND," + low + " ||UBOUND,5|UBOUND,1.5|UBOUND," + high + expiry,
       "INCREX f BYFLOAT 0.25|-1.5|3|inf|x |SATURATE ||LBOUND,-2.5|LBOUND,-inf|LBOUND,7 "
       "||UBOUND,4.75|UBOUND,inf|UBOUND,x" +
           expiry,
       "INCREX a|list ENX|PERSIST|SATURATE|BYINT|GET|NX ENX|PERSIST|SATURATE|KEEPTTL|1",
       "SET a 0|4|x|" + low, "SET f 1|inf|x|0.5", "RPUSH list x", "DEL a|b|f", "MGET a b f",
       "PEXPIRETIME a|b|f"},
      3'000);
}

TEST_F(BesideRedis8, BitopAndAggregateCount) {
  compare_at_random(
      {"SETRANGE a|b|c 0|3|9|32639 x|Zq7|~~~~~~~~~~", "DEL a|b|c|y", "GET d",
       "BITOP AND|OR|XOR|NOT|DIFF|diff1|ANDOR|ONE d|d|d|a a|b|c|none |a|b|c|z |b|c|none |c",
       "ZADD y|z 1|2.5|-inf m|n|o", "SADD set m|o|p",
       "ZUNION|ZINTER 2 y|z|set y|z|set |WEIGHTS,2,0.5|WEIGHTS,inf,-inf AGGREGATE COUNT WITHSCORES",
       "ZUNIONSTORE|ZINTERSTORE y 3 z set y|z AGGREGATE count"},
      1'000);
}

TEST_F(BesideRedis8, BitmapsBeyondOnePieceOfMemory) {
  for (const char* line : {"SETBIT k 300000000 1", "GETBIT missing 4000000000", "BITPOS k 1",
                           "STRLEN k", "BITFIELD k SET i64 299999990 -2 GET u8 4294967295",
                           "BITCOUNT k -100 -1", "APPEND k end", "GETRANGE k -20 -1", "DIGEST k"}) {
    compare(words_of(line));
  }
  ASSERT_EQ(ours({"RESTORE", "copy", "0", theirs({"DUMP", "k"}).text}).text, "OK");
  EXPECT_EQ(ours({"DIGEST", "copy"}).text, theirs({"DIGEST", "k"}).text);
}

TEST_F(BesideValkey, ItsOwnOptions) {
  compare({"SET", "text", "some bits"});
  compare({"ZADD", "z", "1", "m"});
  compare_at_random({"BITCOUNT text 0|3|-2|99|-99|x", "ZSCAN z|none 0 NOSCORES |MATCH,m|MATCH,x",
                     "HSETEX h|text |NX|XX |NX|FXX FIELDS 1 f v", "DEL h"},
                    300);
}

TEST_F(BesideValkey, Polygons) {
  const auto degrees = [&] {
    return std::to_string(static_cast<double>(random_.below(20'000)) / 1'000 + 30);
  };
  for (int i = 0; i < 100; ++i) compare({"GEOADD", "g", degrees(), degrees(), std::to_string(i)});
  for (int i = 0; i < 100; ++i) {
    const uint64_t vertices = 3 + random_.below(5);
    Words words = {"GEOSEARCH", "g", "ASC", "WITHDIST", "BYPOLYGON", std::to_string(vertices)};
    for (uint64_t n = 0; n < 2 * vertices; ++n) words.push_back(degrees());
    compare(words);
  }
  compare_at_random({"GEOSEARCHSTORE to g ||FROMMEMBER,1 BYPOLYGON 3|3|2|4|x 30 30 30 50 50 30|99"},
                    50);
}

}  // namespace
}  // namespace coterie::state
