// The check of a request, where Redis cannot serve as the reference: Coterie's own commands, the
// requests whose keys Redis 7.0 gets wrong, the cost of patterns, and what is part of the format.
#include "coterie/server/state/execution/permission.h"

#include <map>
#include <sstream>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/test_golden.h"
#include "coterie/server/state/acl/rules.h"
#include "coterie/server/state/testing/command_runner.h"
#include "coterie/server/state/testing/redis_command_maker.h"
#include "coterie/server/state/testing/redis_data_maker.h"
#include "coterie/server/state/testing/redis_stream_maker.h"
#include "coterie/server/state/testing/words.h"

namespace coterie::state {
namespace {

// "OK", or the reason and the object: "key b".
std::string verdict_of(const std::string& rules, const std::string& request,
                       uint16_t feature_level = feature_level_known) {
  const std::vector<std::string> texts = words_of(request);
  const std::vector<std::string_view> words(texts.begin(), texts.end());
  const CommandDefinition& command = *command_table().find(words);
  const Permission permission =
      check_permission(acl::parse_user(rules).value(), command_table(), command,
                       std::span(words).subspan(command.name_words), feature_level);
  if (permission.allowed()) return "OK";
  if (permission.denial > Denial::channel) return permission_error(permission);
  return fmt::format("{} {}", denial_reason(permission), permission.object);
}

TEST(Permissions, OnceAndFenceNeedTheirOwnAndThoseOfTheCommandInside) {
  EXPECT_EQ(verdict_of("~a* +once +fence +set", "ONCE c 1 FENCE a-lock 7 SET a v"), "OK");
  EXPECT_EQ(verdict_of("~a* +fence +set", "ONCE c 1 FENCE a-lock 7 SET a v"), "command once");
  EXPECT_EQ(verdict_of("~a* +once +set", "ONCE c 1 FENCE a-lock 7 SET a v"), "command fence");
  EXPECT_EQ(verdict_of("~a* +once +fence", "ONCE c 1 FENCE a-lock 7 SET a v"), "command set");
  EXPECT_EQ(verdict_of("~a* +@all", "ONCE c 1 FENCE a-lock 7 SET b v"), "key b");
  EXPECT_EQ(verdict_of("~a* +@all", "ONCE c 1 XGROUP DESTROY b group"), "key b");
  EXPECT_EQ(verdict_of("&a* +@all", "ONCE c 1 PUBLISH b text"), "channel b");
}

TEST(Permissions, TheResourceOfFenceIsAKeyThatIsWritten) {
  EXPECT_EQ(verdict_of("~a* +@all", "FENCE b-lock 7 SET a v"), "key b-lock");
  EXPECT_EQ(verdict_of("%R~a* +@all", "FENCE a-lock 7 GET a"), "key a-lock");
}

// An older version does not know the command, and all versions must give the same reply.
TEST(Permissions, ACommandOfALaterLevelIsLeftToBeRefusedAsUnknown) {
  EXPECT_EQ(verdict_of("+once", "ONCE c 1 SORT a", 3), "OK");
  EXPECT_EQ(verdict_of("+once", "ONCE c 1 SORT a", 4), "command sort");
}

TEST(Permissions, KeywordsDoNotHideKeys) {
  const std::string rules = "~a* ~STREAMS ~COUNT +@all";
  EXPECT_EQ(verdict_of(rules, "GEORADIUS a 0 0 1 m STORE a2 STORE b"), "key b");
  EXPECT_EQ(verdict_of(rules, "GEORADIUSBYMEMBER a STORE 1 m STOREDIST a2 STOREDIST b"), "key b");
  EXPECT_EQ(verdict_of(rules, "SORT a STORE a2 STORE b"), "key b");
  EXPECT_EQ(verdict_of(rules, "SORT a STORE LIMIT STORE b"), "key b");
  EXPECT_EQ(verdict_of(rules, "XREAD STREAMS STREAMS b 0 0"), "key b");
  EXPECT_EQ(verdict_of(rules, "XREADGROUP GROUP STREAMS STREAMS STREAMS a >"), "OK");
  EXPECT_EQ(verdict_of(rules, "XREADGROUP COUNT 1 GROUP STREAMS a STREAMS b >"), "key b");
  EXPECT_EQ(verdict_of(rules, "XREADGROUP NOACK NOACK NOACK GROUP STREAMS a STREAMS b >"), "key b");
  EXPECT_EQ(verdict_of(rules, "PFMERGE b"), "key b");
}

TEST(Permissions, SortByAndGetMustBeAllowedToReadEveryKey) {
  const std::string by = "ERR BY option of SORT denied due to insufficient ACL permissions.";
  const std::string get = "ERR GET option of SORT denied due to insufficient ACL permissions.";
  EXPECT_EQ(verdict_of("~a ~w* +@all", "SORT a BY w*"), by);
  EXPECT_EQ(verdict_of("~a %W~* +@all", "SORT_RO a LIMIT 0 1 GET w*"), get);
  EXPECT_EQ(verdict_of("~a +@all (~* +get)", "SORT_RO a BY w*"), by);
  EXPECT_EQ(verdict_of("~a +@all", "SORT a BY nosort"), "OK");
  EXPECT_EQ(verdict_of("~a +@all (%R~* +sort)", "SORT a BY w* GET w*"), "OK");
}

TEST(Permissions, MatchingHasABudget) {
  const std::string key(1 << 20, 'a'), costly = "~*" + std::string(100, 'a') + "b";
  EXPECT_TRUE(verdict_of(costly + " +get", "GET " + key).starts_with("NOPERM matching"));
  EXPECT_EQ(verdict_of(costly + " +get", "GET " + key.substr(0, 1'000) + "b"), "OK");
  EXPECT_EQ(verdict_of("~aaa* +get", "GET " + key), "OK");
}

TEST(Permissions, MissingArgumentsAreNotSearchedForKeys) {
  const acl::User user = acl::parse_user("+@all").value();
  for (const CommandDefinition* command : all_commands()) {
    if (command->kind == CommandClass::internal) continue;
    EXPECT_TRUE(check_permission(user, command_table(), *command, {}).allowed()) << command->name;
  }
}

// What each command needs of its keys in a request of ten arguments, and its categories.
std::string row_of(const CommandDefinition& command) {
  std::string row(command.name);
  for (const std::string_view category : acl::category_names) {
    if ((command_table().categories_of(command) & acl::category_bit(category)) != 0)
      row += fmt::format(" @{}", category);
  }
  const std::vector<std::string_view> args(10, "2");
  for (const ArgumentRun& run : keys_of_request(command, args).keys) {
    constexpr std::string_view needs[] = {"any", "R", "W", "RW"};
    for (size_t i = 0; i < run.count; ++i)
      row += fmt::format(" {}:{}", run.first + i * run.step, needs[static_cast<int>(run.needed)]);
  }
  return row;
}

// They decide when entries are applied. COTERIE_REWRITE=1 adds new commands, and changes no row.
TEST(Permissions, CategoriesAndKeysOfCommandsNeverChange) {
  const std::string path = "tests/golden/command_permissions.txt";
  std::map<std::string, std::string> rows;
  for (uint32_t number = 1; number <= UINT16_MAX; ++number) {
    const CommandDefinition* command = command_by_number(static_cast<uint16_t>(number));
    if (command == nullptr || command->kind == CommandClass::internal ||
        (command->kind == CommandClass::connection && command->family == Family::none))
      continue;
    rows[std::string(command->name)] = row_of(*command);
  }
  std::istringstream pinned(file_text(source_path(path)));
  for (std::string row; std::getline(pinned, row);)
    ASSERT_EQ(rows[row.substr(0, row.find(' '))], row) << "a change needs a new feature level";
  std::string text;
  for (const auto& [name, row] : rows) text += row + "\n";
  expect_golden(path, text);
}

// Each key holds a word that no command of the generators has.
void fill_with_secret(CommandRunner& runner, const std::string& key, uint64_t type) {
  const std::string secret = "secret-of-" + key + ";";
  const std::vector<CommandRunner::Words> fillings = {
      {"SET", key, secret},       {"RPUSH", key, secret, secret},
      {"SADD", key, secret},      {"HSET", key, "m1", secret},
      {"ZADD", key, "1", secret}, {"XADD", key, "5-5", "f", secret}};
  runner.run(fillings[type % fillings.size()]);
}

TEST(Permissions, DataLeaveAKeyOnlyIfReadingItIsChecked) {
  Random random(1);
  RedisCommandMaker basic(1);
  RedisDataMaker others(random);
  RedisStreamMaker streams(random);
  std::vector<CommandRunner::Words> commands;
  while (commands.size() < 6'000) {
    basic.add(commands);
    others.add(commands);
    commands.push_back(streams.next());
  }
  size_t answered_with_data = 0;
  for (const CommandRunner::Words& words : commands) {
    const CommandDefinition* command = find_command(words[0]);
    if (command == nullptr || command->run == nullptr || !arity_fits(*command, words.size()))
      continue;
    const std::vector<std::string_view> args(words.begin() + 1, words.end());
    const RequestKeys checked = keys_of_request(*command, args);
    if (checked.lookups != RequestKeys::Lookups::none) continue;
    std::map<std::string, bool> readable;
    for (const ArgumentRun& run : checked.keys) {
      for (size_t i = 0; i < run.count; ++i)
        readable[words[1 + run.first + i * run.step]] |= acl::grants(run.needed, acl::Access::read);
    }
    CommandRunner runner;
    const uint64_t type = random.next();
    for (const auto& [key, reads] : readable) fill_with_secret(runner, key, type);
    const std::string reply = runner.run(words);
    answered_with_data += reply.find("secret-of-") != reply.npos ? 1u : 0u;
    for (const auto& [key, reads] : readable) {
      if (reads) continue;
      std::string elsewhere = reply;
      for (const auto& other : readable)
        elsewhere += other.first == key ? "" : runner.run({"DUMP", other.first});
      ASSERT_EQ(elsewhere.find("secret-of-" + key + ";"), elsewhere.npos)
          << words[0] << " of " << key;
    }
  }
  EXPECT_GT(answered_with_data, 50u);
}

TEST(PermissionsDeathTest, ACommandThatTouchesAnUncheckedKeyEndsTheTests) {
  const auto run_as = [](std::string_view declared, std::string_view real) {
    Keyspace keyspace;
    Revision revision;
    const std::string_view args[] = {"a", "b"};
    ReplyBuilder reply;
    Execution execution({.keyspace = &keyspace,
                         .writable = &keyspace,
                         .revision = &revision,
                         .serving_key = {},
                         .chance = {}},
                        *find_command(declared), 0, args, reply);
    find_command(real)->run(execution);
  };
  EXPECT_DEATH(run_as("get", "exists"), "key 'b', which is read by 'get'");
  EXPECT_DEATH(run_as("mget", "set"), "key 'a', which is changed by 'mget'");
}

}  // namespace
}  // namespace coterie::state
