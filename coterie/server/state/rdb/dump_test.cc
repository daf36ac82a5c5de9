// Payloads of DUMP and RESTORE: to and from a real Redis, those of other versions, damaged ones.
#include "coterie/server/state/rdb/dump.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/format/work_limits.h"
#include "coterie/server/state/long_read.h"
#include "coterie/server/state/rdb/rdb_packed.h"
#include "coterie/server/state/testing/command_runner.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/redis_server.h"

namespace coterie::state {
namespace {

using testing::HasSubstr;
using Words = std::vector<std::string>;

std::string from_hex(std::string digits) {
  std::erase(digits, ' ');
  std::string bytes;
  for (size_t i = 0; i < digits.size(); i += 2)
    bytes += static_cast<char>(std::stoi(digits.substr(i, 2), nullptr, 16));
  return bytes;
}

std::string payload_of(std::string_view body, uint16_t version = rdb::version_of_redis_8_8) {
  rdb::Writer out;
  out.raw(body);
  return out.take_payload(version);
}

// Bodies of payloads in the encodings that Redis 7.0 does not write.
struct Sample {
  const char* hex;
  Words question;
  const char* answer;
};
const Sample older[] = {
    {"0e 01 2c 2c000000 21000000 0700 000161 03f6 02fe9c 03c0e803 04f0a08601 05d000e1f505 "
     "06e000e40b5402000000 ff",
     {"LRANGE", "k", "0", "-1"},
     "*[$a $5 $-100 $1000 $100000 $100000000 $10000000000 ]"},
    {"0c 13 13000000 0d000000 0200 000161 0303312e35 ff", {"ZCOUNT", "k", "1.5", "1.5"}, ":1"},
    {"0d 11 11000000 0d000000 0200 000161 030162 ff", {"HGET", "k", "a"}, "$b"},
    {"0f 01 10 0000000000000001 0000000000000001 1c 1c000000 0a00 0101 0001 0101 816102 0001 0201 "
     "0001 0001 0101 0401 ff 01 0101 01 0167 0000 00 00",
     {"XREADGROUP", "GROUP", "g", "c", "STREAMS", "k", "0"},
     "$k *[]"}};
// As Redis 7.2, 8.6 and 8.8 gave them out.
const Sample newer[] = {
    {"1b0110000000000000000100000000000000001c1c0000000a000101000101018161020001020100010001010104"
     "01ff0101000100000001010167010001010000000000000001000000000000000000000000000000000101016366"
     "d37fb0a201000066d37fb0a201000000010000000000000001000000000000000040644064000000",
     {"XPENDING", "k", "g", "-", "+", "1"},
     "*[$1-0 $ :-1 :1 ]"},
    {"140f0f00000003008161020101816202ff", {"SORT", "k", "ALPHA"}, "*[$1 $a $b ]"},
    {"190090cd792f0800002f2f00000009008161020101f40090cd792f080000098163020301f4f491cd792f080000098"
     "162028374776f040001ff",
     {"HPEXPIRETIME", "k", "FIELDS", "3", "a", "b", "c"},
     "*[:9000000000000 :-1 :9000000000500 ]"},
    {"180090cd792f0800000441f50163c003000164c004010161c0010001620374776f",
     {"HPEXPIRETIME", "k", "FIELDS", "3", "a", "b", "c"},
     "*[:9000000000000 :-1 :9000000000500 ]"},
    {"150110000000000000000100000000000000013c3c000000180002010101010181610200010201000100010101040"
     "100010101dfff02020181620202018163020301080103010201dfff0204010401ff02030001010300030101670101"
     "81ffffffffffffffff010000000000000001000000000000000193d584aaa20100000101016393d584aaa20100009"
     "3d584aaa20100000100000000000000010000000000000001",
     {"XPENDING", "k", "g"},
     "*[:1 $1-1 $1-1 *[*[$c $1 ] ] ]"},
    {"1a0110000001a2aa87101b00000000000000003030000000140003010001010181610200010201000100010101040"
     "10201000101010101040102010001020101010401ff0381000001a2aa87101b0281000001a2aa87101b0000000300"
     "40644064020470726f640202693181000001a2aa87101b0002693281000001a2aa87101b010171010269338100000"
     "1a2aa87101b020301",
     {"XADD", "k", "IDMP", "prod", "i2", "*", "a", "1"},
     "$1798157307931-1"}};

class Dumps : public testing::Test {
 protected:
  Dumps() { log_.acknowledge_all = true; }

  ReplyValue ours(const Words& words) { return log_.reply_to(words).as_protocol(2); }
  std::string restore(const std::string& payload) {
    return ours({"RESTORE", "k", "0", payload, "REPLACE"}).text;
  }
  void expect_understood(const Sample& sample) {
    ASSERT_EQ(restore(payload_of(from_hex(sample.hex))), "OK") << sample.hex;
    EXPECT_THAT(ours(sample.question).shown(), HasSubstr(sample.answer));
    ASSERT_EQ(restore(ours({"DUMP", "k"}).text), "OK") << sample.hex;
    EXPECT_THAT(ours(sample.question).shown(), HasSubstr(sample.answer));
  }

  SessionDriver log_;
  Random random_{1};
};

class DumpsBesideRedis : public Dumps {
 protected:
  void SetUp() override {
    if (!RedisServer::installed()) GTEST_SKIP() << "redis-server is not installed";
    server_ = RedisServer::start();
    ASSERT_NE(server_, nullptr);
    redis_ = server_->connect();
    ASSERT_EQ(theirs({"CONFIG", "SET", "sanitize-dump-payload", "yes"}).text, "OK");
  }
  ReplyValue theirs(const Words& words) { return ReplyValue::parse(redis_->ask(words)); }

  // Redis' key comes here and goes back; the answer is the same at each stop.
  void expect_round_trip(const Words& question) {
    const auto normal = [&](const ReplyValue& reply) {
      return question[0] == "HGETALL" ? reply.sorted(true) : reply;
    };
    const ReplyValue expected = normal(theirs(question));
    ASSERT_NE(expected.type, '-') << expected.text;
    ASSERT_EQ(restore(theirs({"DUMP", "k"}).text), "OK") << question[0];
    EXPECT_TRUE(normal(ours(question)) == expected) << question[0];
    // This Redis would misread such a stream, so it has to refuse the payload.
    const bool has_two_forms =
        question[0] == "XRANGE" &&
        expected.shown().find("$" + std::string(16378, 'x') + " ") != std::string::npos;
    ASSERT_EQ(theirs({"RESTORE", "k", "0", ours({"DUMP", "k"}).text, "REPLACE"}).text,
              has_two_forms ? "ERR DUMP payload version or checksum are wrong" : "OK")
        << question[0];
    EXPECT_TRUE(normal(theirs(question)) == expected) << question[0];
  }

  std::unique_ptr<RedisServer> server_;
  std::unique_ptr<RedisConnection> redis_;
};

// On both sides of every size at which the form of an element changes.
std::vector<Words> elements_of_every_form() {
  Words integers, strings = {"", "007", "-0", "9223372036854775808"};
  for (int bits = 0; bits < 63; ++bits) {
    const int64_t power = int64_t{1} << bits;
    for (const int64_t number : {power, power - 1, -power, -power - 1})
      integers.push_back(std::to_string(number));
  }
  for (const size_t size : {63, 64, 125, 126, 4095, 4096, 16377, 16378, 16379, 16383, 16384, 70000})
    strings.emplace_back(size, 'x');
  return {{"1", "-300"}, {"70000"}, {"a", "5", "", "bb"}, integers, strings};
}

TEST_F(DumpsBesideRedis, EveryTypeAndEncodingGoesBothWays) {
  for (const Words& elements : elements_of_every_form()) {
    const auto check = [&](const Words& adding, const Words& question) {
      std::vector<Words> commands = {{"DEL", "k"}};
      for (const std::string& element : elements) {
        Words& words = commands.emplace_back(adding);
        std::replace(words.begin(), words.end(), std::string("?"), element);
      }
      redis_->ask_all(commands);
      expect_round_trip(question);
    };
    check({"APPEND", "k", "?"}, {"GET", "k"});
    check({"RPUSH", "k", "?"}, {"LRANGE", "k", "0", "-1"});
    check({"SADD", "k", "?"}, {"SORT", "k", "ALPHA"});
    check({"HSET", "k", "?", "?"}, {"HGETALL", "k"});
    check({"ZADD", "k", "2.5", "?", "-inf", "low", "7", "whole"},
          {"ZRANGE", "k", "0", "-1", "WITHSCORES"});
    check({"XADD", "k", "*", "field", "?"}, {"XRANGE", "k", "-", "+"});
    check({"XADD", "k", "*", "?", "value", "?", "?"}, {"XRANGE", "k", "-", "+"});
  }
}

TEST_F(DumpsBesideRedis, AStreamKeepsItsGroupsAndItsGaps) {
  const std::vector<Words> steps = {
      {"XGROUP", "CREATE", "k", "g", "0", "MKSTREAM"},
      {"XADD", "k", "1-5", "a", "1"},
      {"XADD", "k", "2-0", "b", "2"},
      {"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "k", ">"},
      {"XADD", "k", "18446744073709551615-18446744073709551615", "a", "3"},
      {"XCLAIM", "k", "g", "bob", "0", "2-0"},
      {"XDEL", "k", "2-0"},
      {"XGROUP", "CREATE", "k", "late", "$"},
      {"XTRIM", "k", "MAXLEN", "0"}};
  const auto described = [&] {  // without the shape of Redis' tree
    const std::string all = theirs({"XINFO", "STREAM", "k", "FULL"}).shown();
    return all.substr(all.find("last-generated-id"));
  };
  for (const Words& step : steps) {
    ASSERT_NE(theirs(step).type, '-') << step[0];
    const std::string before = described();
    expect_round_trip({"XRANGE", "k", "-", "+"});
    expect_round_trip({"XPENDING", "k", "g"});
    EXPECT_EQ(described(), before);
  }
}

TEST_F(DumpsBesideRedis, EncodingsOfRedis6AreReadAsRedisReadsThem) {
  for (const Sample& sample : older) {
    const std::string payload = payload_of(from_hex(sample.hex), rdb::version_of_redis_6);
    ASSERT_EQ(theirs({"RESTORE", "k", "0", payload, "REPLACE"}).text, "OK") << sample.hex;
    EXPECT_THAT(theirs(sample.question).shown(), HasSubstr(sample.answer));
    expect_understood(sample);
  }
}

TEST_F(Dumps, EncodingsOfNewerVersionsAreRead) {
  for (const Sample& sample : newer) expect_understood(sample);
}

TEST_F(Dumps, ValkeyHasItsOwnEncodingsFrom22On) {
  const std::string hash = from_hex("16 02 0161 c001 0090cd792f080000 0162 c002 ffffffffffffffff");
  ASSERT_EQ(restore(payload_of(hash, rdb::version_of_valkey_9)), "OK");
  EXPECT_EQ(ours({"HPEXPIRETIME", "k", "FIELDS", "2", "a", "b"}).shown(), "*[:9000000000000 :-1 ]");
  EXPECT_EQ(restore(payload_of(hash)), "ERR Bad data format");
  const std::string hash_of_redis = ours({"DUMP", "k"}).text;
  EXPECT_EQ(restore(payload_of(*rdb::body_of(hash_of_redis, 5), rdb::version_of_valkey_9)),
            "ERR Bad data format");
}

TEST_F(Dumps, NewerVersionsAndShortBackLengthsBeginWithFeatureLevel5) {
  for (const uint16_t version : {14, 15, 79, 80, 81}) {
    const std::string payload = payload_of(from_hex("00 0161"), version);
    EXPECT_FALSE(restore_value(payload, 0, 4));
    EXPECT_EQ(restore_value(payload, 0, 5).has_value(), version == 14 || version == 80);
    EXPECT_EQ(restore_value(payload, 0, 17).has_value(), version == 14 || version == 80);
    EXPECT_EQ(restore_value(payload, 0, 18).has_value(), version <= 15 || version == 80);
    EXPECT_TRUE(restore_value(payload, 0, 19));
  }
  for (const rdb::BackLength form : {rdb::BackLength::padded, rdb::BackLength::shortest}) {
    rdb::ListpackWriter members(form);
    for (const size_t size : {16'378, 2'097'146, 1}) members.string(std::string(size, 'x'));
    rdb::Writer out;
    out.byte(20);
    out.string(members.take());
    const std::string payload = out.take_payload(rdb::version_of_redis_7_4);
    EXPECT_EQ(restore_value(payload, 0, 4).has_value(), form == rdb::BackLength::padded);
    EXPECT_EQ(restore_value(payload, 0, 5).value().elements(), 3u);
  }
}

TEST_F(Dumps, TheMemoryLimitIsAskedBeforeAStringIsExpanded) {
  log_.set_ceiling(1'000'000);
  // It announces 200 MB. That its bytes are too few would only show afterwards.
  EXPECT_THAT(restore(payload_of(from_hex("00 c3 02 800bebc200 0061"))), HasSubstr("OOM"));
}

TEST_F(Dumps, TheDocumentedExampleIsWritten) {
  ours({"RPUSH", "k", "tea", "300"});
  EXPECT_EQ(ours({"DUMP", "k"}).text, documented_example("dump.md"));
}

TEST_F(Dumps, ExpiredFieldsAreNeitherDumpedNorRestored) {
  CommandRunner runner;
  runner.ask({"HSET", "h", "a", "1", "b", "2"});
  runner.ask({"HPEXPIRE", "h", "10", "FIELDS", "1", "a"});
  runner.ask({"HPEXPIRE", "h", "20", "FIELDS", "1", "b"});
  const std::string both = ReplyValue::parse(runner.run({"DUMP", "h"})).text;
  runner.now_ms += 10;
  EXPECT_EQ(restore_value(both, runner.now_ms)->elements(), 1u);
  EXPECT_EQ(restore_value(ReplyValue::parse(runner.run({"DUMP", "h"})).text, 0)->elements(), 1u);
  runner.now_ms += 10;
  EXPECT_EQ(runner.ask({"RESTORE", "h", "0", both}), "+OK");
  EXPECT_EQ(runner.ask({"EXISTS", "h"}), ":0");
}

TEST_F(Dumps, ADamagedPayloadIsRefusedOrGivesAStateThatASnapshotHolds) {
  std::vector<Sample> samples(std::begin(older), std::end(older));
  samples.insert(samples.end(), std::begin(newer), std::end(newer));
  for (const Sample& sample : samples) {
    const std::string body = from_hex(sample.hex);
    EXPECT_EQ(restore(payload_of(body + "x")), "ERR Bad data format");
    for (size_t at = 0; at < body.size(); ++at) {
      EXPECT_EQ(restore(payload_of(body.substr(0, at))), "ERR Bad data format");
      for (const int bits : {0x01, 0x02, 0x40, 0x80, 0xff}) {
        std::string damaged = payload_of(body);
        damaged[at] = static_cast<char>(damaged[at] ^ bits);
        EXPECT_EQ(restore(damaged), "ERR DUMP payload version or checksum are wrong");
        if (restore(payload_of(damaged.substr(0, body.size()))) != "OK") continue;
        ours(sample.question);
        ours({"RENAME", "k", std::to_string(random_.next())});
      }
    }
  }
  log_.reload();
}

TEST_F(Dumps, WhatNoValueCanBeIsRefusedAndTheOldOneStays) {
  ours({"SET", "k", "old"});
  for (const char* body : {"01 00",                          // an empty list
                           "01 81ffffffffffffffff 0161",     // more elements than bytes
                           "00 81fffffffffffffff7",          // a string longer than the payload
                           "02 02 0161 0161",                // a member twice
                           "04 02 0161 0162 0161 0163",      // a field twice
                           "05 01 0161 000000000000f87f",    // a score that is no number
                           "10 0a 0a000000 0100 816102 ff",  // a field without a value
                           "00 c3 02 03 2000",               // a repetition of nothing
                           "07 00"}) {                       // of a module
    EXPECT_EQ(restore(payload_of(from_hex(body))), "ERR Bad data format") << body;
  }
  EXPECT_EQ(ours({"GET", "k"}).text, "old");
}

TEST_F(Dumps, ASmallPayloadCannotMakeAHugeValue) {
  EXPECT_THAT(restore(payload_of(from_hex("00 c3 02 8010000001 0061"))),
              HasSubstr("too large for RESTORE"));
  const auto counted = [](uint64_t strings, uint64_t bytes) {
    rdb::Reader in("");
    for (; strings > 0; --strings) in.count_string(bytes);
    return !in.too_large();
  };
  constexpr uint64_t largest = Limits::value_bytes_max;
  EXPECT_TRUE(counted(WorkLimits::restored_strings_max, 0));
  EXPECT_FALSE(counted(WorkLimits::restored_strings_max + 1, 0));
  EXPECT_TRUE(counted(WorkLimits::restored_bytes_max / largest, largest));
  EXPECT_FALSE(counted(1, largest + 1));

  rdb::ListpackWriter block;  // of a stream whose entries share a field of 1 MiB
  constexpr int entries = (WorkLimits::restored_bytes_max >> 20) + 1;
  for (const int number : {0, entries, 1}) block.integer(number);
  block.string(std::string(1 << 20, 'f'));
  block.integer(0);
  for (int i = 0; i < entries; ++i) {
    for (const int number : {3, i, 1, 7, 4}) block.integer(number);
  }
  rdb::Writer out;
  out.raw(from_hex("0f 01"));
  out.string(std::string(16, '\0'));
  out.string(block.take());
  EXPECT_THAT(restore(payload_of(out.take())), HasSubstr("too large for RESTORE"));
}

TEST_F(Dumps, ALargeValueIsDumpedInSlices) {
  Words push = {"RPUSH", "k"};
  push.resize(20'000, "element");
  ours(push);
  const std::string_view key[] = {"k"};
  ASSERT_TRUE(is_long_read(log_.state, *find_command("dump"), 0, key));
  LongRead read(log_.state, *find_command("dump"), 0, key, 0);
  const std::string whole = ours({"DUMP", "k"}).text;
  EXPECT_FALSE(read.advance(1'000));
  ours({"LTRIM", "k", "0", "0"});
  EXPECT_EQ(read.advance(100'000).value().text(), bulk(whole));
}

TEST_F(Dumps, ARestoredListServesThoseWhoWait) {
  const SessionId waiting = log_.open(2);
  ASSERT_EQ(log_.run(waiting, {"BLPOP", "k", "0"}), "");
  restore(documented_example("dump.md"));
  EXPECT_EQ(log_.reply_of(waiting, 1), "*2\r\n" + bulk("k") + bulk("tea"));
}

}  // namespace
}  // namespace coterie::state
