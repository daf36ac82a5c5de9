// CLIENT: about this connection, and about the other connections of the node.
#include <algorithm>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "coterie/base/text/host.h"
#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/client_commands.h"
#include "coterie/server/connection/pubsub/tracking.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/pauses.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::CommandTip;
using state::CommandDefinition;

bool printable_word(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= '!' && c <= '~'; });
}

std::string flags_of(const Services& services, const Client& client) {
  std::string flags;
  if (client.info().monitor) flags += 'O';
  if (client.info().follows) flags += 'S';
  if (client.info().no_evict) flags += 'e';
  if (client.info().no_touch) flags += 'T';
  if (client.subscriptions().any()) flags += 'P';
  if (client.transaction().active()) flags += 'x';
  if (client.pipeline().blocked() || client.paused()) flags += 'b';
  flags += tracking_flags(services.tracking().find(client.info().id));
  if (client.info().stale_reads) flags += 'r';
  if (client.ending()) flags += 'c';
  if (is_socket_path(client.info().remote)) flags += 'U';
  return flags.empty() ? "N" : flags;
}

std::string local_address(const NodeContext& context, const Client& client) {
  const SocketFacts socket = client.socket();
  return socket.local.empty() ? context.settings().listen : socket.local;
}

// Arguments are not copied out of the input, and replies have no buffer of a fixed size.
std::string buffers_of(const Client& client) {
  const size_t input = client.input_bytes(), gathered = client.outbox().gathered_bytes();
  const size_t room = client.input_buffer_bytes();
  return fmt::format(
      "qbuf={} qbuf-free={} argv-mem=0 multi-mem={} rbs=0 rbp=0 obl={} oll={} omem={} tot-mem={}",
      input, room - std::min(room, input), client.transaction().bytes(), gathered,
      client.pipeline().replies().size(), client.output_bytes(), client.total_bytes());
}

int64_t seconds_since(const NodeContext& context, Instant then) {
  return (context.now().monotonic - then).ns / 1'000'000'000;
}

bool is_type(const Client& client, std::string_view type) {
  if (client.info().follows) return same_word(type, "replica") || same_word(type, "slave");
  return same_word(type, client.subscriptions().any() ? "pubsub" : "normal");
}

bool known_type(std::string_view type) {
  return same_word(type, "normal") || same_word(type, "pubsub") || same_word(type, "master") ||
         same_word(type, "replica") || same_word(type, "slave");
}

Outcome run_client_id(LocalCall& call) {
  return call.integer(static_cast<int64_t>(call.client.info().id));
}

Outcome run_client_getname(LocalCall& call) {
  const std::string& name = call.client.info().name;
  return name.empty() ? call.null() : call.bulk(name);
}

Outcome run_client_setname(LocalCall& call) {
  if (const std::string error = client_name_error(call.services, call.words[2]); !error.empty())
    return call.refuse(error);
  call.client.info().name = call.words[2];
  return call.ok();
}

Outcome run_client_setinfo(LocalCall& call) {
  const std::string_view option = call.words[2], value = call.words[3];
  ClientInfo& info = call.client.info();
  const bool is_name = same_word(option, "lib-name"), is_version = same_word(option, "lib-ver");
  if (!is_name && !is_version)
    return call.refuse(fmt::format("ERR Unrecognized option '{}'", option));
  const std::string error =
      client_name_error(call.services, value, is_name ? "lib-name" : "lib-ver");
  if (!error.empty()) return call.refuse(error);
  (is_name ? info.client_library : info.client_library_version) = value;
  return call.ok();
}

Outcome list_by_id(LocalCall& call) {
  std::string text;
  std::set<int64_t> listed;
  for (std::string_view word : call.words.subspan(3)) {
    const auto id = state::parse_integer(word);
    if (!id || *id < 0) return call.refuse("ERR Invalid client ID");
    const Client* client = call.services.clients().find(static_cast<ClientId>(*id));
    if (client != nullptr && listed.insert(*id).second)
      text += describe_client(call.services, *client) + "\n";
  }
  return call.text(text);
}

Outcome run_client_list(LocalCall& call) {
  const Words words = call.words;
  std::string_view type;
  if (words.size() == 4 && same_word(words[2], "type")) {
    type = words[3];
    if (!known_type(type)) return call.refuse(fmt::format("ERR Unknown client type '{}'", type));
  } else if (words.size() > 3 && same_word(words[2], "id")) {
    return list_by_id(call);
  } else if (words.size() != 2) {
    return call.refuse(syntax_error);
  }
  std::string text;
  for (const auto& [id, client] : call.services.clients().all()) {
    if (type.empty() || is_type(*client, type))
      text += describe_client(call.services, *client) + "\n";
  }
  return call.text(text);
}

Outcome run_client_info(LocalCall& call) {
  return call.text(describe_client(call.services, call.client) + "\n");
}

// ON or OFF into `flag`.
Outcome switch_flag(LocalCall& call, bool& flag) {
  const bool on = same_word(call.words[2], "on");
  if (!on && !same_word(call.words[2], "off")) return call.refuse(syntax_error);
  flag = on;
  return call.ok();
}

Outcome run_client_no_evict(LocalCall& call) {
  return switch_flag(call, call.client.info().no_evict);
}
Outcome run_client_no_touch(LocalCall& call) {
  return switch_flag(call, call.client.info().no_touch);
}

// Valkey's only capability, `redirect`, lets a replica refer a client to the primary. Every node
// here serves every command, so there is nothing to remember. Unknown ones are ignored there, too.
Outcome run_client_capa(LocalCall& call) { return call.ok(); }

Outcome run_client_reply(LocalCall& call) {
  ClientInfo& info = call.client.info();
  if (same_word(call.words[2], "on")) {
    info.replies = ClientInfo::Replies::on;
    call.reply.simple("OK");
  } else if (same_word(call.words[2], "off")) {
    info.replies = ClientInfo::Replies::off;
  } else if (same_word(call.words[2], "skip")) {
    if (info.replies != ClientInfo::Replies::off) info.replies = ClientInfo::Replies::skip_next;
  } else {
    call.reply.error(syntax_error);
  }
  return Outcome::done;
}

Outcome run_client_maint_notifications(LocalCall& call) {
  const Words words = call.words;
  if (call.services.settings().personality == Personality::single)
    return call.refuse(unknown_subcommand_error("client", words[1]));
  const bool on = same_word(words[2], "on");
  const bool has_type = words.size() == 5 && same_word(words[3], "moving-endpoint-type");
  if ((!on && !same_word(words[2], "off")) || (words.size() > 3 && !has_type))
    return call.refuse(syntax_error);
  // A node has one address, whichever kind is asked for.
  const auto is = [&](std::string_view type) { return has_type && same_word(words[4], type); };
  if (has_type && !is("internal-ip") && !is("internal-fqdn") && !is("external-ip") &&
      !is("external-fqdn") && !is("none"))
    return call.refuse(syntax_error);
  if (!on) {
    call.services.failovers().stop_notifying(call.client);
  } else if (call.client.info().protocol == resp::Protocol::resp3) {
    call.services.failovers().notify(call.client.info(), !is("none"));
  } else {
    return call.refuse("ERR maintenance notifications need RESP3: send HELLO 3 first");
  }
  return call.ok();
}

struct KillFilter {
  std::optional<ClientId> id;
  std::optional<std::string_view> remote, listen;
  std::string_view type, user;
  int64_t age_seconds_min = 0;
  bool skip_me = true;

  bool matches(const Services& services, const Client& client) const {
    return (!id || client.info().id == *id) && (!remote || client.info().remote == remote) &&
           (!listen || local_address(services, client) == listen) &&
           (type.empty() || is_type(client, type)) &&
           (user.empty() || client.info().user == user) &&
           seconds_since(services, client.info().created) >= age_seconds_min;
  }
};

// Returns an error, or nothing.
std::string parse_kill(const Services& services, Words words, KillFilter& filter) {
  if (words.size() % 2 != 0) return std::string(syntax_error);
  for (size_t i = 2; i < words.size(); i += 2) {
    const std::string_view option = words[i], value = words[i + 1];
    if (same_word(option, "id")) {
      const auto id = state::parse_integer(value);
      if (!id || *id < 1) return "ERR client-id should be greater than 0";
      filter.id = static_cast<ClientId>(*id);
    } else if (same_word(option, "maxage")) {
      const auto age = state::parse_integer(value);
      if (!age) return "ERR maxage is not an integer or out of range";
      if (*age < 1) return "ERR maxage should be greater than 0";
      filter.age_seconds_min = *age;
    } else if (same_word(option, "type")) {
      if (!known_type(value)) return fmt::format("ERR Unknown client type '{}'", value);
      filter.type = value;
    } else if (same_word(option, "addr")) {
      filter.remote = value;
    } else if (same_word(option, "laddr")) {
      filter.listen = value;
    } else if (same_word(option, "user")) {
      if (services.logins().users().named(value) == nullptr)
        return fmt::format("ERR No such user '{}'", value);
      filter.user = value;
    } else if (same_word(option, "skipme") && (same_word(value, "yes") || same_word(value, "no"))) {
      filter.skip_me = same_word(value, "yes");
    } else {
      return std::string(syntax_error);
    }
  }
  return {};
}

Outcome run_client_kill(LocalCall& call) {
  KillFilter filter;
  const bool by_address = call.words.size() == 3;  // the old form
  if (by_address) {
    filter.remote = call.words[2];
    filter.skip_me = false;
  } else if (const std::string error = parse_kill(call.services, call.words, filter);
             !error.empty()) {
    return call.refuse(error);
  }
  int64_t killed = 0;
  for (const auto& [id, client] : call.services.clients().all()) {
    if (client->cut_off() || !filter.matches(call.services, *client)) continue;
    if (client == &call.client) {
      if (filter.skip_me) continue;
      call.services.failovers().stop_notifying(*client);
      client->close_after_replies();
    } else {
      call.services.failovers().close(*client);
    }
    ++killed;
  }
  if (!by_address) return call.integer(killed);
  return killed > 0 ? call.ok() : call.refuse(no_such_client_error);
}

Outcome run_client_unblock(LocalCall& call) {
  if (call.words.size() > 4) return call.refuse(subcommand_syntax_error(call.words));
  ReplyBuilder theirs;
  if (call.words.size() == 3 || same_word(call.words[3], "timeout")) {
    theirs.null_array();
  } else if (same_word(call.words[3], "error")) {
    theirs.error("UNBLOCKED client unblocked via CLIENT UNBLOCK");
  } else {
    return call.refuse("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const auto id = state::parse_integer(call.words[2]);
  if (!id) return call.refuse(state::errors::not_an_integer);
  Client* client = call.services.clients().find(static_cast<ClientId>(*id));
  if (client != nullptr && client->pipeline().blocked() && call.in_transaction)
    return call.refuse("ERR EXEC cannot wait until a client is unblocked: send this outside MULTI");
  if (client == nullptr || !call.services.other_nodes().unblock(call, *client, theirs.take()))
    call.reply.integer(0);
  return Outcome::done;
}

Outcome change_cluster_pause(LocalCall& call, Pause::Mode mode, int64_t ms) {
  const std::string number = std::to_string(static_cast<int>(mode)), length = std::to_string(ms);
  const std::string_view args[] = {number, length};
  call.client.pipeline().ask_log(*state::command_by_number(state::change_pause_number), 0, args);
  call.client.pipeline().hold_what_follows();
  return Outcome::done;
}

// Empty: this client may change the pause of the cluster.
std::string_view cluster_pause_error(const LocalCall& call) {
  const node::Catalog* state = call.services.view().catalog();
  if (call.in_transaction) return "ERR a cluster cannot be paused or unpaused inside MULTI";
  if (call.services.settings().witness) return node::witness_error;
  if (state != nullptr && state->has(Feature::cluster_pauses)) return {};
  return "TRYAGAIN a cluster can be paused when all nodes run this version, and this one has "
         "caught up";
}

// First all nodes in reach hold their clients back and finish the writes under way, which the pause
// would refuse. The question has the number of changes so far in the place of the milliseconds.
Outcome pause_cluster(LocalCall& call, Pause::Mode mode, int64_t ms) {
  constexpr Duration patience = seconds(1);
  Services& services = call.services;
  const bool is_busy = services.gateway().pending_bytes() > 0;
  if (call.is_asked_by_node()) {
    services.scheduler().prepare_pause(mode, ms);
    return call.bulk(is_busy ? "busy" : "idle");
  }
  if (const std::string_view error = cluster_pause_error(call); !error.empty())
    return call.refuse(error);
  if (call.client.pipeline().waiting()) return Outcome::held;
  const int64_t changes = services.view().catalog()->settings().pause_changes;
  const bool may_wait = services.scheduler().prepare_pause(mode, changes) < patience;
  const std::vector<std::string> question{"client", "pause", std::to_string(changes),
                                          mode == Pause::Mode::all ? "all" : "write"};
  auto answers = services.other_nodes().inquire(call.client, question);
  // This node's own writes are ahead of the pause in the log, but not in those of other groups.
  if (answers && may_wait && (is_busy || std::ranges::count(*answers, "busy") > 0))
    answers = services.other_nodes().inquire(call.client, question);
  return answers ? change_cluster_pause(call, mode, ms) : Outcome::held;
}

Outcome run_client_pause(LocalCall& call) {
  if (call.words.size() > 4) return call.refuse(subcommand_syntax_error(call.words));
  const bool all = call.words.size() == 3 || same_word(call.words[3], "all");
  if (!all && !same_word(call.words[3], "write"))
    return call.refuse("ERR CLIENT PAUSE mode must be WRITE or ALL");
  const auto ms = state::parse_integer(call.words[2]);
  if (!ms) return call.refuse("ERR timeout is not an integer or out of range");
  if (*ms < 0) return call.refuse(state::errors::timeout_negative);
  if (*ms > INT64_MAX - call.services.now().wall.ms)
    return call.refuse(state::errors::timeout_out_of_range);
  const Pause::Mode mode = all ? Pause::Mode::all : Pause::Mode::writes;
  const int64_t length_ms = std::min(*ms, Pause::duration_max.ms());
  if (call.services.nodes() > 1 || call.is_asked_by_node())
    return pause_cluster(call, mode, length_ms);
  Client& client = call.client;
  if (!call.in_transaction && client.pipeline().waiting()) return Outcome::held;
  call.services.scheduler().begin_pause(mode, milliseconds(length_ms));
  if (call.in_transaction || call.services.gateway().pending_bytes() == 0) return call.ok();
  // Writes that are on their way are applied before the OK: any command behind them in the log tells when.
  const std::string_view any_key = "paused";
  const auto to_ok = [](Reply answer) { return is_error(answer) ? answer : reply_ok(); };
  client.pipeline().ask_log(*state::command_by_number(state::number::revisions), 0, {&any_key, 1},
                            std::make_unique<ReplyPlan>(FunctionPlan{to_ok}));
  return Outcome::done;
}

Outcome run_client_unpause(LocalCall& call) {
  Services& services = call.services;
  services.scheduler().end_pause();
  const node::Catalog* state = services.view().catalog();
  if ((services.nodes() == 1 && !services.scheduler().is_pause_of_cluster()) ||
      (state != nullptr && !state->has(Feature::cluster_pauses)))
    return call.ok();
  if (const std::string_view error = cluster_pause_error(call); !error.empty())
    return call.refuse(error);
  return call.client.pipeline().waiting() ? Outcome::held
                                          : change_cluster_pause(call, Pause::Mode::none, 0);
}

constexpr auto local_client_pause =
    LocalCommand(run_client_pause, local_changes_pause).merged_by(merge_rules::inquiries);

constexpr auto local_client_list = LocalCommand(run_client_list).merged_by(merge_rules::lines);

constexpr auto local_client_kill = LocalCommand(run_client_kill).merged_by(merge_rules::kills);

constexpr auto local_client_unblock =
    LocalCommand(run_client_unblock).merged_by(merge_rules::unblocks);

constexpr CommandDefinition client_subcommands[] = {
    {.name = "client|caching",
     .arity = 3,
     .flags = flag_noscript | flag_loading | flag_stale | flag_refused_in_multi,
     .summary = "Track the keys of the next command, or do not.",
     .arguments = "(YES|NO)",
     .local = &runs<run_client_caching>},
    {.name = "client|capa",
     .arity = -3,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "Accepted; no client is ever redirected.",
     .arguments = "<capability> [<capability> ...]",
     .local = &runs<run_client_capa>},
    {.name = "client|getredir",
     .arity = 2,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "The client that gets the invalidations of this one.",
     .local = &runs<run_client_getredir>},
    {.name = "client|getname",
     .arity = 2,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "The name of this connection.",
     .local = &runs<run_client_getname>},
    {.name = "client|id",
     .arity = 2,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "The id of this connection.",
     .local = &runs<run_client_id>},
    {.name = "client|info",
     .arity = 2,
     .flags = flag_noscript | flag_loading | flag_stale,
     .tips = tip_nondeterministic_output,
     .summary = "This connection, as LIST shows it.",
     .local = &runs<run_client_info>},
    {.name = "client|kill",
     .arity = -3,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .audit = state::Audit::with_arguments,
     .summary =
         "Close connections: ADDR, ID, LADDR, MAXAGE, SKIPME (yes|no), TYPE (normal|pubsub), USER.",
     .arguments = "<address> | <option> <value> [<option> <value> ...]",
     .local = &local_client_kill},
    {.name = "client|list",
     .arity = -2,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .tips = tip_nondeterministic_output,
     .at_cluster_port = state::AtClusterPort::own_share,
     .audit = state::Audit::never,
     .summary = "The connections of all nodes.",
     .arguments = "[TYPE (normal|pubsub) | ID <id> [<id> ...]]",
     .local = &local_client_list},
    {.name = "client|maint_notifications",
     .arity = -3,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "Push messages when the leader changes, and before this node stops.",
     .arguments = "(ON|OFF) [MOVING-ENDPOINT-TYPE <type>]",
     .local = &runs<run_client_maint_notifications, local_denied_quietly>},
    {.name = "client|no-evict",
     .arity = 3,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .audit = state::Audit::never,
     .summary = "Close this one last when clients together take too much memory.",
     .arguments = "(ON|OFF)",
     .local = &runs<run_client_no_evict>},
    {.name = "client|no-touch",
     .arity = 3,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "Accepted; there are no access times.",
     .arguments = "(ON|OFF)",
     .local = &runs<run_client_no_touch>},
    {.name = "client|pause",
     .arity = -3,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .audit = state::Audit::with_arguments,
     .summary = "Hold back the commands of all clients, or only their writes.",
     .arguments = "<milliseconds> [WRITE|ALL]",
     .local = &local_client_pause},
    {.name = "client|reply",
     .arity = 3,
     .flags = flag_noscript | flag_loading | flag_stale | flag_refused_in_multi,
     .summary = "Whether commands of this connection are answered.",
     .arguments = "(ON|OFF|SKIP)",
     .local = &runs<run_client_reply>},
    {.name = "client|setinfo",
     .arity = 4,
     .flags = flag_noscript | flag_loading | flag_stale,
     .tips = tip_request_all_nodes | tip_response_all_succeeded,
     .summary = "What the client library is.",
     .arguments = "(LIB-NAME|LIB-VER) <value>",
     .local = &runs<run_client_setinfo>},
    {.name = "client|setname",
     .arity = 3,
     .flags = flag_noscript | flag_loading | flag_stale,
     .tips = tip_request_all_nodes | tip_response_all_succeeded,
     .summary = "Give this connection a name.",
     .arguments = "<name>",
     .local = &runs<run_client_setname>},
    {.name = "client|tracking",
     .arity = -3,
     .flags = flag_noscript | flag_loading | flag_stale | flag_refused_in_multi,
     .summary = "Be told when keys change that this client has read.",
     .arguments =
         "(ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> ...] [OPTIN] [OPTOUT] [NOLOOP]",
     .local = &runs<run_client_tracking>},
    {.name = "client|trackinginfo",
     .arity = 2,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "The options of tracking.",
     .local = &runs<run_client_trackinginfo>},
    {.name = "client|unblock",
     .arity = -3,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .audit = state::Audit::with_arguments,
     .summary = "End the command that a client waits in, as a timeout or with an error.",
     .arguments = "<id> [TIMEOUT|ERROR]",
     .local = &local_client_unblock},
    {.name = "client|unpause",
     .arity = 2,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .summary = "End a pause.",
     .local = &runs<run_client_unpause, local_changes_pause>},
    state::help_of("client|help"),
};

constexpr CommandDefinition client_definitions[] = {
    {.number = 1007,
     .name = "client",
     .arity = -2,
     .flags = flag_keeps_caching,
     .family = state::Family::connection,
     .summary = "About this connection and the others of its node.",
     .arguments = "ID | GETNAME | SETNAME name | SETINFO attribute value | LIST | INFO | ...",
     .subcommands = client_subcommands},
};

}  // namespace

std::string describe_client(const Services& services, const Client& client) {
  const ClientInfo& info = client.info();
  const Transaction& transaction = client.transaction();
  return fmt::format(
      "id={} addr={} laddr={} fd={} name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} "
      "multi={} watch={} {} events={}{} cmd={} user={} "
      "redir={} resp={} lib-name={} lib-ver={}",
      info.id, info.remote, local_address(services, client), client.socket().descriptor, info.name,
      seconds_since(services, info.created), seconds_since(services, info.last_active),
      flags_of(services, client), info.db, client.subscriptions().of(Subscription::channel).size(),
      client.subscriptions().of(Subscription::pattern).size(),
      client.subscriptions().of(Subscription::shard_channel).size(),
      transaction.active() ? static_cast<int64_t>(transaction.commands()) : -1,
      client.watches().size(), buffers_of(client), client.wants_input() ? "r" : "",
      client.output_bytes() > client.outbox().gathered_bytes() ? "w" : "",
      info.last_command != nullptr ? info.last_command->name : "NULL", info.user,
      redirection(services.tracking().find(info.id)), static_cast<int>(info.protocol),
      info.client_library, info.client_library_version);
}

std::string client_name_error(const NodeContext& context, std::string_view name,
                              std::string_view what) {
  if (name.size() > context.limits().name_bytes_max)
    return fmt::format("ERR {} cannot have more than {} bytes.", what,
                       context.limits().name_bytes_max);
  if (printable_word(name)) return {};
  return fmt::format("ERR {} cannot contain spaces, newlines or special characters.", what);
}

std::span<const CommandDefinition> client_commands() { return client_definitions; }

}  // namespace coterie::server
