// The lookups of a CommandTable, and the definitions of the state machine. That they agree with
// Redis is tested where all commands are joined: server/connection/command_table_test.cc.
#include "coterie/server/state/execution/command_table.h"

#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/entry.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/search/words.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/sharding/parallel_commit.h"

namespace coterie::state {
namespace {

// Names of every form, and more of them than fit into a byte.
class ManyCommands {
 public:
  ManyCommands() {
    const std::string_view special[] = {"x",
                                        "eval_ro",
                                        "no-evict",
                                        "pfadd2",
                                        "georadiusbymembe",
                                        "georadiusbymember",
                                        "georadiusbymember_ro",
                                        "abcdefghijklmnopqrstuvwxyz012345"};
    names_.insert(std::begin(special), std::end(special));
    for (int i = 0; i < 600; ++i) names_.insert("command" + std::to_string(i));
    uint16_t number = UINT16_MAX;
    for (const std::string& name : names_)
      definitions_.push_back({.number = number--, .name = name, .arity = 1});
  }
  const std::set<std::string>& names() const { return names_; }
  CommandTable::Part definitions() const { return definitions_; }

 private:
  std::set<std::string> names_;
  std::vector<CommandDefinition> definitions_;
};

TEST(CommandTable, FindsNamesInAnyCaseAndNothingElse) {
  const ManyCommands commands;
  const CommandTable::Part parts[] = {commands.definitions()};
  const CommandTable table(parts);
  EXPECT_EQ(table.all().size(), commands.names().size());
  for (const CommandDefinition& command : commands.definitions()) {
    const std::string name(command.name);
    EXPECT_EQ(table.find(name), &command);
    EXPECT_EQ(table.find(search::upper_case(name)), &command);
    EXPECT_EQ(table.by_number(command.number), &command);
    EXPECT_EQ(table.find(name + '\0'), nullptr);
    for (size_t i = 0; i < name.size(); ++i) {
      // One bit changed: another letter's case, or no name.
      for (int bit = 0; bit < 8; ++bit) {
        std::string near = name;
        near[i] = static_cast<char>(near[i] ^ (1 << bit));
        const bool letter = name[i] >= 'a' && name[i] <= 'z';
        const CommandDefinition* found = table.find(near);
        if (letter && bit == 5) {
          EXPECT_EQ(found, &command) << near;
        } else {
          EXPECT_EQ(found != nullptr, commands.names().contains(near)) << near;
        }
      }
    }
  }
  EXPECT_EQ(table.find(""), nullptr);
  EXPECT_EQ(table.find(std::string(33, 'a')), nullptr);
  EXPECT_EQ(table.find(std::string(100'000, 'a')), nullptr);
}

TEST(CommandTable, FindsSubcommandsByNameAndNumber) {
  static constexpr CommandDefinition subcommands[] = {
      {.number = 21, .name = "xgroup|create", .arity = -5},
      {.number = 22, .name = "xgroup|create-consumer", .arity = 5},
      help_of("xgroup|help")};
  static constexpr CommandDefinition group[] = {
      {.number = 20, .name = "xgroup", .arity = -2, .subcommands = subcommands}};
  const CommandTable::Part parts[] = {group};
  const CommandTable table(parts);
  const std::string_view create[] = {"XGROUP", "Create", "stream"}, unknown[] = {"XGROUP", "cre"},
                         alone[] = {"xgroup"}, other[] = {"xgrou", "create"};
  EXPECT_EQ(table.find(create), &subcommands[0]);
  EXPECT_EQ(table.find(unknown), &group[0]);
  EXPECT_EQ(table.find(alone), &group[0]);
  EXPECT_EQ(table.find(other), nullptr);
  EXPECT_EQ(table.find("xgroup|create"), nullptr);
  EXPECT_EQ(table.by_number(22), &subcommands[1]);
  EXPECT_EQ(table.all().size(), 1u);
  EXPECT_EQ(subcommands[0].name_words, 2);
  EXPECT_EQ(group[0].name_words, 1);
}

TEST(CommandTable, ADefinitionTakesThePlaceOfAName) {
  static constexpr CommandDefinition name_alone[] = {{.number = 20, .name = "ping", .arity = -1}};
  static constexpr CommandDefinition data[] = {
      {.number = 20, .name = "ping", .arity = -1, .flags = flag_readonly}};
  const CommandTable::Part beneath[] = {name_alone}, above[] = {data};
  const CommandTable lower(beneath), joined(above, &lower);
  EXPECT_EQ(joined.find("ping"), &data[0]);
  EXPECT_EQ(joined.by_number(20), &data[0]);
  EXPECT_EQ(joined.all().size(), 1u);
  EXPECT_EQ(lower.find("ping"), &name_alone[0]);
  EXPECT_DEATH(CommandTable(beneath, &joined), "");
}

TEST(CommandTable, ClassesAgreeWithFlags) {
  for (const CommandDefinition* command : all_commands()) {
    const bool writes = (command->flags & flag_write) != 0;
    const bool reads = (command->flags & flag_readonly) != 0;
    EXPECT_FALSE(writes && reads) << command->name;
    // Requests to a group wait for locks.
    const bool to_group = command->number == number::routed ||
                          command->number == number::shard_operation ||
                          command->number == number::parallel_commit;
    EXPECT_EQ(command->kind == CommandClass::blocking || to_group, command->has(flag_blocking))
        << command->name;
    if (command->kind == CommandClass::read) {
      EXPECT_TRUE(reads) << command->name;
    }
    if (writes && command->kind != CommandClass::internal) {
      EXPECT_TRUE(command->kind == CommandClass::write || command->kind == CommandClass::blocking)
          << command->name;
    }
  }
}

TEST(CommandTable, EveryDataCommandHasAFunctionAndALevelThatIsKnown) {
  for (const CommandDefinition* command : all_commands()) {
    const bool core = command->number == number::once || command->number == number::fence;
    const bool data = command->kind == CommandClass::read || command->kind == CommandClass::write ||
                      command->kind == CommandClass::blocking;
    const bool of_search =
        replay::first_level_of_command(command->name) == first_level_of(Old::search);
    const bool step =
        command->kind == CommandClass::internal &&
        (of_search || command->name.starts_with("standby-") || command->name == "claim-events");
    EXPECT_EQ(command->run != nullptr, (data && !core) || step) << command->name;
    EXPECT_EQ(command_by_number(command->number), command);
    EXPECT_EQ(find_command(command->name),
              command->kind == CommandClass::internal ? nullptr : command);
    EXPECT_LE(command->feature_level, feature_level_known) << command->name;
  }
  EXPECT_EQ(command_by_number(UINT16_MAX), nullptr);
}

TEST(CommandTable, TheReachOfACommandWithoutKeysIsNotGuessed) {
  for (const uint32_t flags : {flag_readonly, flag_write, flag_blocking}) {
    const CommandDefinition keyless{.name = "new", .flags = flags};
    const CommandDefinition with_key{.name = "new", .flags = flags, .keys = one_key<key_rw>};
    EXPECT_EQ(keyless.reach, Reach::unsupported);
    EXPECT_EQ(with_key.reach, Reach::keys);
  }
}

TEST(CommandTable, EveryCommandOfClientsCanBeRouted) {
  for (uint16_t n = 1; n < UINT16_MAX; ++n) {
    const CommandDefinition* command = command_by_number(n);
    if (command == nullptr || command->kind == CommandClass::internal) continue;
    EXPECT_NE(command->reach, Reach::unsupported) << command->name << " must set `reach`";
    EXPECT_LT(n, number::routed) << command->name << " has a number that is reserved for sharding";
    if (command->reach == Reach::everything && !command->has(flag_write)) {
      EXPECT_NE(command->split, Split::none) << command->name << " must set `split`";
    }
  }
}

TEST(CommandTable, ArityCountsTheName) {
  EXPECT_TRUE(arity_fits(*find_command("get"), 2));
  EXPECT_FALSE(arity_fits(*find_command("get"), 1));
  EXPECT_FALSE(arity_fits(*find_command("get"), 3));
  EXPECT_TRUE(arity_fits(*find_command("set"), 3));
  EXPECT_TRUE(arity_fits(*find_command("set"), 9));
  EXPECT_FALSE(arity_fits(*find_command("set"), 2));
}

}  // namespace
}  // namespace coterie::state
