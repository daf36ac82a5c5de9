// Differential test: the same scripts and functions on a State and on a real redis-server.
#include <gtest/gtest.h>

#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/redis_script_maker.h"
#include "coterie/server/state/testing/redis_server.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::state {
namespace {

using Words = std::vector<std::string>;

class RedisScripts : public testing::TestWithParam<int> {
 protected:
  void SetUp() override {
    if (!RedisServer::installed()) GTEST_SKIP() << "redis-server is not installed";
    server_ = RedisServer::start();
    ASSERT_NE(server_, nullptr);
    redis_ = server_->connect();
    ASSERT_NE(redis_, nullptr);
    redis_->ask({"HELLO", std::to_string(GetParam())});
    driver_.acknowledge_all = true;
  }

  ReplyValue ours(const Words& words) { return driver_.reply_to(words).as_protocol(GetParam()); }
  ReplyValue theirs(const Words& words) { return ReplyValue::parse(redis_->ask(words)); }
  void compare(const std::vector<Words>& commands) {
    const std::vector<std::string> replies = redis_->ask_all(commands);
    for (size_t i = 0; i < commands.size(); ++i) {
      EXPECT_EQ(ours(commands[i]).shown(), ReplyValue::parse(replies[i]).shown())
          << testing::PrintToString(commands[i]);
    }
  }

 private:
  std::unique_ptr<RedisServer> server_;
  std::unique_ptr<RedisConnection> redis_;
  SessionDriver driver_;
};

TEST_P(RedisScripts, RandomCallsOfTheLibraries) {
  RedisScriptMaker maker(static_cast<uint64_t>(GetParam()));
  for (int round = 0; round < 10 && !HasFailure(); ++round) {
    std::vector<Words> commands;
    while (commands.size() < 500)
      commands.push_back({"EVAL", RedisScriptMaker::showing(maker.expression()), "0"});
    compare(commands);
  }
}

TEST_P(RedisScripts, CornersPickedByHand) {
  for (const std::string& script : script_corner_cases)
    compare({{"EVAL", script, "1", "key", "argument"},
             {"EVAL_RO", script, "0"},
             {"SCRIPT", "LOAD", script}});
}

TEST_P(RedisScripts, RepliesOfEveryFormAsValues) {
  for (const char* command :
       {"'hset', 'h', 'f', 1", "'hgetall', 'h'", "'hmget', 'h', 'g', 'f'", "'sadd', 's', 'm'",
        "'smembers', 's'", "'zadd', 'z', 1.5, 'a', 'inf', 'b'", "'zscore', 'z', 'b'",
        "'zrange', 'z', 0, -1, 'withscores'", "'lpop', 'none', 2", "'type', 'z'", "'incr', 'z'",
        "'xadd', 'x', '1-1', 'f', 'v'", "'xread', 'streams', 'x', 0",
        "'xread', 'streams', 'x', '$'"}) {
    for (const std::string protocol : {"redis.setresp(2) ", "redis.setresp(3) "}) {
      const std::string call = "redis.pcall(" + std::string(command) + ")";
      compare({{"EVAL", protocol + RedisScriptMaker::showing(call), "0"},
               {"EVAL", protocol + "return " + call, "0"}});
    }
  }
}

TEST_P(RedisScripts, RandomCommandsAboutScriptsAndFunctions) {
  const std::string sha1 = theirs({"SCRIPT", "LOAD", "return ARGV"}).text;
  const auto library = [](const std::string& name, const std::string& arguments) {
    return "#!lua name=" + name + "\nredis.register_function" + arguments;
  };
  const std::string writer =
      "function(keys, args) return {redis.call('incr', 'n'), keys, args} end";
  const Words libraries = {library("a", "('f', " + writer + ")"),
                           library("b", "('F', " + writer + ")"),
                           library("a", "{function_name = 'g', callback = " + writer +
                                            ", flags = {'no-writes'}, description = 'd'}"),
                           library("c", "('-', " + writer + ")"),
                           library("c", "{callback = 1}"),
                           library("c", "(math)"),
                           library("c", "("),
                           library("?", "()"),
                           "#!lua name=c\n",
                           "#!lua\n",
                           "#!lua name=c",
                           "return 1"};
  const Words counts = {"0", "1", "2", "-1", "x", "9223372036854775807"},
              modes = {"sync", "ASYNC", "x"};
  const std::vector<std::vector<Words>> forms = {
      {{"EVAL", "EVAL_RO"}, {"return ARGV"}, counts, {"a"}},
      {{"EVALSHA", "EVALSHA_RO"}, {sha1, sha1, "", std::string(40, '0')}, counts, {"a"}},
      {{"FCALL", "FCALL_RO"}, {"f", "G", ""}, counts, {"a"}},
      {{"SCRIPT"}, {"EXISTS"}, {sha1}, {"x"}},
      {{"SCRIPT", "FUNCTION"}, {"FLUSH"}, modes},
      {{"SCRIPT", "FUNCTION"}, {"KILL"}},
      {{"FUNCTION"}, {"LOAD"}, libraries},
      {{"FUNCTION"}, {"LOAD"}, {"REPLACE", "replace", "x"}, libraries},
      {{"FUNCTION"}, {"DELETE"}, {"a", "A", "c"}},
      {{"FUNCTION"}, {"LIST"}, {"LIBRARYNAME"}, {"a", "B*"}, {"WITHCODE", "x"}},
      {{"FUNCTION"}, {"RESTORE"}, {"", "damaged payload"}, {"FLUSH", "x"}},
      {{"FUNCTION"}, {"STATS"}}};
  Random random(static_cast<uint64_t>(GetParam()));
  std::vector<Words> commands = {{"SCRIPT", "FLUSH"}};
  while (commands.size() < 1'500) {
    Words& words = commands.emplace_back();
    for (const Words& choices : forms[random.below(forms.size())])
      words.push_back(choices[random.below(choices.size())]);
  }
  compare(commands);
}

TEST_P(RedisScripts, EachRestoresTheDumpOfTheOther) {
  compare({{"FUNCTION", "LOAD",
            "#!lua name=a\nredis.register_function('f', function() return '" +
                std::string(500, 'x') + "' end)"}});
  for (const std::string& dump :
       {ours({"FUNCTION", "DUMP"}).text, theirs({"FUNCTION", "DUMP"}).text}) {
    compare({{"FUNCTION", "RESTORE", dump},
             {"FUNCTION", "RESTORE", dump, "REPLACE"},
             {"FUNCTION", "FLUSH"},
             {"FUNCTION", "RESTORE", dump},
             {"FCALL", "f", "0"}});
    EXPECT_EQ(ours({"FCALL", "f", "0"}).text.size(), 500u);
  }
}

INSTANTIATE_TEST_SUITE_P(Protocols, RedisScripts, testing::Values(2, 3));

}  // namespace
}  // namespace coterie::state
