// ACL: its definition, and the subcommands that only ask. No hash of --requirepass is shown: it is not
// replicated, and would allow guessing at leisure.
#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/acl_commands.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/commands/traits.h"
#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/acl/rules.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/permission.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::CommandTip;
using state::CommandDefinition;

constexpr int64_t password_bits_max = 4'096;

Outcome reply_list(LocalCall& call, Words items) {
  call.reply.array(items.size());
  for (const std::string_view item : items) call.reply.bulk(item);
  return Outcome::done;
}

// The default user does not have nopass on a node with --requirepass.
state::acl::User shown_rules(const NodeContext& context, const state::Account& account) {
  state::acl::User rules = account.rules;
  if (account.id == 0 && !context.settings().password.empty()) rules.nopass = false;
  return rules;
}

Outcome run_acl_whoami(LocalCall& call) { return call.bulk(call.client.info().user); }

Outcome run_acl_users(LocalCall& call) {
  if (waits_for_users(call)) return Outcome::held;
  const auto accounts = call.services.logins().users().all();
  call.reply.array(accounts.size());
  for (const state::SharedAccount& account : accounts) call.reply.bulk(account->name);
  return Outcome::done;
}

Outcome run_acl_list(LocalCall& call) {
  if (waits_for_users(call)) return Outcome::held;
  const auto accounts = call.services.logins().users().all();
  call.reply.array(accounts.size());
  for (const state::SharedAccount& account : accounts) {
    call.reply.bulk(fmt::format("user {} {}", account->name,
                                state::acl::describe(shown_rules(call.services, *account))));
  }
  return Outcome::done;
}

void write_selector(ReplyBuilder& reply, const state::acl::Selector& selector) {
  reply_field(reply, "commands", commands_text(selector));
  reply_field(reply, "keys", keys_text(selector));
  reply_field(reply, "channels", channels_text(selector));
}

Outcome run_acl_getuser(LocalCall& call) {
  if (waits_for_users(call)) return Outcome::held;
  ReplyBuilder& reply = call.reply;
  const state::SharedAccount account = call.services.logins().users().named(call.words[2]);
  if (account == nullptr) return call.null();
  const state::acl::User rules = shown_rules(call.services, *account);
  const std::vector<std::string_view> flags = state::acl::flags_of(rules);
  reply.map(6);
  reply.bulk("flags");
  reply.set(flags.size());
  for (const std::string_view flag : flags) reply.bulk(flag);
  reply.bulk("passwords");
  reply.array(rules.passwords.size());
  for (const std::string& hash : rules.passwords) reply.bulk(hash);
  write_selector(reply, rules.root);
  reply.bulk("selectors");
  reply.array(rules.selectors.size());
  for (const state::acl::Selector& selector : rules.selectors) {
    reply.map(3);
    write_selector(reply, selector);
  }
  return Outcome::done;
}

void write_logged_denial(ReplyBuilder& reply, const LoggedDenial& logged, WallTime now) {
  reply.map(10);
  reply_field(reply, "count", logged.count);
  reply_field(reply, "reason", logged.denial.reason_name());
  reply_field(reply, "context", logged.denial.context_name());
  reply_field(reply, "object", logged.denial.object);
  reply_field(reply, "username", logged.denial.user);
  reply.bulk("age-seconds");
  reply.real(static_cast<double>(std::max<int64_t>(now.ms - logged.last.ms, 0)) / 1'000);
  reply_field(reply, "client-info", logged.client);
  reply_field(reply, "entry-id", logged.id);
  reply_field(reply, "timestamp-created", logged.first.ms);
  reply_field(reply, "timestamp-last-updated", logged.last.ms);
}

Outcome run_acl_log(LocalCall& call) {
  if (call.words.size() > 3) return call.refuse(subcommand_syntax_error(call.words));
  std::deque<LoggedDenial>& log = call.services.permissions().log;
  if (call.words.size() == 3 && same_word(call.words[2], "reset")) {
    log.clear();
    return call.ok();
  }
  const auto wanted = call.words.size() == 3 ? state::parse_integer(call.words[2]) : 10;
  if (!wanted) return call.refuse(state::errors::not_an_integer);
  const auto count = static_cast<size_t>(std::clamp<int64_t>(*wanted, 0, std::ssize(log)));
  call.reply.array(count);
  for (size_t i = 0; i < count; ++i)
    write_logged_denial(call.reply, log[i], call.services.now().wall);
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
  if (waits_for_users(call)) return Outcome::held;
  const state::SharedAccount account = call.services.logins().users().named(call.words[2]);
  if (account == nullptr)
    return call.refuse(fmt::format("ERR User '{}' not found", call.words[2].substr(0, 128)));
  const Words words = call.words.subspan(3);
  const CommandDefinition* command = command_table().find(words);
  if (command == nullptr || (!command->subcommands.empty() && words.size() > 1))
    return call.refuse(fmt::format("ERR Command '{}' not found", words[0].substr(0, 128)));
  if (!state::arity_fits(*command, words.size()))
    return call.refuse(wrong_arity_error(command->name));
  const std::string denial = state::dry_run_text(state::check_permission(
      account->rules, command_table(), *command, words.subspan(command->name_words)));
  if (denial.empty()) return call.ok();
  return call.bulk(denial);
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
  return call.bulk(std::string_view(password).substr(0, digits));
}

constexpr uint32_t user_flags = flag_noscript | flag_loading | flag_stale;
constexpr uint32_t acl_admin_flags = user_flags | flag_admin;

constexpr uint16_t on_all_nodes = tip_request_all_nodes | tip_response_all_succeeded;
// Also in the place of the user's name, where the name was forgotten.
std::string_view without_password(std::string_view rule) {
  if (rule.find_first_of("><#!") != 0) return rule;
  return rule[0] == '<' || rule[0] == '!' ? "<(redacted)" : ">(redacted)";
}

bool are_user_and_rules(Words args) {
  if (args.empty() || !state::acl::check_user_name(args[0])) return false;
  const state::acl::Preparation preparation{
      [](std::string_view name) { return state::command_shape(command_table(), name); },
      [](std::string_view /*password*/) { return std::string(64, '0'); }};
  return state::acl::prepare_rules(args.subspan(1), preparation).has_value();
}

bool resets_acl_log(Words args) { return !args.empty() && same_word(args[0], "reset"); }

constexpr auto local_acl_change = LocalCommand(run_acl_change)
                                      .queued_by(queue_acl_change)
                                      .audited_by({.shown = without_password});
constexpr auto local_acl_setuser =
    local_acl_change.hiding(every_argument)
        .audited_by({.shown = without_password, .could_accept = are_user_and_rules});
constexpr auto local_acl_log =
    LocalCommand(run_acl_log, local_observes)
        .audited_by({.applies = resets_acl_log, .shown = without_password});

// The command that is tried may be AUTH or ACL SETUSER.
bool is_secret_of_dryrun(Words /*args*/, size_t i) { return i > 1; }
constexpr auto local_acl_dryrun = LocalCommand(run_acl_dryrun).hiding(is_secret_of_dryrun);

constexpr CommandDefinition acl_subcommands[] = {
    {.name = "acl|cat",
     .arity = -2,
     .flags = user_flags,
     .summary = "The categories of commands, or the commands of one.",
     .arguments = "[<category>]",
     .local = &runs<run_acl_cat>},
    {.name = "acl|dryrun",
     .arity = -4,
     .flags = acl_admin_flags,
     .audit = state::Audit::never,
     .summary = "Whether a user may send this command.",
     .arguments = "<username> <command> [<arg> ...]",
     .local = &local_acl_dryrun},
    {.name = "acl|genpass",
     .arity = -2,
     .flags = user_flags,
     .summary = "A random password in hexadecimal digits, of 256 bits unless told.",
     .arguments = "[<bits>]",
     .local = &runs<run_acl_genpass>},
    {.name = "acl|getuser",
     .arity = 3,
     .flags = acl_admin_flags,
     .audit = state::Audit::never,
     .summary = "What a user may do.",
     .arguments = "<username>",
     .local = &runs<run_acl_getuser>},
    {.name = "acl|list",
     .arity = 2,
     .flags = acl_admin_flags,
     .audit = state::Audit::never,
     .summary = "The users with their rules.",
     .local = &runs<run_acl_list>},
    {.name = "acl|users",
     .arity = 2,
     .flags = acl_admin_flags,
     .audit = state::Audit::never,
     .summary = "The names of the users.",
     .local = &runs<run_acl_users>},
    {.name = "acl|whoami",
     .arity = 2,
     .flags = user_flags,
     .summary = "The user of this connection.",
     .local = &runs<run_acl_whoami>},
    {.name = "acl|deluser",
     .arity = -3,
     .flags = acl_admin_flags | flag_audit_reserve,
     .tips = on_all_nodes,
     .at_cluster_port = state::AtClusterPort::repeatable,
     .audit = state::Audit::with_arguments,
     .summary = "Delete users, and close their connections on all nodes.",
     .arguments = "<username> [<username> ...]",
     .local = &local_acl_change},
    {.name = "acl|load",
     .arity = 2,
     .flags = acl_admin_flags | flag_audit_reserve,
     .summary = "Replace the users of the cluster with those in this node's ACL file.",
     .local = &local_acl_change},
    {.name = "acl|log",
     .arity = -2,
     .flags = acl_admin_flags,
     .audit = state::Audit::with_arguments,
     .summary = "The latest denials of this node's clients, or forget them.",
     .arguments = "[<count> | RESET]",
     .local = &local_acl_log},
    {.name = "acl|save",
     .arity = 2,
     .flags = acl_admin_flags | flag_audit_reserve,
     .tips = on_all_nodes,
     .at_cluster_port = state::AtClusterPort::repeatable,
     .summary = "Write the users into this node's ACL file.",
     .local = &runs<run_acl_save>},
    {.name = "acl|setuser",
     .arity = -3,
     .flags = acl_admin_flags | flag_audit_reserve,
     .tips = on_all_nodes,
     .at_cluster_port = state::AtClusterPort::repeatable,
     .audit = state::Audit::with_arguments,
     .summary = "Create or change a user, on all nodes.",
     .arguments = "<username> [<rule> ...]",
     .local = &local_acl_setuser},
    state::help_of("acl|help"),
};

constexpr CommandDefinition acl_definitions[] = {
    {.number = 1127,
     .name = "acl",
     .arity = -2,
     .family = state::Family::server,
     .summary = "The users, and what they may do.",
     .arguments =
         "SETUSER username [rule ...] | DELUSER username | LIST | WHOAMI | LOG [count] | ...",
     .subcommands = acl_subcommands},
};

}  // namespace

std::span<const CommandDefinition> acl_commands() { return acl_definitions; }

}  // namespace coterie::server
