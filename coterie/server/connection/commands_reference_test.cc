// docs/reference/commands.md is written from the definitions of the commands. The test fails when
// the page is stale; with COTERIE_REWRITE=1 it writes it anew.
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/test_golden.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::server {
namespace {

using state::CommandClass;
using state::CommandDefinition;

struct Group {
  std::string_view name, title;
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
    {"search", "Search"},
    {"vector-set", "Vector sets"},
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

std::string class_name(CommandClass kind) {
  switch (kind) {
    case CommandClass::connection:
      return "connection";
    case CommandClass::read:
      return "read";
    case CommandClass::write:
      return "write";
    case CommandClass::blocking:
      return "write, may wait";
    case CommandClass::cluster:
      return "cluster";
    case CommandClass::internal:
      return "internal";
  }
  return {};
}

// A | within a cell would end it.
std::string cell(std::string_view text) {
  std::string escaped;
  for (char c : text) escaped += c == '|' ? std::string("\\|") : std::string(1, c);
  return escaped;
}

std::string upper_of(std::string_view name) {
  std::string upper(name);
  for (char& c : upper) c = static_cast<char>(c >= 'a' && c <= 'z' ? c - 32 : c);
  return upper;
}

std::string page() {
  std::string text =
      "# Commands\n\n"
      "Replies and errors are those of Redis 7; what differs is listed in "
      "[differences from Redis](differences-from-redis.md).\n\n"
      "The class says where a command is executed. *read*: on the node that you are connected to, "
      "linearizable unless\n"
      "the client has sent `READONLY`. *write*: through the log; the reply means that a majority "
      "has it "
      "on disk.\n"
      "*connection*: by the connection alone. *cluster*: by the node, about itself or the "
      "cluster.\n\n"
      "A test generates this page from the definitions of the commands "
      "([HACKING](../internals/HACKING.md)):\n"
      "`COTERIE_REWRITE=1 build/release/connection_test --gtest_filter='CommandsReference.*'`.\n";
  for (const Group& group : groups) {
    text +=
        fmt::format("\n## {}\n\n| command | what it does | class |\n|---|---|---|\n", group.title);
    for (const CommandDefinition* command : command_table().all()) {
      if (command->kind == CommandClass::internal || name_of(command->family) != group.name)
        continue;
      const std::string arguments =
          command->arguments.empty() ? "" : " " + cell(command->arguments);
      text += fmt::format("| `{}{}` | {} | {} |\n", upper_of(command->name), arguments,
                          cell(command->summary), class_name(command->kind));
    }
  }
  return text;
}

TEST(CommandsReference, IsUpToDate) { expect_golden("docs/reference/commands.md", page()); }

TEST(CommandsReference, HasEveryPublicCommand) {
  const std::string text = page();
  for (const CommandDefinition* command : command_table().all()) {
    if (command->kind == CommandClass::internal) continue;
    EXPECT_NE(text.find("| `" + upper_of(command->name)), std::string::npos)
        << command->name << " is in no group of the page";
  }
}

}  // namespace
}  // namespace coterie::server
