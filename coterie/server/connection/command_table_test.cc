// All commands that a client may send: that each is carried out somewhere, and that COMMAND
// describes them as a real Redis does.
#include <algorithm>
#include <map>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/testing/test_client.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/testing/redis_server.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::server {
namespace {

using state::CommandDefinition;
using state::ReplyValue;

void expect_carried_out(const CommandDefinition& command) {
  const bool is_help = command.name.ends_with("|help");
  if (is_local(command)) {
    EXPECT_EQ(command.local != nullptr, !is_help && command.subcommands.empty()) << command.name;
    EXPECT_EQ(command.run, nullptr) << command.name;
  }
  EXPECT_NE(command.arity, 0) << command.name;
  EXPECT_EQ(command.summary.find('\n') != command.summary.npos && command.name_words == 1, false)
      << command.name;
}

TEST(AllCommands, EachIsCarriedOutSomewhere) {
  for (const CommandDefinition* command : command_table().all()) {
    if (command->name != "command") expect_carried_out(*command);
    EXPECT_FALSE(command->summary.empty()) << command->name;
    for (const CommandDefinition& subcommand : command->subcommands) {
      expect_carried_out(subcommand);
      EXPECT_TRUE(subcommand.name.starts_with(std::string(command->name) + "|"));
      EXPECT_FALSE(subcommand.name.ends_with("|help") &&
                   &subcommand != &command->subcommands.back());
    }
  }
}

// What the state machine knows of them by name alone stands in the answers of old logs.
TEST(AllCommands, ThoseTheStateKnowsByNameAreStillThere) {
  for (const CommandDefinition* known : state::all_commands()) {
    const CommandDefinition* command = command_table().by_number(known->number);
    ASSERT_NE(command, nullptr) << known->name;
    EXPECT_EQ(command->name, known->name);
    EXPECT_EQ(command->arity, known->arity) << known->name;
  }
}

TEST(AllCommands, TheKeysOfOnceAndFenceAreThoseOfTheCommandWithin) {
  FakeNode node;
  TestClient client(node.hub);
  const auto keys = [&](const std::string& words) {
    client.send("COMMAND GETKEYS " + words + "\r\n");
    return client.take();
  };
  EXPECT_EQ(keys("FENCE lock 7 SET k v"), "*1\r\n$1\r\nk\r\n");
  EXPECT_EQ(keys("ONCE me 1 FENCE lock 7 MSET a 1 b 2"), "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  EXPECT_EQ(keys("ONCE me 1 XGROUP DESTROY s g"), "*1\r\n$1\r\ns\r\n");
  EXPECT_EQ(keys("ONCE me 1 DBSIZE"), "-ERR The command has no key arguments\r\n");
  EXPECT_EQ(keys("ONCE me 1 SET k"), "-ERR Invalid number of arguments specified for command\r\n");
  for (const char* malformed : {"ONCE me", "ONCE me 1 NOSUCH k", "ONCE me 1 FENCE lock 7"})
    EXPECT_EQ(keys(malformed), "-ERR Invalid arguments specified for command\r\n") << malformed;
}

// Flags that Redis has and that say nothing here.
const std::set<std::string> other_flags = {"allow_busy",   "no_async_loading", "no_mandatory_keys",
                                           "skip_monitor", "skip_slowlog",     "asking"};

std::set<std::string> flags_in(const ReplyValue& reply) {
  std::set<std::string> flags;
  for (const ReplyValue& flag : reply.elements) {
    if (!other_flags.contains(flag.text)) flags.insert(flag.text);
  }
  return flags;
}

// Without the notes that Redis gives some.
std::string keys_in(const ReplyValue& reply) {
  std::string text;
  for (const ReplyValue& keys : reply.elements) {
    const bool notes = !keys.elements.empty() && keys.elements[0].text == "notes";
    for (size_t i = notes ? 2 : 0; i < keys.elements.size(); ++i) text += keys.elements[i].shown();
  }
  return text;
}

void expect_same_row(const ReplyValue& ours, const ReplyValue& theirs) {
  const std::string& name = ours.elements.at(0).text;
  ASSERT_GE(theirs.elements.size(), 10u) << name << " is unknown to Redis";
  EXPECT_EQ(name, theirs.elements[0].text);
  EXPECT_EQ(flags_in(ours.elements[2]), flags_in(theirs.elements[2])) << name;
  for (const size_t place : {1, 3, 4, 5}) {
    // Redis 7.0 wants an argument of the command in COMMAND GETKEYS, 7.2 does not.
    if (name.starts_with("command|getkeys") && place == 1) continue;
    EXPECT_EQ(ours.elements[place].text, theirs.elements[place].text) << name << " " << place;
  }
  EXPECT_EQ(flags_in(ours.elements[6]), flags_in(theirs.elements[6])) << name;
  static const std::set<std::string> other_tips_in_7_2 = {
      "acl|deluser",    "acl|save",      "acl|setuser", "client|setname", "config|resetstat",
      "config|rewrite", "latency|reset", "msetnx",      "randomkey",      "scan"};
  if (!other_tips_in_7_2.contains(name)) {
    EXPECT_EQ(flags_in(ours.elements[7]), flags_in(theirs.elements[7])) << name;
  }
  EXPECT_EQ(keys_in(ours.elements[8]), keys_in(theirs.elements[8])) << name;
}

TEST(AllCommands, AreToldAsRedisTellsThem) {
  if (!state::RedisServer::installed()) GTEST_SKIP() << "redis-server is not installed";
  const auto server = state::RedisServer::start();
  ASSERT_NE(server, nullptr);
  const auto redis = server->connect();
  ASSERT_NE(redis, nullptr);
  FakeNode node;
  TestClient client(node.hub);
  const std::set<std::string> of_redis_7_2 = {"client|no-touch",   "client|setinfo",
                                              "client|capa",       "client|maint_notifications",
                                              "cluster|myshardid", "script|show"};
  for (const CommandDefinition* command : command_table().all()) {
    if (command->kind == state::CommandClass::internal || name_of(command->family) == "coterie")
      continue;
    if (command->name == "waitaof" || command->name == "sentinel") continue;  // not in that server
    if (name_of(command->family) == "search") continue;                       // of a module
    // Newer than Redis 7.0: fields that expire, and the arity that WITHSCORE gives ZRANK.
    if (name_of(command->family) == "hash" && !is_known_at(*command, 3)) continue;
    if (state::replay::had_exact_arity(command->name, 3)) continue;
    if (command->name == "xcfgset" || command->name == "hotkeys") continue;  // of Redis 8.6
    if (!is_known_at(*command, 4)) continue;                                 // of Redis 8.2 to 8.8
    if (command->name == "digest" || command->name == "delex" || command->name == "msetex")
      continue;  // of Redis 8.4
    const std::vector<std::string> words = {"COMMAND", "INFO", std::string(command->name)};
    const ReplyValue ours = ReplyValue::parse(client.call(words)).elements.at(0);
    const ReplyValue theirs = ReplyValue::parse(redis->ask(words)).elements.at(0);
    expect_same_row(ours, theirs);
    std::map<std::string, ReplyValue> subcommands;
    for (const ReplyValue& row : theirs.elements.at(9).elements)
      subcommands[row.elements.at(0).text] = row;
    for (const ReplyValue& row : ours.elements.at(9).elements) {
      const std::string& name = row.elements.at(0).text;
      if (!of_redis_7_2.contains(name)) expect_same_row(row, subcommands[name]);
    }
  }
}

}  // namespace
}  // namespace coterie::server
