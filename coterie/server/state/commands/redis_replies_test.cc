// Differential test: the same commands on a State and on a real redis-server; every reply must be
// the same, in RESP2 and in RESP3. Where Redis leaves the order free, replies are compared sorted;
// times to live within a tolerance, because Redis' clock runs.
// docs/reference/differences-from-redis.md lists what is known to differ.
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/long_read.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/redis_command_maker.h"
#include "coterie/server/state/testing/redis_corner_cases.h"
#include "coterie/server/state/testing/redis_data_maker.h"
#include "coterie/server/state/testing/redis_server.h"
#include "coterie/server/state/testing/redis_stream_maker.h"
#include "coterie/server/state/testing/reply_value.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state {
namespace {

using Words = std::vector<std::string>;

std::string shown(const Words& words) { return fmt::to_string(fmt::join(words, " ")); }

enum class Comparison : uint8_t { exact, sorted, sorted_pairs, near_seconds, near_ms, null_or_not };

Comparison comparison_of(std::string_view command) {
  for (const char* name :
       {"SMEMBERS", "HKEYS", "HVALS", "KEYS", "SINTER", "SUNION", "SDIFF", "SPOP"}) {
    if (same_word(command, name)) return Comparison::sorted;
  }
  if (same_word(command, "HGETALL")) return Comparison::sorted_pairs;
  if (same_word(command, "TTL") || same_word(command, "EXPIRETIME"))
    return Comparison::near_seconds;
  if (same_word(command, "PTTL") || same_word(command, "PEXPIRETIME")) return Comparison::near_ms;
  if (same_word(command, "DUMP")) return Comparison::null_or_not;  // see exchange_dumps()
  if (same_word(command, "RANDOMKEY") || same_word(command, "TIME")) return Comparison::null_or_not;
  return Comparison::exact;
}

bool near(const ReplyValue& a, const ReplyValue& b, int64_t tolerance) {
  if (a.type != ':' || b.type != ':') return a == b;
  const int64_t x = std::atoll(a.text.c_str()), y = std::atoll(b.text.c_str());
  if (x < 0 || y < 0) return x == y;
  return x - y <= tolerance && y - x <= tolerance;
}

// Redis 7.0 lets a timeout beyond 64 bits overflow and calls it negative, 7.2 says what it is.
bool is_known_difference(const ReplyValue& ours, const ReplyValue& theirs) {
  return ours.text == "ERR timeout is out of range" && theirs.text == "ERR timeout is negative";
}

// Redis 7.0 answers for a missing key, or one of another type, before it reads a range. Redis 8 reads it first.
bool is_range_read_first(const Words& words, const ReplyValue& ours, const ReplyValue& theirs) {
  const auto is_unit = [](const std::string& word) { return word == "BIT" || word == "BYTE"; };
  if (words[0] != "BITCOUNT" && words[0] != "BITPOS") return false;
  const size_t first = words[0] == "BITPOS" ? 3 : 2;
  bool is_malformed = false;
  for (size_t i = first; i < words.size(); ++i)
    is_malformed |= i < first + 2 ? !parse_integer(words[i]) : !is_unit(words[i]);
  return is_malformed && ours.text.starts_with("ERR") &&
         (theirs.text == "0" || theirs.text == "-1" || theirs.text.starts_with("WRONGTYPE"));
}

bool same_reply(const Words& words, const ReplyValue& ours, const ReplyValue& theirs) {
  if (is_known_difference(ours, theirs) || is_range_read_first(words, ours, theirs)) return true;
  constexpr int64_t slow_machine_ms = 30'000;
  switch (comparison_of(words[0])) {
    case Comparison::exact:
      return ours == theirs;
    case Comparison::sorted:
      return ours.sorted(false) == theirs.sorted(false);
    case Comparison::sorted_pairs:
      return ours.sorted(true) == theirs.sorted(true);
    case Comparison::near_seconds:
      return near(ours, theirs, slow_machine_ms / 1000);
    case Comparison::near_ms:
      return near(ours, theirs, slow_machine_ms);
    case Comparison::null_or_not:
      return ours.type == theirs.type;
  }
  return false;
}

// Asked twice, they may answer differently.
bool picks_at_random(std::string_view command) {
  return command == "randomkey" || command.ends_with("randmember") || command == "hrandfield";
}

// The command that reads all of a value.
Words read_whole(ValueType type, const std::string& key) {
  switch (type) {
    case ValueType::string:
    case ValueType::paged_string:
      return {"GET", key};
    case ValueType::list:
      return {"LRANGE", key, "0", "-1"};
    case ValueType::hash:
      return {"HGETALL", key};
    case ValueType::set:
      return {"SMEMBERS", key};
    case ValueType::sorted_set:
      return {"ZRANGE", key, "0", "-1", "WITHSCORES"};
    case ValueType::stream:
      return {"XRANGE", key, "-", "+"};  // groups: redis_streams_test.cc
    case ValueType::json:
      return {"JSON.GET", key};
    case ValueType::vector_set:
      return {"VRANGE", key, "-", "+"};
    case ValueType::bloom_filter:
      return {"BF.INFO", key};
  }
  return {};
}

// Our side: every command goes through the log; what reads is read from the state, too, and must be
// the same.
class OurSide {
 public:
  explicit OurSide(int64_t now_ms) {
    driver_.now_ms = now_ms;
    driver_.acknowledge_all = true;
    session_ = driver_.open(1);
  }

  ReplyValue run(const Words& words) {
    const std::string reply = driver_.run(session_, words);
    const std::vector<std::string_view> all(words.begin(), words.end());
    const CommandDefinition* command = command_table().find(all);
    const auto args = std::span(all).subspan(command->name_words);
    EXPECT_FALSE(is_long_read(driver_.state, *command, 0, args));  // as a node asks first
    if (command->kind == CommandClass::read && !picks_at_random(command->name)) {
      EXPECT_EQ(driver_.state.read(*command, 0, args).view(), reply);
    }
    return ReplyValue::parse(reply);
  }

  // As one EXEC without guards.
  ReplyValue run_transaction(const std::vector<Words>& commands) {
    return ReplyValue::parse(driver_.run(session_, words_of_exec(commands)));
  }

 private:
  LogDriver driver_;
  SessionId session_;
};

class RedisReplies : public testing::TestWithParam<int> {
 protected:
  void SetUp() override {
    if (!RedisServer::installed()) GTEST_SKIP() << "redis-server is not installed";
    server_ = RedisServer::start();
    ASSERT_NE(server_, nullptr);
    redis_ = server_->connect();
    ASSERT_NE(redis_, nullptr);
    redis_->ask({"HELLO", std::to_string(GetParam())});
    const ReplyValue time = ReplyValue::parse(redis_->ask({"TIME"}));
    ours_.emplace(std::atoll(time.elements.at(0).text.c_str()) * 1000);
  }

  // Both sides run them; the first difference fails the test. Redis is asked in one go, so a
  // command must not depend on the reply of an earlier one.
  void compare(const std::vector<Words>& commands) {
    const std::vector<std::string> replies = redis_->ask_all(commands);
    for (size_t i = 0; i < commands.size(); ++i) {
      const ReplyValue theirs = ReplyValue::parse(replies[i]);
      const ReplyValue ours = ours_->run(commands[i]).as_protocol(GetParam());
      std::string before;
      for (size_t j = i > 12 ? i - 12 : 0; j < i; ++j) before += shown(commands[j]) + "\n";
      ASSERT_TRUE(same_reply(commands[i], ours, theirs))
          << "command " << i << ": " << shown(commands[i]) << "\nours:   " << ours.shown()
          << "\ntheirs: " << theirs.shown() << "\nafter:\n"
          << before;
    }
  }

  // Keys, deadlines and values of the databases that are drawn. The other types' commands must be
  // refused alike.
  void compare_state() {
    for (const char* db : {"0", "1", "15"}) {
      compare({{"SWAPDB", "0", db}, {"KEYS", "*"}});
      for (const ReplyValue& key : ours_->run({"KEYS", "*"}).elements) {
        types_compared_.insert(ours_->run({"TYPE", key.text}).text);
        std::vector<Words> reads = {{"TYPE", key.text}, {"PEXPIRETIME", key.text}};
        for (uint8_t type = 1; type <= value_types; ++type)
          reads.push_back(read_whole(ValueType{type}, key.text));
        compare(reads);
        exchange_dumps(key.text, reads);
        if (HasFatalFailure()) return;
      }
    }
  }

  // Ours takes Redis' dump, then Redis takes ours: each time both still answer alike.
  void exchange_dumps(const std::string& key, const std::vector<Words>& reads) {
    compare({{"PERSIST", key}});
    const std::string ours = ours_->run({"DUMP", key}).text;
    const std::string theirs = ReplyValue::parse(redis_->ask({"DUMP", key})).text;
    ASSERT_EQ(ours_->run({"RESTORE", key, "0", theirs, "REPLACE"}).text, "OK") << key;
    compare(reads);
    ASSERT_EQ(redis_->ask({"RESTORE", key, "0", ours, "REPLACE"}), "+OK\r\n") << key;
    compare(reads);
  }

  template <class Ask>
  std::multiset<std::string> scan_all(const Words& options, Ask&& ask) {
    std::multiset<std::string> keys;
    std::string cursor = "0";
    do {
      Words words = {"SCAN", cursor};
      words.insert(words.end(), options.begin(), options.end());
      const ReplyValue reply = ask(words);
      if (reply.elements.size() != 2) return {};
      cursor = reply.elements[0].text;
      for (const ReplyValue& key : reply.elements[1].elements) keys.insert(key.text);
    } while (cursor != "0");
    return keys;
  }

  std::unique_ptr<RedisServer> server_;
  std::unique_ptr<RedisConnection> redis_;
  std::optional<OurSide> ours_;
  std::set<std::string> types_compared_;
};

TEST_P(RedisReplies, RandomCommandsOverFewKeys) {
  constexpr int runs = 30, commands_per_run = 400;
  for (int run = 0; run < runs; ++run) {
    RedisCommandMaker maker(
        mix_seed(static_cast<uint64_t>(GetParam()), static_cast<uint64_t>(run)));
    std::vector<Words> commands = {
        {"FLUSHALL"}, {"XADD", "a", "1-1", "f", "v"}, {"COPY", "a", "stream"}};
    while (commands.size() < commands_per_run) maker.add(commands);
    ASSERT_NO_FATAL_FAILURE(compare(commands));
    ASSERT_NO_FATAL_FAILURE(compare_state());
  }
  EXPECT_EQ(types_compared_.size(), value_types);
}

TEST_P(RedisReplies, RandomCommandsOfPatterns) {
  constexpr int runs = 6, commands_per_run = 1500;
  Random random(static_cast<uint64_t>(GetParam()));
  for (int run = 0; run < runs; ++run) {
    std::vector<Words> commands = {{"FLUSHALL"}};
    while (commands.size() < commands_per_run) RedisDataMaker(random).add(commands);
    ASSERT_NO_FATAL_FAILURE(compare(commands));
    ASSERT_NO_FATAL_FAILURE(compare_state());
  }
}

TEST_P(RedisReplies, AHyperLogLogHasTheSameBytesAsItGrows) {
  int element = 0;
  for (size_t step = 1; element < 100'000; step += 1 + step / 4) {
    Words add = {"PFADD", "h"};
    while (add.size() < 2 + step) add.push_back("visitor " + std::to_string(++element));
    ASSERT_NO_FATAL_FAILURE(compare({add, {"PFCOUNT", "h"}, {"GET", "h"}}));
  }
}

TEST_P(RedisReplies, TransactionsOfRandomCommands) {
  constexpr int runs = 150;
  RedisCommandMaker maker(static_cast<uint64_t>(GetParam()) + 100);
  for (int run = 0; run < runs; ++run) {
    std::vector<Words> commands;
    while (commands.size() < 12) maker.add(commands);
    commands.push_back({"BLPOP", "a", "b", "c", "0"});  // inside a transaction it never waits
    std::vector<Words> asked = {{"MULTI"}};
    asked.insert(asked.end(), commands.begin(), commands.end());
    asked.push_back({"EXEC"});
    const ReplyValue theirs = ReplyValue::parse(redis_->ask_all(asked).back());
    const ReplyValue ours = ours_->run_transaction(commands).as_protocol(GetParam());
    ASSERT_EQ(theirs.elements.size(), commands.size()) << theirs.shown();
    ASSERT_EQ(ours.elements.size(), commands.size()) << ours.shown();
    for (size_t i = 0; i < commands.size(); ++i) {
      ASSERT_TRUE(same_reply(commands[i], ours.elements[i], theirs.elements[i]))
          << shown(commands[i]) << "\nours:   " << ours.elements[i].shown()
          << "\ntheirs: " << theirs.elements[i].shown();
    }
  }
}

TEST_P(RedisReplies, CornersPickedByHand) { compare(redis_corner_cases()); }

TEST_P(RedisReplies, NumbersOfEveryShape) {
  std::vector<Words> commands;
  for (const char* number : {"0",
                             "-0",
                             "+1",
                             "01",
                             "1",
                             "-1",
                             " 1",
                             "1 ",
                             "",
                             "a",
                             "1.0",
                             "1e2",
                             "0x10",
                             "-",
                             "--1",
                             "9223372036854775807",
                             "9223372036854775808",
                             "-9223372036854775808",
                             "-9223372036854775809",
                             "18446744073709551615",
                             "99999999999999999999999"}) {
    commands.insert(commands.end(), {{"SET", "n", "5"},
                                     {"INCRBY", "n", number},
                                     {"DECRBY", "n", number},
                                     {"SET", "n", number},
                                     {"INCR", "n"},
                                     {"DECR", "n"},
                                     {"DEL", "h", "l"},
                                     {"HINCRBY", "h", "f", number},
                                     {"HSET", "h", "f", number},
                                     {"HINCRBY", "h", "f", "2"},
                                     {"RPUSH", "l", "a", "b", "c"},
                                     {"LINDEX", "l", number},
                                     {"LRANGE", "l", number, "1"},
                                     {"LRANGE", "l", "1", number},
                                     {"LSET", "l", number, "x"},
                                     {"LREM", "l", number, "x"},
                                     {"LPOP", "l", number},
                                     {"RPOP", "l", number},
                                     {"LTRIM", "l", number, number}});
  }
  compare(commands);
}

TEST_P(RedisReplies, TimeoutsOfEveryShape) {
  std::vector<Words> commands;
  for (const char* timeout : {"0",
                              "-0",
                              "0.0",
                              "1",
                              "+1",
                              "-1",
                              "0.1",
                              ".5",
                              "5.",
                              "-0.0001",
                              "-0.0011",
                              "1e2",
                              "1E-2",
                              "inf",
                              "-inf",
                              "INF",
                              "infinity",
                              "nan",
                              "",
                              " 1",
                              "1 ",
                              "a",
                              "1s",
                              "1e",
                              "1e+",
                              "1..0",
                              ".",
                              "e1",
                              "1e300",
                              "-1e300",
                              "1e5000",
                              "1e-5000",
                              "1e4000",

                              "9223372036854775.808",

                              "--1",
                              "+-1",
                              "0e0"}) {
    commands.push_back({"RPUSH", "l", "a", "b"});
    commands.push_back({"BLPOP", "l", timeout});
    commands.push_back({"BRPOP", "none", "l", timeout});
    commands.push_back({"LLEN", "l"});
  }
  compare(commands);
}

TEST_P(RedisReplies, PatternsOfEveryShape) {
  Random random(static_cast<uint64_t>(GetParam()));
  std::vector<Words> commands;
  const std::string key_letters = "abc-]^\\*[\x90";
  for (int i = 0; i < 60; ++i) {
    std::string key;
    for (uint64_t n = random.below(5); n > 0; --n)
      key += key_letters[random.below(key_letters.size())];
    commands.push_back({"SET", key, "v"});
  }
  const std::string letters = "ab-c]^\\[*?[*\x80\xff";
  for (int i = 0; i < 4000; ++i) {
    std::string pattern;
    for (uint64_t n = random.below(8); n > 0; --n) pattern += letters[random.below(letters.size())];
    commands.push_back({"KEYS", pattern});
  }
  compare(commands);
}

TEST_P(RedisReplies, AScanFindsTheSameKeys) {
  std::vector<Words> commands;
  for (int i = 0; i < 300; ++i) {
    const std::string name = std::to_string(i);
    if (i % 3 == 0) commands.push_back({"SET", "s" + name, "v"});
    if (i % 3 == 1) commands.push_back({"RPUSH", "l" + name, "v"});
    if (i % 3 == 2) commands.push_back({"SADD", "m" + name, "v"});
  }
  compare(commands);
  ASSERT_FALSE(HasFatalFailure());
  for (const Words& options : std::vector<Words>{{},
                                                 {"COUNT", "1"},
                                                 {"COUNT", "1000"},
                                                 {"MATCH", "*1*"},
                                                 {"TYPE", "list"},
                                                 {"type", "LIST"},
                                                 {"TYPE", "none"},
                                                 {"COUNT", "7", "MATCH", "s*", "TYPE", "string"}}) {
    const auto ours = scan_all(options, [&](const Words& words) { return ours_->run(words); });
    const auto theirs = scan_all(
        options, [&](const Words& words) { return ReplyValue::parse(redis_->ask(words)); });
    EXPECT_EQ(std::set<std::string>(ours.begin(), ours.end()),
              std::set<std::string>(theirs.begin(), theirs.end()));
    EXPECT_EQ(ours.size(), std::set<std::string>(ours.begin(), ours.end()).size())
        << "a key was found twice";
  }
}

// Why commands are not drawn at random. A name stands for its subcommands, too.
const std::map<std::string, Words> not_drawn = {
    {"Redis lacks them", {"onerror", "once", "fence", "delifeq", "feed", "view"}},
    {"newer than Redis 7.0: commands/data_test.cc", {"digest", "delex", "msetex"}},
    {"compared with Redis 8: redis_newer_test.cc", {"increx", "xidmprecord"}},
    {"compared with Redis 8: redis_streams_test.cc", {"xdelex", "xackdel", "xnack"}},
    {"newer than Redis 7.0: stream_test.cc", {"xcfgset"}},
    {"newer than Redis 7.0: hash_expiry_test.cc",
     {"hexpire", "hpexpire", "hexpireat", "hpexpireat", "httl", "hpttl", "hexpiretime",
      "hpexpiretime", "hpersist", "hgetex", "hsetex", "hgetdel"}},
    {"Redis has them only with a module: json_commands_test.cc",
     {"json.get",       "json.mget",      "json.type",      "json.strlen",    "json.arrlen",
      "json.objlen",    "json.objkeys",   "json.resp",      "json.debug",     "json.set",
      "json.mset",      "json.merge",     "json.del",       "json.forget",    "json.clear",
      "json.toggle",    "json.numincrby", "json.nummultby", "json.strappend", "json.arrappend",
      "json.arrinsert", "json.arrpop",    "json.arrtrim",   "json.arrindex",  "json.numpowby"}},
    {"their arguments are programs: the tests of scripts",
     {"eval", "evalsha", "eval_ro", "evalsha_ro", "fcall", "fcall_ro", "script", "function"}},
    {"Redis has them only with a module: search_options_test.cc", {"ft.tagvals", "ft.hybrid"}},
    {"sizes in memory are each server's own", {"memory"}},
    {"cursors are each server's own: AScanFindsTheSameKeys", {"scan"}},
};

std::set<const CommandDefinition*> drawn_commands() {
  std::vector<Words> commands;
  RedisCommandMaker maker(1);
  Random random(1);
  for (int i = 0; i < 4'000; ++i) {
    maker.add(commands);
    RedisDataMaker(random).add(commands);
    commands.push_back(RedisStreamMaker(random).next());
  }
  std::set<const CommandDefinition*> drawn;
  for (const Words& words : commands)
    drawn.insert(command_table().find(std::vector<std::string_view>(words.begin(), words.end())));
  return drawn;
}

TEST(RedisComparison, EveryCommandOfTheStateIsDrawnOrHasAReason) {
  const auto drawn = drawn_commands();
  std::set<const CommandDefinition*> excused;
  for (const auto& [reason, names] : not_drawn) {
    for (const std::string& name : names) excused.insert(find_command(name));
  }
  EXPECT_FALSE(excused.contains(nullptr)) << "a command in not_drawn does not exist";
  for (const CommandDefinition* whole : all_commands()) {
    for (const auto& command :
         whole->subcommands.empty() ? std::span(whole, 1) : whole->subcommands) {
      const bool data = command.kind == CommandClass::read || command.kind == CommandClass::write ||
                        command.kind == CommandClass::blocking;
      // Redis has the commands of that level only with modules: search_commands_test.cc.
      if (!data || replay::first_level_of_command(command.name) == first_level_of(Old::search))
        continue;
      EXPECT_NE(drawn.contains(&command), excused.contains(whole))
          << command.name << " must be either drawn or in not_drawn";
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Protocols, RedisReplies, testing::Values(2, 3), [](const auto& version) {
  return "Resp" + std::to_string(version.param);
});

}  // namespace
}  // namespace coterie::state
