// See audited_commands.h.
#include "coterie/server/serve/audited_commands.h"

#include <algorithm>

#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/commands/parameters.h"
#include "coterie/server/connection/commands/shard.h"
#include "coterie/server/state/acl/rules.h"
#include "coterie/server/state/execution/permission.h"

namespace coterie::server {

namespace {

// A new administrative command is recorded unless it is added here.
constexpr std::string_view only_asking[] = {
    "acl|dryrun",      "acl|getuser",      "acl|list",       "acl|users",     "client|list",
    "client|no-evict", "cluster|replicas", "cluster|slaves", "config|get",    "coterie|limits",
    "coterie|quotas",  "coterie|drains",   "latency|doctor", "latency|graph", "latency|histogram",
    "latency|history", "latency|latest",   "module|list",    "role",          "slowlog|get",
    "slowlog|len"};

constexpr std::string_view also_audited[] = {"coterie|transfer", "flushall",       "flushdb",
                                             "function|delete",  "function|flush", "function|load",
                                             "function|restore", "script|flush",   "swapdb"};

constexpr std::string_view with_arguments[] = {"acl|deluser",      "acl|log",
                                               "acl|setuser",      "client|kill",
                                               "client|pause",     "client|unblock",
                                               "cluster|failover", "config|set",
                                               "coterie|backup",   "coterie|dellimits",
                                               "coterie|delquota", "coterie|drain",
                                               "coterie|import",   "coterie|member",
                                               "coterie|undrain",  "coterie|setlimits",
                                               "coterie|setquota", "coterie|transfer",
                                               "failover",         "function|delete",
                                               "shutdown",         "swapdb",
                                               "coterie|shard"};

bool is_listed(std::span<const std::string_view> names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

}  // namespace

bool is_audited(const state::CommandDefinition& command, Words args) {
  if (!command.has(state::flag_admin)) return is_listed(also_audited, command.name);
  if (command.name == "acl|log") return !args.empty() && same_word(args[0], "reset");
  if (command.name == "coterie|backup") return args.empty() || !same_word(args[0], "next");
  if (command.name == "coterie|member") {
    return !args.empty() && !same_word(args[0], "list") && !same_word(args.back(), "dryrun");
  }
  if (command.name == "coterie|shard") {  // a tag or a zone may be named "dryrun"
    const Result<node::ShardChange> change = parse_shard_change(args);
    return change ? !change->dry_run : !args.empty() && !same_word(args[0], "list");
  }
  if (command.name == "coterie|import")  // a busy import takes hundreds of steps a second
    return !args.empty() && !same_word(args[0], "step") && !same_word(args[0], "status");
  if (command.name.starts_with("sentinel")) return command.name == "sentinel|failover";
  return !is_listed(only_asking, command.name);
}

std::string audited_name(std::string_view command) {
  std::string name = upper_case(command);
  std::replace(name.begin(), name.end(), '|', ' ');
  return name;
}

std::vector<std::string> audited_arguments(const state::CommandDefinition& command, Words args) {
  if (!is_listed(with_arguments, command.name)) return {};
  std::vector<std::string> shown(args.begin(), args.end());
  const bool of_users = command.name.starts_with("acl|");
  const auto is_secret = local_part(command).is_secret;
  for (size_t i = 0; i < args.size(); ++i) {
    // Also in the place of the user's name, where the name was forgotten.
    const bool secret =
        of_users ? args[i].find_first_of("><#!") == 0 : is_secret != nullptr && is_secret(args, i);
    if (!secret) continue;
    const bool removes = of_users && (args[i][0] == '<' || args[i][0] == '!');
    shown[i] = !of_users ? "(redacted)" : removes ? "<(redacted)" : ">(redacted)";
  }
  return shown;
}

bool could_accept(const state::CommandDefinition& command, const std::vector<std::string>& args) {
  if (command.name == "acl|setuser") {
    if (args.empty() || !state::acl::check_user_name(args[0])) return false;
    const state::acl::Preparation preparation{
        [](std::string_view name) { return state::command_shape(command_table(), name); },
        [](std::string_view /*password*/) { return std::string(64, '0'); }};
    const std::vector<std::string_view> rules(args.begin() + 1, args.end());
    return state::acl::prepare_rules(rules, preparation).has_value();
  }
  for (size_t i = 0; command.name == "config|set" && i < args.size(); i += 2) {
    if (find_parameter(args[i]) == nullptr) return false;
  }
  return true;
}

audit::Outcome outcome_of_reply(std::string_view reply) {
  if (!reply.starts_with('-')) return audit::Outcome::ok;
  return reply.starts_with("-UNKNOWN") ? audit::Outcome::unknown : audit::Outcome::failed;
}

std::string_view error_code_of(std::string_view reply) {
  if (!reply.starts_with('-')) return {};
  reply.remove_prefix(1);
  return reply.substr(0, reply.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ"));
}

}  // namespace coterie::server
