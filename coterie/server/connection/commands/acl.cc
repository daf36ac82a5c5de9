// ACL, as far as it only asks. There is one user, `default`, who may do everything; its password is
// that of --requirepass. No hash of the password is shown: it would allow guessing at leisure.
#include <algorithm>
#include <initializer_list>
#include <string>

#include <fmt/format.h>

#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/host_process.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/clients/services.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/commands/traits.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::CommandTip;
using state::CommandDefinition;

constexpr std::string_view only_user = "default";
constexpr int64_t password_bits_max = 4'096;

Outcome reply_list(LocalCall& call, Words items) {
  call.reply.array(items.size());
  for (const std::string_view item : items) call.reply.bulk(item);
  return Outcome::done;
}

Outcome run_acl_whoami(LocalCall& call) {
  call.reply.bulk(only_user);
  return Outcome::done;
}

Outcome run_acl_users(LocalCall& call) { return reply_list(call, {&only_user, 1}); }

Outcome run_acl_list(LocalCall& call) {
  const std::string_view rule = call.services.settings().password.empty()
                                    ? "user default on nopass ~* &* +@all"
                                    : "user default on ~* &* +@all";
  return reply_list(call, {&rule, 1});
}

Outcome run_acl_getuser(LocalCall& call) {
  ReplyBuilder& reply = call.reply;
  if (call.words[2] != only_user) {
    reply.null();
    return Outcome::done;
  }
  const bool open = call.services.settings().password.empty();
  reply.map(6);
  reply.bulk("flags");
  reply.set(open ? 2 : 1);
  reply.bulk("on");
  if (open) reply.bulk("nopass");
  reply.bulk("passwords");
  reply.array(0);
  for (const char* word : {"commands", "+@all", "keys", "~*", "channels", "&*"}) reply.bulk(word);
  reply.bulk("selectors");
  reply.array(0);
  return Outcome::done;
}

Outcome run_acl_cat(LocalCall& call) {
  if (call.words.size() > 3) return call.refuse(subcommand_syntax_error(call.words));
  if (call.words.size() == 2) return reply_list(call, acl_categories());
  const std::string_view category = find_category(call.words[2]);
  if (category.empty())
    return call.refuse(fmt::format("ERR Unknown category '{}'", call.words[2].substr(0, 128)));
  std::vector<std::string_view> names;
  for (const CommandDefinition* command : commands_and_subcommands()) {
    if (in_category(*command, category)) names.push_back(command->name);
  }
  return reply_list(call, names);
}

Outcome run_acl_dryrun(LocalCall& call) {
  if (call.words[2] != only_user)
    return call.refuse(fmt::format("ERR User '{}' not found", call.words[2].substr(0, 128)));
  const Words words = call.words.subspan(3);
  const CommandDefinition* command = command_table().find(words);
  if (command == nullptr || (!command->subcommands.empty() && words.size() > 1))
    return call.refuse(fmt::format("ERR Command '{}' not found", words[0].substr(0, 128)));
  if (!state::arity_fits(*command, words.size()))
    return call.refuse(wrong_arity_error(command->name));
  return call.ok();
}

Outcome run_acl_genpass(LocalCall& call) {
  if (call.words.size() > 3) return call.refuse(subcommand_syntax_error(call.words));
  const auto bits = call.words.size() == 3 ? state::parse_integer(call.words[2]) : 256;
  if (!bits) return call.refuse(state::errors::not_an_integer);
  if (*bits <= 0 || *bits > password_bits_max) {
    return call.refuse(
        fmt::format("ERR ACL GENPASS argument must be the number of bits for the output password, "
                    "a positive number up to {}",
                    password_bits_max));
  }
  const auto digits = static_cast<size_t>(*bits + 3) / 4;
  std::string password;
  while (password.size() < digits) {
    const auto random = call.services.process().random_bits();
    if (!random) return call.refuse("ERR this node has no source of random bits for passwords");
    password += fmt::format("{:016x}", *random);
  }
  call.reply.bulk(std::string_view(password).substr(0, digits));
  return Outcome::done;
}

Outcome refuse_users(LocalCall& call) {
  return call.refuse("ERR Coterie has one user, 'default': give it a password with --requirepass");
}

constexpr uint32_t user_flags = flag_noscript | flag_loading | flag_stale;
constexpr uint32_t admin_flags = user_flags | flag_admin;

constexpr uint16_t on_all_nodes = tip_request_all_nodes | tip_response_all_succeeded;
constexpr auto local_acl_setuser = LocalCommand(refuse_users).hiding(every_argument);

constexpr CommandDefinition about_users(std::string_view name, int16_t arity, uint16_t tips = 0,
                                        const LocalCommand& local = runs<refuse_users>) {
  return {.name = name,
          .arity = arity,
          .flags = admin_flags,
          .tips = tips,
          .summary = "Refused: there is one user.",
          .local = &local};
}

constexpr CommandDefinition acl_subcommands[] = {
    {.name = "acl|cat",
     .arity = -2,
     .flags = user_flags,
     .summary = "The categories of commands, or the commands of one.",
     .arguments = "[<category>]",
     .local = &runs<run_acl_cat>},
    {.name = "acl|dryrun",
     .arity = -4,
     .flags = admin_flags,
     .summary = "Whether a user may send this command.",
     .arguments = "<username> <command> [<arg> ...]",
     .local = &runs<run_acl_dryrun>},
    {.name = "acl|genpass",
     .arity = -2,
     .flags = user_flags,
     .summary = "A random password in hexadecimal digits, of 256 bits unless told.",
     .arguments = "[<bits>]",
     .local = &runs<run_acl_genpass>},
    {.name = "acl|getuser",
     .arity = 3,
     .flags = admin_flags,
     .summary = "What a user may do.",
     .arguments = "<username>",
     .local = &runs<run_acl_getuser>},
    {.name = "acl|list",
     .arity = 2,
     .flags = admin_flags,
     .summary = "The users with their rules.",
     .local = &runs<run_acl_list>},
    {.name = "acl|users",
     .arity = 2,
     .flags = admin_flags,
     .summary = "The names of the users.",
     .local = &runs<run_acl_users>},
    {.name = "acl|whoami",
     .arity = 2,
     .flags = user_flags,
     .summary = "The user of this connection.",
     .local = &runs<run_acl_whoami>},
    about_users("acl|deluser", -3, on_all_nodes),
    about_users("acl|load", 2),
    about_users("acl|log", -2),
    about_users("acl|save", 2, on_all_nodes),
    about_users("acl|setuser", -3, on_all_nodes, local_acl_setuser),
    state::help_of("acl|help"),
};

constexpr CommandDefinition acl_definitions[] = {
    {.number = 1127,
     .name = "acl",
     .arity = -2,
     .group = "server",
     .summary = "About the one user, default, and the categories of commands.",
     .arguments =
         "WHOAMI | USERS | LIST | GETUSER username | CAT [category] | GENPASS [bits] | ...",
     .subcommands = acl_subcommands},
};

}  // namespace

std::span<const CommandDefinition> acl_commands() { return acl_definitions; }

}  // namespace coterie::server
