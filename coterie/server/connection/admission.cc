// See admission.h.
#include "coterie/server/connection/admission.h"

#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/connection/access/tenants.h"
#include "coterie/server/connection/clients/audit.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/loading.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/connection/topology/topology.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/renamed_commands.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/scripting/script_info.h"
#include "coterie/server/state/text/errors.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using state::CommandClass;
using state::CommandDefinition;

Admission refused(Client& client, std::string_view error) {
  refuse_request(client, error);
  return {Disposition::refused};
}

Admission held_for(Client& client, Wait reason) {
  client.wait_for(reason);
  return {Disposition::held};
}

// Refuses, and counts it among the command's rejected calls. An EXEC ends the transaction even so.
Admission rejected(Services& services, Client& client, const CommandDefinition& command,
                   std::string_view error) {
  ++services.measurements().commands.of(command).rejected;
  if (!command.has(flag_runs_transaction)) return refused(client, error);
  client.transaction().end();
  client.watches().clear();
  if (error.starts_with("ERR ")) error.remove_prefix(4);
  return refused(client, "EXECABORT Transaction discarded because of: " + std::string(error));
}

Admission refused_as_unknown(Client& client, Words words) {
  // A web page can make a browser send these to us; what follows is not meant as commands.
  if (same_word(words[0], "post") || same_word(words[0], "host:")) {
    COTERIE_COVERAGE_MARK("HTTP is sent to the port for clients");
    client.close_after_replies();
    return {Disposition::refused};
  }
  return refused(client, unknown_command_error(words));
}

// Also for the commands within ONCE, FENCE and EVENTUAL. Returns the part of `words` that begins with a
// name which is renamed or removed, or nothing.
Words undo_renaming(const Services& services, Words& words,
                    std::vector<std::string_view>& renamed) {
  const std::string& own = services.settings().renamed_commands;
  const std::string& list = own.empty() ? services.cluster_settings().renamed_commands : own;
  for (size_t at = 0; !list.empty() && at < words.size();) {
    const std::optional<std::string_view> name = state::command_called_by(list, words[at]);
    if (!name) return words.subspan(at);
    const CommandDefinition* command = services.commands().find(*name);
    if (command == nullptr) break;
    if (name->data() != words[at].data()) {
      if (renamed.empty()) renamed.assign(words.begin(), words.end());
      renamed[at] = command->name;
      words = renamed;
    }
    if (!state::holds_a_command(*command)) break;
    at += command->nested_at;
  }
  return {};
}

// What CLIENT LIST, MONITOR and INFO tell about a client's requests. `named`: by the first word.
void note_request(ClientInfo& info, const CommandDefinition& named,
                  const CommandDefinition& command, Words words) {
  info.last_command = &command;
  info.has_acted |= !command.has(flag_no_auth);
  info.uses_data |= !is_local(command) || command.has(flag_write);
  info.upper_case = words[0][0] < 'a';
  if (info.use == ClientInfo::Use::server || named.has(flag_also_of_sentinel)) return;
  info.use = named.has(flag_of_sentinel) ? ClientInfo::Use::sentinel : ClientInfo::Use::server;
}

// As CLIENT PAUSE WRITE sees it.
bool writes(Services& services, const CommandDefinition& command, Words args) {
  if (is_local(command) && state::holds_a_command(command)) return true;  // EVENTUAL
  if (is_local(command) || command.kind == CommandClass::internal || command.has(flag_keeps_data))
    return false;
  if (command.kind == CommandClass::read) return command.has(flag_paused_as_write);
  if (command.kind == CommandClass::blocking) return command.has(flag_write);
  const node::Catalog* state = services.view().catalog();
  return state == nullptr || !state::is_read_only_script(state->data(), command, args);
}

bool needs_data(const CommandDefinition& command) {
  return !is_local(command) || command.has(flag_write) || command.has(flag_readonly) ||
         command.has(flag_pubsub);
}

// REQUIRES: a pause is active
bool is_paused(Services& services, const Client& client, const CommandDefinition& command,
               Words args) {
  if (services.scheduler().pause().mode() == Pause::Mode::all) {
    const bool may_end_it =
        command.has(flag_no_auth) || local_part(command).has(local_changes_pause);
    return !may_end_it || !services.scheduler().is_pause_of_cluster();
  }
  if (!command.has(flag_runs_transaction)) return writes(services, command, args);
  std::vector<std::string_view> queued_args;
  for (std::string_view rest = client.transaction().encoded(); !rest.empty();) {
    const auto queued = state::CommandView::check(rest);
    queued->args(queued_args);
    if (writes(services, *state::command_by_number(queued->command()), queued_args)) return true;
    rest.remove_prefix(queued->size_bytes());
  }
  return false;
}

// The error for a command that would break the promise of ONERROR ROLLBACK; empty: none.
std::string rollback_error(const Transaction& transaction, const CommandDefinition& command,
                           Words args) {
  if (command.number == state::number::onerror) {
    if (!same_word(args[0], "rollback")) return "ERR syntax error: the command is ONERROR ROLLBACK";
    if (transaction.commands() > 0) return std::string(state::misplaced_onerror);
  }
  if (!transaction.rolls_back() || !is_local(command)) return {};
  return fmt::format("ERR '{}' cannot be rolled back: send it outside the transaction",
                     command.name);
}

Admission admit_to_transaction(Services& services, Client& client, const CommandDefinition& command,
                               Words args) {
  const CommandDefinition& exec = *state::command_by_number(state::number::exec);
  std::string error = state::nesting_error(exec, command);
  if (error.empty()) error = rollback_error(client.transaction(), command, args);
  if (!error.empty()) return refused(client, error);
  if (services.view().is_out_of_memory() && state::needs_memory(command, args)) {
    return rejected(services, client, command,
                    state::out_of_memory_error(services.view().snapshot()->data()));
  }
  return {Disposition::queue, &command};
}

// What can be known of the commands within ONCE and FENCE is checked before the log, with the
// errors that they would have got by themselves. Empty: there is no error.
std::string nested_error(const state::CommandTable& commands, const CommandDefinition& command,
                         Words words) {
  for (const CommandDefinition* outer = &command; state::holds_a_command(*outer);) {
    words = words.subspan(outer->nested_at);
    const CommandDefinition* inner = commands.find(words);
    if (inner == nullptr) return unknown_command_error(words);
    if (!state::arity_fits(*inner, words.size())) return wrong_arity_error(inner->name);
    if (std::string error = state::nesting_error(*outer, *inner); !error.empty()) return error;
    outer = inner;
  }
  return {};
}

// For a client that is not logged in, or a node that has just started. None: the request may go on.
std::optional<Admission> admit_login(Services& services, Client& client,
                                     const CommandDefinition& command) {
  Logins& logins = services.logins();
  const Progress progress = logins.starting() ? logins.readiness(client, command) : Progress{};
  if (progress.held) return Admission{Disposition::held};
  if (!progress.error.empty()) return rejected(services, client, command, progress.error);
  const ClientInfo& info = client.info();
  if (!info.authenticated && logins.holds_input(client)) return Admission{Disposition::held};
  if (info.authenticated) return std::nullopt;
  const std::string refusal = logins.log_in_implicitly(client);
  if (info.authenticated) return std::nullopt;
  if (logins.is_closed_to(info.remote)) {
    if (logins.starting() && logins.awaits_refresh(client)) return Admission{Disposition::held};
    client.close_after_replies();
    return refused(client, protected_mode_error);
  }
  if (command.has(flag_no_auth)) return std::nullopt;
  if (Audit* audit = services.settings().audit)
    audit->denied(&client, {}, {Audit::not_logged_in, command.name, {}});
  return rejected(services, client, command, refusal.empty() ? not_authenticated_error : refusal);
}

// For a client of a cluster that has users. None: its user may send this request.
std::optional<Admission> admit_user(Services& services, Client& client,
                                    const CommandDefinition& command, Words words) {
  // Only this node checks an administrative command, so it first learns of revocations.
  if (command.has(flag_admin) && services.logins().awaits_refresh(client))
    return Admission{Disposition::held};
  const state::Account& account = *client.info().account;
  const bool queued = client.transaction().active();
  // The state checks a read anyway. A write is checked here too, to keep refused ones out of the log.
  if (account.unrestricted() ||
      (command.kind == CommandClass::read && !queued && !kills_scripts(command) &&
       shown_function(services, client, command) == nullptr))
    return std::nullopt;
  std::optional<state::DeniedRequest> denial = denial_of(services, account, command, words);
  if (!denial) return std::nullopt;
  // The permission may just have been granted through another node.
  if (services.logins().awaits_refresh(client)) return Admission{Disposition::held};
  if (queued) denial->context = state::DeniedRequest::Context::multi;
  if (!local_part(command).has(local_denied_quietly)) services.permissions().deny(&client, *denial);
  return rejected(services, client, command, denial->error);
}

// A connection without AUTH comes under the limits of its user at its first command, not when it
// connects, because it may be about to log in as another user. None: the request may go on.
std::optional<Admission> admit_to_limits(Services& services, Client& client,
                                         const CommandDefinition& command) {
  Tenants& tenants = services.tenants();
  const std::string error = tenants.user_refusal(client, client.info().user);
  if (error.empty() && tenants.may_request(client)) return std::nullopt;
  if (error.empty()) return Admission{Disposition::held};
  client.close_after_replies();
  return rejected(services, client, command, error);
}

// While a long script holds up others. None: the request does not depend on it.
std::optional<Admission> admit_beside_script(Services& services, Client& client,
                                             const CommandDefinition& command,
                                             const state::LongScript& script) {
  const bool depends = needs_data(command) || command.has(flag_runs_transaction) ||
                       local_part(command).has(local_tells_of_scripts);
  if (!depends || kills_scripts(command) || shown_function(services, client, command) != nullptr)
    return std::nullopt;
  // It may follow the script itself in a pipeline.
  if (client.pipeline().waiting()) return held_for(client, Wait::replies);
  if (services.scheduler().pauses_for_script()) return held_for(client, Wait::pause);
  return rejected(services, client, command, state::busy_error(script.is_function()));
}

// None: the request may go on in spite of the import.
std::optional<Admission> admit_beside_import(Services& services, Client& client,
                                             const CommandDefinition& command) {
  const bool shows = command.has(flag_runs_transaction) ? client.transaction().has_state_commands()
                                                        : shows_data(command);
  if (!shows || client.info().reads_import) return std::nullopt;
  // It may just have ended through another node.
  if (services.logins().awaits_refresh(client)) return Admission{Disposition::held};
  return rejected(services, client, command, importing_error(services.view().catalog()));
}

// For a stand-in that was told to follow another server. Sentinels go on talking through its channels.
std::optional<Admission> admit_beside_successor(Services& services, Client& client,
                                                const CommandDefinition& command, Words args) {
  const bool uses_data = command.has(flag_runs_transaction)
                             ? client.transaction().has_state_commands()
                             : needs_data(command) && !command.has(flag_pubsub);
  if (!uses_data) return std::nullopt;
  return rejected(services, client, command,
                  fmt::format("{} {}", writes(services, command, args) ? "READONLY" : "MASTERDOWN",
                              successor_text(*services.settings().successor)));
}

// For a node that has just started. None: the request may go on. Because of this check, nothing behind
// it asks for a feature up to Feature::baseline.
std::optional<Admission> admit_to_old_data(Services& services, Client& client,
                                           const CommandDefinition& command) {
  if (!services.view().freshness().has_old_data ||
      (!needs_data(command) && !command.has(flag_runs_transaction)))
    return std::nullopt;
  if (services.logins().awaits_refresh(client)) return Admission{Disposition::held};
  return rejected(services, client, command,
                  "LOADING not executed: the data are from a version before 0.5, and are served "
                  "when a majority of the nodes has upgraded them");
}

// The checks of a well-formed request: whether this client may use this command now.
Admission admit_command(Services& services, Client& client, const CommandDefinition& command,
                        Words words) {
  const ClientInfo& info = client.info();
  if (!info.authenticated || services.logins().starting()) {
    if (const auto stop = admit_login(services, client, command)) return *stop;
    if (const auto stop = admit_to_old_data(services, client, command)) return *stop;
  }
  if (services.tenants().limits_users() && !command.has(flag_no_auth)) {
    if (const auto stop = admit_to_limits(services, client, command)) return *stop;
  }
  if (info.account != nullptr) {
    if (const auto stop = admit_user(services, client, command, words)) return *stop;
  }
  if (client.subscriptions().any() && info.protocol == resp::Protocol::resp2 &&
      !command.has(flag_runs_subscribed))
    return rejected(services, client, command, subscriber_error(command.name));
  if (services.settings().witness && needs_data(command))
    return rejected(services, client, command, node::witness_error);
  if (info.monitor && !is_local(command))
    return rejected(services, client, command, "ERR Replica can't interact with the keyspace");
  const Words args = words.subspan(command.name_words);
  if (services.scheduler().pause().active() && is_paused(services, client, command, args))
    return held_for(client, Wait::pause);
  if (const state::LongScript* script = services.scheduler().long_scripts().obstacle()) {
    if (const auto stop = admit_beside_script(services, client, command, *script)) return *stop;
  }
  if (is_loading_import(services.view().catalog())) [[unlikely]] {
    if (const auto stop = admit_beside_import(services, client, command)) return *stop;
  }
  if (services.settings().successor) [[unlikely]] {
    if (const auto stop = admit_beside_successor(services, client, command, args)) return *stop;
  }
  Admission admission{Disposition::execute, &command};
  if (client.transaction().active() && !command.has(flag_runs_in_multi))
    admission = admit_to_transaction(services, client, command, args);
  if (admission.disposition == Disposition::refused) return admission;
  if (state::holds_a_command(command)) {
    const std::string error = nested_error(services.commands(), command, words);
    if (!error.empty()) return refused(client, error);
  }
  if (info.direct && !info.reads_import) {
    const std::string error =
        cluster_port_error(services, services.primaries(), client, command, words);
    if (!error.empty()) return rejected(services, client, command, error);
  }
  return admission;
}

}  // namespace

const state::LongScript* shown_function(Services& services, Client& client,
                                        const CommandDefinition& command) {
  if (!command.has(state::trait_shows_function) || client.transaction().active() ||
      services.view().catalog() == nullptr)
    return nullptr;
  return services.scheduler().long_scripts().running_function();
}

Admission admit(Services& services, Client& client, Words& words,
                std::vector<std::string_view>& renamed) {
  const Words gone = undo_renaming(services, words, renamed);
  const CommandDefinition* named = gone.empty() ? services.commands().find(words[0]) : nullptr;
  if (client.outbox().withholds() && (named == nullptr || !named->has(flag_changes_subscriptions)))
    return held_for(client, Wait::subscriptions);
  if (client.info().share != nullptr && !services.tenants().may_request(client))
    return {Disposition::held};
  if (named == nullptr) return refused_as_unknown(client, gone.empty() ? words : gone);
  if (!state::arity_fits(*named, words.size()))
    return rejected(services, client, *named, wrong_arity_error(named->name));
  if (words.size() - 1 > state::batch_arguments_max)
    return refused(client,
                   fmt::format("ERR too many arguments: at most {}", state::batch_arguments_max));
  const CommandDefinition* command = named;
  if (!named->subcommands.empty() && words.size() > 1) {
    command = state::find_subcommand(*named, words[1]);
    if (command == nullptr) return refused(client, unknown_subcommand_error(named->name, words[1]));
    if (!state::arity_fits(*command, words.size()))
      return rejected(services, client, *command, wrong_arity_error(command->name));
  }
  note_request(client.info(), *named, *command, words);
  return admit_command(services, client, *command, words);
}

void admit_incomplete(Services& services, Client& client) {
  if (client.info().share != nullptr && client.input_bytes() > services.limits().input.free_bytes)
    services.tenants().may_request(client);
}

void refuse_request(Client& client, std::string_view error) {
  if (client.transaction().active()) client.transaction().refuse();
  client.pipeline().answer(reply_error(error));
}

}  // namespace coterie::server
