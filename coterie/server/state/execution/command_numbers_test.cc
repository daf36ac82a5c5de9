// docs/formats/commands.md is written from the definitions of the commands, and holds them to it: a
// number that stands there stands in logs. With COTERIE_REWRITE=1 new ones are added.
#include <cstdio>
#include <sstream>
#include <string>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/test_golden.h"
#include "coterie/base/test_paths.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::state {
namespace {

std::string numbers_page() {
  std::string text =
      "# Command numbers\n\n"
      "An entry names a command by its number (batch.md). A number is never given to another "
      "command, not even\n"
      "when its own is gone, and never changes its meaning: old logs are read with it. This page "
      "is written by the\n"
      "tests of the command table, which refuse to change a row.\n\n"
      "| number | command |\n|---|---|\n";
  for (uint32_t number = 1; number <= UINT16_MAX; ++number) {
    const CommandDefinition* command = command_by_number(static_cast<uint16_t>(number));
    if (command != nullptr && command->kind != CommandClass::connection)
      text += fmt::format("| {} | {} |\n", number, command->name);
  }
  return text;
}

TEST(CommandNumbers, AreNeverChanged) {
  std::istringstream rows(file_text(source_path("docs/formats/commands.md")));
  int seen = 0;
  for (std::string line; std::getline(rows, line);) {
    unsigned number = 0;
    char name[64] = {};
    if (std::sscanf(line.c_str(), "| %u | %63s |", &number, name) != 2) continue;
    const CommandDefinition* command = command_by_number(static_cast<uint16_t>(number));
    ASSERT_NE(command, nullptr) << "command " << number << " (" << name << ") stands in old logs";
    ASSERT_EQ(command->name, name)
        << "number " << number << " stands in old logs for another command";
    ++seen;
  }
  EXPECT_GT(seen, 50);
  expect_golden("docs/formats/commands.md", numbers_page());
}

}  // namespace
}  // namespace coterie::state
