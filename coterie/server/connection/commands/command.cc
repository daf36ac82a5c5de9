// COMMAND: the command table, in the form in which Redis shows its own.
#include <algorithm>
#include <initializer_list>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/commands/traits.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/text/glob.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::KeyFlag;
using enum state::AclCategory;
using enum state::CommandTip;
using state::CommandDefinition;

struct FlagName {
  uint32_t flag;
  std::string_view name;
};

constexpr FlagName flag_names[] = {
    {flag_write, "write"},       {flag_readonly, "readonly"}, {flag_denyoom, "denyoom"},
    {flag_admin, "admin"},       {flag_pubsub, "pubsub"},     {flag_noscript, "noscript"},
    {flag_blocking, "blocking"}, {flag_loading, "loading"},   {flag_stale, "stale"},
    {flag_fast, "fast"},         {flag_no_auth, "no_auth"},   {flag_no_multi, "no_multi"},
};
constexpr FlagName key_flag_names[] = {
    {key_ro, "RO"},
    {key_rw, "RW"},
    {key_ow, "OW"},
    {key_rm, "RM"},
    {key_access, "access"},
    {key_update, "update"},
    {key_insert, "insert"},
    {key_delete, "delete"},
    {key_not_key, "not_key"},
    {key_incomplete, "incomplete"},
    {key_variable_flags, "variable_flags"},
};

std::vector<std::string_view> names_of(std::span<const FlagName> names, uint32_t flags) {
  std::vector<std::string_view> found;
  for (const FlagName& flag : names) {
    if ((flags & flag.flag) != 0) found.push_back(flag.name);
  }
  return found;
}

std::vector<const CommandDefinition*> public_commands() {
  std::vector<const CommandDefinition*> commands;
  for (const CommandDefinition* command : command_table().all()) {
    if (command->kind != state::CommandClass::internal) commands.push_back(command);
  }
  return commands;
}

void reply_words(ReplyBuilder& reply, const std::vector<std::string_view>& words) {
  reply.set(words.size());
  for (std::string_view word : words) reply.simple(word);
}

// A map of numbers, as a part of a key specification: {"type": `type`, "spec": {...}}.
struct Field {
  std::string_view name;
  int value;
};
void reply_part(ReplyBuilder& reply, std::string_view type, std::string_view keyword,
                std::initializer_list<Field> fields) {
  reply.map(2);
  reply_field(reply, "type", type);
  reply.bulk("spec");
  reply.map(fields.size() + (keyword.empty() ? 0 : 1));
  if (!keyword.empty()) reply_field(reply, "keyword", keyword);
  for (const Field& field : fields) reply_field(reply, field.name, field.value);
}

void reply_keys(ReplyBuilder& reply, const state::KeySpecification& keys) {
  reply.map(3);
  reply.bulk("flags");
  reply_words(reply, names_of(key_flag_names, keys.flags));
  reply.bulk("begin_search");
  if (keys.find != nullptr) {
    reply_part(reply, "unknown", {}, {});
  } else if (keys.keyword.empty()) {
    reply_part(reply, "index", {}, {{"index", keys.begin}});
  } else {
    reply_part(reply, "keyword", keys.keyword, {{"startfrom", keys.begin}});
  }
  reply.bulk("find_keys");
  if (keys.find != nullptr) {
    reply_part(reply, "unknown", {}, {});
  } else if (keys.counted) {
    reply_part(reply, "keynum", {},
               {{"keynumidx", keys.count_at}, {"firstkey", keys.first_at}, {"keystep", keys.step}});
  } else {
    reply_part(reply, "range", {},
               {{"lastkey", keys.last}, {"keystep", keys.step}, {"limit", keys.limit}});
  }
}

void reply_info(ReplyBuilder& reply, const CommandDefinition& command) {
  const state::KeyRange range = state::plain_key_range(command.keys);
  std::vector<std::string_view> flags = names_of(flag_names, command.flags);
  if (command.reach == state::Reach::script) flags.push_back("no_mandatory_keys");
  if (!range.whole) flags.push_back("movablekeys");
  reply.array(10);
  reply.bulk(command.name);
  reply.integer(command.arity);
  reply_words(reply, flags);
  reply.integer(range.first);
  reply.integer(range.last);
  reply.integer(range.step);
  std::vector<std::string_view> categories;
  for (std::string_view category : acl_categories()) {
    if (in_category(command, category)) categories.push_back(category);
  }
  reply.set(categories.size());
  for (std::string_view category : categories) reply.simple("@" + std::string(category));
  const std::vector<std::string_view> tips = tips_of(command);
  reply.set(tips.size());
  for (std::string_view tip : tips) reply.bulk(tip);
  reply.array(command.keys.size());
  for (const state::KeySpecification& keys : command.keys) reply_keys(reply, keys);
  reply.array(command.subcommands.size());
  for (const CommandDefinition& subcommand : command.subcommands) reply_info(reply, subcommand);
}

// A block or a choice is named after its first part.
std::string_view name_of(const Argument& argument) {
  if (!argument.name.empty()) return argument.name;
  return argument.token.empty() && !argument.parts.empty() ? name_of(argument.parts[0])
                                                           : argument.token;
}

void reply_arguments(ReplyBuilder& reply, const std::vector<Argument>& arguments) {
  static constexpr std::string_view types[] = {"string", "pure-token", "block", "oneof"};
  reply.bulk("arguments");
  reply.array(arguments.size());
  for (const Argument& argument : arguments) {
    std::vector<std::string_view> flags;
    if (argument.optional) flags.emplace_back("optional");
    if (argument.multiple) flags.emplace_back("multiple");
    reply.map(3 + (argument.token.empty() ? 0 : 1) + (argument.parts.empty() ? 0 : 1));
    reply_field(reply, "name", name_of(argument));
    reply_field(reply, "type",
                argument.name == "key" ? "key" : types[static_cast<size_t>(argument.type)]);
    if (!argument.token.empty()) reply_field(reply, "token", argument.token);
    reply.bulk("flags");
    reply_words(reply, flags);
    if (!argument.parts.empty()) reply_arguments(reply, argument.parts);
  }
}

void reply_docs(ReplyBuilder& reply, const CommandDefinition& command) {
  reply.bulk(command.name);
  reply.map(4);
  reply_field(reply, "summary", command.summary);
  reply_field(reply, "since", "0.1.0");
  reply_field(reply, "group", group_of(command));
  if (command.subcommands.empty())
    return reply_arguments(reply, parse_arguments(command.arguments));
  reply.bulk("subcommands");
  reply.map(command.subcommands.size());
  for (const CommandDefinition& subcommand : command.subcommands) reply_docs(reply, subcommand);
}

Outcome run_command(LocalCall& call) {
  const auto commands = public_commands();
  call.reply.array(commands.size());
  for (const CommandDefinition* command : commands) reply_info(call.reply, *command);
  return Outcome::done;
}

Outcome run_command_count(LocalCall& call) {
  return call.integer(static_cast<int64_t>(public_commands().size()));
}

Outcome refuse_names(LocalCall& call) {
  return call.refuse(
      fmt::format("ERR at most {} commands can be named: name none for all", commands_named_max));
}

Outcome run_command_info(LocalCall& call) {
  if (call.words.size() - 2 > commands_named_max) return refuse_names(call);
  if (call.words.size() == 2) return run_command(call);
  call.reply.array(call.words.size() - 2);
  for (std::string_view name : call.words.subspan(2)) {
    const CommandDefinition* command = find_by_whole_name(name);
    if (command != nullptr) {
      reply_info(call.reply, *command);
    } else {
      call.reply.null();
    }
  }
  return Outcome::done;
}

Outcome run_command_docs(LocalCall& call) {
  if (call.words.size() - 2 > commands_named_max) return refuse_names(call);
  std::vector<const CommandDefinition*> commands;
  if (call.words.size() == 2) {
    commands = public_commands();
  } else {
    for (std::string_view name : call.words.subspan(2)) {
      if (const CommandDefinition* command = find_by_whole_name(name)) commands.push_back(command);
    }
  }
  call.reply.map(commands.size());
  for (const CommandDefinition* command : commands) reply_docs(call.reply, *command);
  return Outcome::done;
}

Outcome run_command_list(LocalCall& call) {
  const Words words = call.words;
  std::string_view filter, value;
  if (words.size() == 5 && same_word(words[2], "filterby")) {
    filter = words[3];
    value = words[4];
  }
  const bool by_pattern = same_word(filter, "pattern"), by_category = same_word(filter, "aclcat"),
             by_module = same_word(filter, "module");
  if (words.size() != 2 && !by_pattern && !by_category && !by_module)
    return call.refuse(syntax_error);
  if (value.size() > call.services.limits().name_bytes_max)
    return call.refuse(
        fmt::format("ERR a filter has at most {} bytes", call.services.limits().name_bytes_max));
  std::vector<std::string_view> names;
  const std::string_view category = find_category(value);
  const std::string pattern = upper_case(value);
  for (const CommandDefinition* command : commands_and_subcommands()) {
    const bool belongs =
        category.empty() ? same_word(value, group_of(*command)) : in_category(*command, category);
    if (by_module || (by_category && !belongs)) continue;
    if (by_pattern && !state::glob_matches(pattern, upper_case(command->name))) continue;
    names.push_back(command->name);
  }
  call.reply.array(names.size());
  for (std::string_view name : names) call.reply.bulk(name);
  return Outcome::done;
}

template <bool with_flags>
Outcome run_command_getkeys(LocalCall& call) {
  const Words words = call.words.subspan(2);
  const CommandDefinition* outer = command_table().find(words);
  if (outer == nullptr) return call.refuse("ERR Invalid command specified");
  const state::Request request = state::innermost_request(command_table(), {outer, words});
  if (request.command == nullptr) return call.refuse("ERR Invalid arguments specified for command");
  if (std::ranges::all_of(request.command->keys,
                          [](const auto& keys) { return (keys.flags & key_not_key) != 0; }))
    return call.refuse("ERR The command has no key arguments");
  if (!state::arity_fits(*request.command, request.words.size()))
    return call.refuse("ERR Invalid number of arguments specified for command");
  std::vector<std::pair<size_t, uint16_t>> found;
  for (const state::KeySpecification& keys : request.command->keys) {
    const auto places = state::find_keys({&keys, 1}, request.words);
    if (!places) return call.refuse("ERR Invalid arguments specified for command");
    const uint16_t flags = state::key_flags_for(keys, request.words);
    for (const size_t place : *places) found.emplace_back(place, flags);
  }
  call.reply.array(found.size());
  for (const auto& [place, flags] : found) {
    if (with_flags) call.reply.array(2);
    call.reply.bulk(request.words[place]);
    if (with_flags) reply_words(call.reply, names_of(key_flag_names, flags));
  }
  return Outcome::done;
}

constexpr CommandDefinition command_subcommands[] = {
    {.name = "command|count",
     .arity = 2,
     .flags = flag_loading | flag_stale,
     .summary = "The number of commands.",
     .local = &runs<run_command_count>},
    {.name = "command|docs",
     .arity = -2,
     .flags = flag_loading | flag_stale,
     .tips = tip_nondeterministic_output_order,
     .summary = "Summary, group and syntax.",
     .arguments = "[<command> ...]",
     .local = &runs<run_command_docs>},
    {.name = "command|getkeys",
     .arity = -3,
     .flags = flag_loading | flag_stale,
     .summary = "The keys of a whole command.",
     .arguments = "<command> [<arg> ...]",
     .local = &runs<run_command_getkeys<false>>},
    {.name = "command|getkeysandflags",
     .arity = -3,
     .flags = flag_loading | flag_stale,
     .summary = "The same, each with what is done to it.",
     .arguments = "<command> [<arg> ...]",
     .local = &runs<run_command_getkeys<true>>},
    {.name = "command|info",
     .arity = -2,
     .flags = flag_loading | flag_stale,
     .tips = tip_nondeterministic_output_order,
     .summary = "Flags and key positions.",
     .arguments = "[<command> ...]",
     .local = &runs<run_command_info>},
    {.name = "command|list",
     .arity = -2,
     .flags = flag_loading | flag_stale,
     .tips = tip_nondeterministic_output_order,
     .summary = "The names of the commands.",
     .arguments = "[FILTERBY (ACLCAT <category> | PATTERN <pattern> | MODULE <name>)]",
     .local = &runs<run_command_list>},
    state::help_of("command|help"),
};

constexpr CommandDefinition command_definitions[] = {
    {.number = 1106,
     .name = "command",
     .arity = -1,
     .flags = flag_loading | flag_stale,
     .kind = state::CommandClass::cluster,
     .family = state::Family::server,
     .categories = acl_connection,
     .tips = tip_nondeterministic_output_order,
     .summary = "About the commands: this table.",
     .arguments = "[COUNT | INFO name [name ...] | DOCS [name ...] | LIST | GETKEYS command ...]",
     .local = &runs<run_command>,
     .subcommands = command_subcommands,
     .alone = "All commands with their flags and key positions."},
};

}  // namespace

std::span<const CommandDefinition> command_commands() { return command_definitions; }

}  // namespace coterie::server
