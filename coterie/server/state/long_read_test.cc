#include "coterie/server/state/long_read.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

using Words = std::vector<std::string>;

class LongReadTest : public testing::Test {
 protected:
  LongReadTest() {
    log.acknowledge_all = true;
    fill("rpush", "list", 25'000, 1);
    fill("sadd", "set", 25'000, 1);
    fill("hset", "hash", 25'000, 2);
    log.run({"zunionstore", "scores", "1", "set"});
    for (int i = 0; i < 12'000; ++i) log.run({"set", "key" + std::to_string(i), "v"});
    log.run({"set", "mortal", "v", "PX", "1"});
    log.stamp(log.now_ms + 1);
  }
  void fill(const std::string& command, const std::string& key, int elements, int words) {
    Words all{command, key};
    for (int i = 0; i < elements * words; ++i) all.push_back("element" + std::to_string(i));
    log.run(all);
  }
  bool is_long(const Words& words) {
    const std::vector<std::string_view> args(words.begin() + 1, words.end());
    return is_long_read(log.state, *find_command(words[0]), 0, args);
  }
  // The reply in slices, while the state changes; and how many slices it took.
  std::string read_long(const Words& words, int* slices = nullptr) {
    const std::vector<std::string_view> args(words.begin() + 1, words.end());
    LongRead read(log.state, *find_command(words[0]), 0, args);
    for (int count = 1;; ++count) {
      if (count == 2) log.run({"flushall"});
      if (auto reply = read.advance(1'000)) {
        if (slices != nullptr) *slices = count;
        return reply->text();
      }
    }
  }
  std::string read(const Words& words) {
    const std::vector<std::string_view> args(words.begin() + 1, words.end());
    return log.state.read(*find_command(words[0]), 0, args).text();
  }

  SessionDriver log;
};

TEST_F(LongReadTest, MgetOfLargeStringsGoesInSlices) {
  log.run({"set", "large", std::string(2 << 20, 'x')});
  Words repeated(601, "key1");  // more often than a record counts references
  repeated[0] = "mget";
  EXPECT_EQ(std::ranges::count(read(repeated), 'v'), 600);
  EXPECT_FALSE(is_long({"mget", "key1", "large"}));
  const Words words{"mget", "large", "list", "large", "mortal", "large", "key1"};
  ASSERT_TRUE(is_long(words));
  const std::string expected = read(words);
  int slices = 0;
  EXPECT_TRUE(read_long(words, &slices) == expected);
  EXPECT_EQ(slices, 3 * 2 + 3);
}

// The data are flushed after the first slice, so only the reply keeps its strings alive.
TEST_F(LongReadTest, LongStringsAreCopiedInSlices) {
  const auto text = [](char letter) { return std::string(5 << 20, letter) + "end"; };
  for (const Words& words : std::vector<Words>{{"mget", "a", "b"},
                                               {"lrange", "a", "0", "-1"},
                                               {"hgetall", "a"},
                                               {"srandmember", "a", "-2"},
                                               {"zrange", "a", "0", "-1", "withscores"},
                                               {"xrange", "a", "-", "+"},
                                               {"xread", "streams", "a", "0"}}) {
    log.run({"flushall"});
    for (const char letter : {'a', 'b'}) {
      const std::string name(1, letter);
      const std::map<char, Words> writes{
          {'m', {"set", name, text(letter)}},       {'l', {"rpush", "a", text(letter)}},
          {'h', {"hset", "a", name, text(letter)}}, {'s', {"sadd", "a", text(letter)}},
          {'z', {"zadd", "a", "1", text(letter)}},  {'x', {"xadd", "a", "*", name, text(letter)}}};
      log.run(writes.at(words[0][0]));
    }
    ASSERT_TRUE(is_long(words)) << words[0];
    const std::string expected = read(words);
    int slices = 0;
    EXPECT_TRUE(read_long(words, &slices) == expected) << words[0];
    EXPECT_EQ(slices, 2 * 6) << words[0];
  }
}

TEST_F(LongReadTest, GivesTheSameBytesAsAReadOfTheMoment) {
  const SessionDriver before = log;
  for (const Words& words : std::vector<Words>{{"keys", "*"},
                                               {"keys", "key1*9"},
                                               {"keys", "nothing"},
                                               {"lrange", "list", "0", "-1"},
                                               {"lrange", "list", "-20000", "-2"},
                                               {"smembers", "set"},
                                               {"hgetall", "hash"},
                                               {"hkeys", "hash"},
                                               {"hvals", "hash"},
                                               {"hrandfield", "hash", "-20000", "withvalues"},
                                               {"srandmember", "set", "20000"},
                                               {"zrandmember", "scores", "20000"},
                                               {"zrange", "scores", "0", "-1", "withscores"},
                                               {"zrange", "scores", "0", "-1", "rev"}}) {
    log = before;
    EXPECT_TRUE(is_long(words)) << words[0];
    const std::string expected = read(words);
    int slices = 0;
    EXPECT_EQ(read_long(words, &slices), expected) << words[0];
    EXPECT_GE(slices, 12) << words[0];
  }
}

TEST_F(LongReadTest, ShortOnesAreNotLongAndWorkAllTheSame) {
  for (const Words& words : std::vector<Words>{{"lrange", "list", "0", "9"},
                                               {"lrange", "list", "x", "9"},
                                               {"lrange", "list"},
                                               {"smembers", "list"},
                                               {"smembers", "nothing"},
                                               {"get", "key1"},
                                               {"hgetall", "key1"},
                                               {"keys"}}) {
    EXPECT_FALSE(is_long(words)) << words[0];
    EXPECT_EQ(read_long(words), read(words)) << words[0];
  }
}

TEST_F(LongReadTest, ManyBytesMakeItLongToo) {
  for (int i = 0; i < 10; ++i) log.run({"rpush", "heavy", std::string(1'000'000, 'x')});
  EXPECT_TRUE(is_long({"lrange", "heavy", "0", "-1"}));
  EXPECT_FALSE(is_long({"lrange", "heavy", "0", "0"}));
  const std::string whole = read({"lrange", "heavy", "0", "-1"});
  int slices = 0;
  EXPECT_TRUE(read_long({"lrange", "heavy", "0", "-1"}, &slices) == whole);
  EXPECT_EQ(slices, 10);
}

}  // namespace
}  // namespace coterie::state
