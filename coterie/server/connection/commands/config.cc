// CONFIG, on the table of parameters.h. Those of the cluster are set by an entry and read from this
// node's state, so that CONFIG GET is answered without a majority too.
#include <algorithm>
#include <map>
#include <set>
#include <string>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/acl_commands.h"
#include "coterie/server/connection/commands/parameters.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/glob.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::CommandTip;
using state::CommandDefinition;

Outcome run_config_get(LocalCall& call) {
  std::map<std::string, std::string> all;
  for (const Parameter& parameter : parameters()) {
    const std::string value =
        parameter.value(call.services.settings(), call.services.cluster_settings());
    all.emplace(parameter.name, value);
    if (!parameter.alias.empty()) all.emplace(parameter.alias, value);
  }
  if (call.services.settings().config) {
    for (auto& [name, value] : call.services.settings().config()) all.emplace(name, value);
  }
  std::map<std::string, std::string> found;
  for (std::string_view pattern : call.words.subspan(2)) {
    const std::string lower = in_lower_case(pattern);
    std::erase_if(all, [&](const auto& one) {
      if (!state::glob_matches(lower, one.first)) return false;
      // One that is asked for by its name is answered with the name as it was written.
      found.emplace(lower == one.first ? std::string(pattern) : one.first, one.second);
      return true;
    });
  }
  call.reply.map(found.size());
  for (const auto& [name, value] : found) reply_field(call.reply, name, value);
  return Outcome::done;
}

// What a CONFIG SET asks for, all of it checked.
struct Change {
  std::map<const Parameter*, std::string> of_node;
  state::SettingValues of_cluster;
};

// A setting of the command line that CONFIG GET shows.
bool is_shown_only(const Settings& settings, std::string_view name) {
  return settings.config && std::ranges::any_of(settings.config(), [&](const auto& one) {
           return one.first == in_lower_case(name);
         });
}

Result<Change> check_change(Settings trial, Words args) {
  if (args.size() % 2 != 0) return fail(Fault::invalid, "ERR syntax error");
  std::set<const Parameter*> named;
  for (size_t i = 0; i < args.size(); i += 2) {
    const Parameter* parameter = find_parameter(args[i]);
    if (parameter == nullptr && is_shown_only(trial, args[i]))
      return fail(Fault::invalid, state::setting_error(args[i], "can't set immutable config"));
    if (parameter == nullptr) {
      return fail(Fault::invalid,
                  fmt::format("ERR Unknown option or number of arguments for CONFIG SET - '{}'",
                              args[i].substr(0, 128)));
    }
    if (!named.insert(parameter).second)
      return fail(Fault::invalid, state::setting_error(args[i], "duplicate parameter"));
  }
  Change change;
  for (size_t i = 0; i < args.size(); i += 2) {
    const Parameter* parameter = find_parameter(args[i]);
    if (const auto valid = parameter->assign(args[i + 1], trial, change.of_cluster); !valid)
      return fail(Fault::invalid, state::setting_error(args[i], valid.error().message));
    if (parameter->set) change.of_node.emplace(parameter, args[i + 1]);
  }
  return change;
}

void change_node(Services& services, const Change& change) {
  Settings settings = services.settings();
  for (const auto& [parameter, text] : change.of_node) {
    const Result<void> valid = parameter->set(settings, text);
    COTERIE_ASSERT(valid.has_value());
  }
  services.change_settings(std::move(settings));
}

// The node's own parameters follow when the cluster has taken the others.
void change_cluster(LocalCall& call, const Change& change) {
  std::vector<std::string_view> args;
  for (const auto& [name, text] : change.of_cluster) args.insert(args.end(), {name, text});
  FunctionPlan plan{[&services = call.services, change](Reply answer) {
    if (!is_error(answer)) change_node(services, change);
    return answer;
  }};
  call.client.pipeline().ask_log(*state::command_by_number(state::number::configure), 0, args,
                                 std::make_unique<ReplyPlan>(std::move(plan)));
  call.client.pipeline().hold_what_follows();
}

Outcome run_config_set(LocalCall& call) {
  // The nodes of a cluster also know each other by this password.
  if (call.words.size() == 4 && same_word(call.words[2], "requirepass") &&
      call.services.settings().stand_in != StandIn::no && call.services.nodes() == 1)
    return set_requirepass(call, call.words[3]);
  const Result<Change> change = check_change(call.services.settings(), call.words.subspan(2));
  if (!change) return call.refuse(change.error().message);
  if (change->of_cluster.empty()) {
    change_node(call.services, *change);
    return call.ok();
  }
  if (call.in_transaction) {  // with those of the cluster alone it was queued for the log
    return call.refuse(state::setting_error(
        change->of_cluster.begin()->first,
        "within MULTI, set parameters of the cluster and of the node by separate commands"));
  }
  if (call.client.pipeline().reads_under_way()) return Outcome::held;
  change_cluster(call, *change);
  return Outcome::done;
}

Outcome run_config_rewrite(LocalCall& call) {
  const Settings& settings = call.services.settings();
  if (!settings.rewrite_file) return call.refuse("ERR The server is running without a config file");
  std::vector<ParameterValue> values;
  for (const Parameter& parameter : parameters()) {
    if (parameter.fixed()) continue;
    const state::ClusterSettings& cluster = call.services.cluster_settings();
    const std::string text = parameter.value_for_file(settings, cluster);
    values.push_back({parameter.name, parameter.alias, text,
                      text == parameter.value_for_file({}, cluster.defaults())});
  }
  if (settings.stand_in != StandIn::no) {
    const std::string successor = find_parameter("replicaof")->get(settings);
    values.push_back({"replicaof", "slaveof", successor, successor.empty()});
    values.push_back({"requirepass", {}, settings.password, settings.password.empty()});
    if (!settings.acl_file.is_own_file() && call.services.logins().has_users()) {
      return save_users(call, [&](std::string_view users) {
        values.push_back({"user", {}, std::string(users)});
        return settings.rewrite_file(values);
      });
    }
  }
  const Result<void> written = settings.rewrite_file(values);
  return written ? call.ok() : call.refuse("ERR Rewriting config file: " + written.error().message);
}

Outcome run_config_resetstat(LocalCall& call) {
  call.services.reset_statistics();
  return call.ok();
}

// If it sets only parameters of the cluster, it is applied with the rest of the transaction.
void queue_config_set(Services& /*services*/, Transaction& transaction, Words words) {
  const Words args = words.subspan(2);
  for (size_t i = 0; i < args.size(); i += 2) {
    if (state::find_cluster_setting(args[i]) == nullptr) return transaction.queue_local(words);
  }
  transaction.queue_state(*state::command_by_number(state::number::configure), args);
}

bool is_secret_parameter(Words args, size_t i) {
  return follows(args, i, "requirepass") || follows(args, i, "masterauth") ||
         follows(args, i, "masteruser") || follows(args, i, "tls-key-file-pass") ||
         follows(args, i, "tls-client-key-file-pass");
}

bool names_only_parameters(Words args) {
  for (size_t i = 0; i < args.size(); i += 2) {
    if (find_parameter(args[i]) == nullptr) return false;
  }
  return true;
}

constexpr auto local_config_set = LocalCommand(run_config_set)
                                      .queued_by(queue_config_set)
                                      .hiding(is_secret_parameter)
                                      .audited_by({.could_accept = names_only_parameters});

constexpr CommandDefinition config_subcommands[] = {
    {.name = "config|get",
     .arity = -3,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .audit = state::Audit::never,
     .summary = "The parameters whose names match, with their values.",
     .arguments = "<pattern> [<pattern> ...]",
     .local = &runs<run_config_get>},
    {.name = "config|resetstat",
     .arity = 2,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .tips = tip_request_all_nodes | tip_response_all_succeeded,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "Set the counters of INFO to zero.",
     .local = &runs<run_config_resetstat, local_observes>},
    {.name = "config|rewrite",
     .arity = 2,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .tips = tip_request_all_nodes | tip_response_all_succeeded,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "Write the parameters into the configuration file of this node.",
     .local = &runs<run_config_rewrite>},
    {.name = "config|set",
     .arity = -4,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale | flag_audit_reserve,
     .tips = tip_request_all_nodes | tip_response_all_succeeded,
     .at_cluster_port = state::AtClusterPort::repeatable,
     .audit = state::Audit::with_arguments,
     .summary = "Set parameters, all of them or none.",
     .arguments = "<parameter> <value> [<parameter> <value> ...]",
     .local = &local_config_set},
    state::help_of("config|help"),
};

constexpr CommandDefinition config_definitions[] = {
    {.number = 1105,
     .name = "config",
     .arity = -2,
     .kind = state::CommandClass::cluster,
     .family = state::Family::server,
     .summary = "The parameters of this node and of the cluster.",
     .arguments = "GET pattern [pattern ...] | SET parameter value | ...",
     .subcommands = config_subcommands},
};

}  // namespace

std::span<const CommandDefinition> config_commands() { return config_definitions; }

}  // namespace coterie::server
