// The tables of old commands and options fit today's definitions.
#include "coterie/server/state/replay/old_commands.h"

#include <map>
#include <set>

#include <gtest/gtest.h>

#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

// A command that is renamed without its row, or is new and states no level, would count for level 1.
TEST(OldCommands, EachLevelKeepsItsCommands) {
  std::set<const CommandDefinition*> all(all_commands().begin(), all_commands().end());
  for (const CommandDefinition* command : all_commands()) {
    for (const CommandDefinition& subcommand : command->subcommands) all.insert(&subcommand);
  }
  std::map<int, int> counts;
  for (const CommandDefinition* command : all) {
    if (is_known_at(*command, baseline_level))
      ++counts[replay::first_level_of_command(command->name)];
  }
  const std::map<int, int> released = {{1, 110}, {3, 75}, {4, 93},  {5, 10}, {6, 2},
                                       {7, 4},   {8, 39}, {9, 5},   {10, 3}, {11, 1},
                                       {13, 10}, {14, 1}, {16, 35}, {18, 13}};
  EXPECT_EQ(counts, released);
}

TEST(OldCommands, AKeyOrValueIsNotTakenForALaterOption) {
  const auto place = [](std::string_view command, const std::vector<std::string_view>& args) {
    return replay::place_of_later_option(command, args, 3);
  };
  EXPECT_EQ(place("set", {"ifne", "ifne", "IFEQ", "ifne"}), std::nullopt);
  EXPECT_EQ(place("set", {"k", "v", "EX", "1", "ifne", "v"}), 4u);
  EXPECT_EQ(place("xadd", {"k", "*", "acked", "1"}), std::nullopt);
  EXPECT_EQ(place("xadd", {"k", "MAXLEN", "~", "5", "acked", "*", "f", "1"}), 4u);
  EXPECT_EQ(place("zunion", {"2", "aggregate", "count"}), std::nullopt);
  EXPECT_EQ(place("zunion", {"2", "a", "b", "WEIGHTS", "1", "2", "aggregate", "count"}), 7u);
  EXPECT_EQ(place("zunion", {"9223372036854775807", "count"}), std::nullopt);
}

}  // namespace
}  // namespace coterie::state
