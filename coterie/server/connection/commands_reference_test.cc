// docs/reference/commands.md is written from the definitions of the commands, and so is the list of
// their syntax from which test_extreme_arguments.py draws. COTERIE_REWRITE=1 writes both anew.
#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "coterie/base/test_golden.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/commands/traits.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::server {
namespace {

using state::CommandClass;
using state::CommandDefinition;

struct Group {
  std::string_view name, title;
  bool shows_syntax = false;  // because its commands lack options that Redis has
};
constexpr Group groups[] = {
    {"string", "Strings"},
    {"generic", "Keys of any type"},
    {"list", "Lists"},
    {"bitmap", "Bitmaps"},
    {"hash", "Hashes"},
    {"set", "Sets"},
    {"sorted-set", "Sorted sets"},
    {"stream", "Streams"},
    {"json", "JSON documents"},
    {"search", "Search", true},
    {"vector-set", "Vector sets", true},
    {"bloom", "Bloom filters"},
    {"hyperloglog", "HyperLogLog"},
    {"geo", "Geospatial indexes"},
    {"pubsub", "Publish and subscribe"},
    {"scripting", "Scripts and functions"},
    {"transactions", "Transactions"},
    {"coterie", "Coterie's own"},
    {"connection", "Connection"},
    {"server", "Server and cluster"},
};

// A command with subcommands has no class, because each of those has its own.
std::string_view class_of(const CommandDefinition& command) {
  if (!command.subcommands.empty()) return "With subcommands";
  switch (command.kind) {
    case CommandClass::read:
      return "Read";
    case CommandClass::write:
      return "Write";
    case CommandClass::blocking:
      return "Write, and may wait";
    case CommandClass::connection:
      return "Connection";
    case CommandClass::cluster:
      return "Cluster";
    case CommandClass::internal:
      return "Internal";
  }
  return {};
}

std::string syntax_of(const CommandDefinition& command) {
  return fmt::format("{}{}{}", upper_case(command.name), command.arguments.empty() ? "" : " ",
                     command.arguments);
}

bool is_listed(const CommandDefinition& command) {
  return command.kind != CommandClass::internal && !command.summary.starts_with("Refused");
}

// The list item for one class of a group, or nothing.
std::string item(const Group& group, std::string_view title) {
  std::vector<std::string> names;
  for (const CommandDefinition* command : command_table().all()) {
    if (is_listed(*command) && class_of(*command) == title &&
        name_of(command->family) == group.name)
      names.push_back(group.shows_syntax ? syntax_of(*command) : upper_case(command->name));
  }
  if (names.empty()) return {};
  std::ranges::sort(names);
  return group.shows_syntax ? fmt::format("- {}:\n  - `{}`\n", title, fmt::join(names, "`\n  - `"))
                            : fmt::format("- {}: `{}`\n", title, fmt::join(names, "`, `"));
}

// tests/engines/test_redis_cluster.py reads these lists.
std::string cluster_port_section() {
  std::vector<std::string> shares, changes;
  for (const CommandDefinition* command : commands_and_subcommands()) {
    if (command->at_cluster_port == state::AtClusterPort::whole_cluster) continue;
    std::string name = upper_case(command->name);
    std::ranges::replace(name, '|', ' ');
    (command->at_cluster_port == state::AtClusterPort::own_share ? shares : changes)
        .push_back(name);
  }
  std::ranges::sort(shares);
  std::ranges::sort(changes);
  return fmt::format(
      "\n## At the cluster port\n\n"
      "At the [cluster port](../develop/cluster-port.md#what-a-command-means), all commands mean "
      "the same as at the ordinary port, except these.\n\n"
      "- This node's share: `{}`\n- A change that may be repeated: `{}`\n",
      fmt::join(shares, "`, `"), fmt::join(changes, "`, `"));
}

std::string page() {
  std::string text =
      "# Commands\n\n"
      "These are all commands, by family. They take the same arguments and give the same replies "
      "as in Redis, except for the\n[differences](differences-from-redis.md). Each of "
      "[Coterie's own commands](commands/README.md) has a page. `COMMAND DOCS name` shows the\n"
      "arguments of any command, and `HELP`, as in `CLIENT HELP`, lists subcommands. This page is "
      "[generated](README.md#generated-pages).\n\n"
      "| class | where the command is executed |\n|---|---|\n"
      "| read | on the client's node. It is linearizable unless the client has sent `READONLY` |\n"
      "| write | through the log. The reply means that a majority has it on disk |\n"
      "| connection | by the connection alone |\n"
      "| cluster | by the node, about itself or the cluster |\n";
  for (const Group& group : groups) {
    text += fmt::format("\n## {}\n\n", group.title);
    if (group.shows_syntax) text += "These have only some of Redis' options.\n\n";
    for (const char* title :
         {"Read", "Write", "Write, and may wait", "Connection", "Cluster", "With subcommands"})
      text += item(group, title);
  }
  return text + cluster_port_section();
}

TEST(CommandsReference, IsUpToDate) { expect_golden("docs/reference/commands.md", page()); }

TEST(CommandsReference, TheListOfSyntaxIsUpToDate) {
  std::string text;
  for (const Group& group : groups) {
    for (const CommandDefinition* command : command_table().all()) {
      if (command->kind != CommandClass::internal && name_of(command->family) == group.name)
        text += fmt::format("{}\t{}\n", group.title, syntax_of(*command));
    }
  }
  expect_golden("tests/golden/command_syntax.txt", text);
}

TEST(CommandsReference, HasEveryPublicCommand) {
  const std::string text = page();
  for (const CommandDefinition* command : command_table().all()) {
    if (!is_listed(*command)) continue;
    EXPECT_TRUE(text.find("`" + upper_case(command->name) + "`") != std::string::npos ||
                text.find("`" + syntax_of(*command) + "`") != std::string::npos)
        << command->name << " is in no group of the page";
  }
}

}  // namespace
}  // namespace coterie::server
