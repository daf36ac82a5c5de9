// What Redis tells about a command beyond what is needed to execute it: its ACL categories, tips
// for clients that spread commands over shards (https://redis.io/docs/reference/command-tips/), and
// the structure of its arguments (https://redis.io/docs/reference/command-arguments/). All of it
// follows from the definition, and is compared with Redis in command_table_test.cc.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "coterie/server/state/execution/command.h"

namespace coterie::server {

// In COMMAND INFO and DOCS: each name brings up to some kilobytes, made within one turn.
inline constexpr size_t commands_named_max = 1'024;

// All that a client may send, each followed by its subcommands.
std::vector<const state::CommandDefinition*> commands_and_subcommands();

// A subcommand is of the group of its command.
std::string_view group_of(const state::CommandDefinition& command);

std::span<const std::string_view> acl_categories();
// `category`: one of acl_categories().
bool in_category(const state::CommandDefinition& command, std::string_view category);
// The one of acl_categories() of that name, in any case; empty: none.
std::string_view find_category(std::string_view name);

std::vector<std::string_view> tips_of(const state::CommandDefinition& command);

struct Argument {
  enum class Type { value, token, block, one_of };

  Type type = Type::value;
  std::string_view name = {};   // of a value
  std::string_view token = {};  // the keyword that stands before it, or alone
  bool optional = false;
  bool multiple = false;
  std::vector<Argument> parts = {};

  bool operator==(const Argument&) const = default;
};

// From CommandDefinition::arguments: "key [NX | XX] score member [score member ...]". The result
// holds views into `syntax`. Takes any text; it is only ever given that of a definition.
std::vector<Argument> parse_arguments(std::string_view syntax);

}  // namespace coterie::server
