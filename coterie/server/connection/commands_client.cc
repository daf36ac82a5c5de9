// CLIENT: about this connection, and about the other connections of the node.
#include <algorithm>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "coterie/server/connection/errors.h"
#include "coterie/server/connection/hub.h"
#include "coterie/server/connection/local_command.h"
#include "coterie/server/connection/tracking.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using state::CommandDefinition;

bool printable_word(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= '!' && c <= '~'; });
}

std::string flags_of(const Hub& hub, const Connection& connection) {
  std::string flags;
  if (connection.info().monitor) flags += 'O';
  if (connection.info().no_evict) flags += 'e';
  if (connection.info().no_touch) flags += 'T';
  if (connection.subscriptions() > 0) flags += 'P';
  if (connection.transaction().active()) flags += 'x';
  if (connection.blocked() || connection.paused()) flags += 'b';
  flags += tracking_flags(hub.tracking().find(connection.info().id));
  if (connection.info().stale_reads) flags += 'r';
  if (connection.ending()) flags += 'c';
  return flags.empty() ? "N" : flags;
}

std::string local_address(const Hub& hub, const Connection& connection) {
  const SocketFacts socket = connection.socket();
  return socket.local.empty() ? hub.settings().listen : socket.local;
}

// Arguments are not copied out of the input, and replies have no buffer of a fixed size.
std::string buffers_of(const Connection& connection) {
  const size_t input = connection.input_bytes(), gathered = connection.gathered_output_bytes();
  const size_t room = connection.input_buffer_bytes();
  return fmt::format(
      "qbuf={} qbuf-free={} argv-mem=0 multi-mem={} rbs=0 rbp=0 obl={} oll={} omem={} tot-mem={}",
      input, room - std::min(room, input), connection.transaction().bytes(), gathered,
      connection.replies_waiting(), connection.output_bytes(), connection.total_bytes());
}

int64_t seconds_since(const Hub& hub, Instant then) {
  return (hub.now().monotonic - then).ns / 1'000'000'000;
}

std::string describe(const Hub& hub, const Connection& connection) {
  const ClientInfo& info = connection.info();
  const Transaction& transaction = connection.transaction();
  return fmt::format(
      "id={} addr={} laddr={} fd={} name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} "
      "multi={} watch={} {} events={}{} cmd={} user=default "
      "redir={} resp={} lib-name={} lib-ver={}",
      info.id, info.remote, local_address(hub, connection), connection.socket().descriptor,
      info.name, seconds_since(hub, info.created), seconds_since(hub, info.last_active),
      flags_of(hub, connection), info.db, connection.channels().size(),
      connection.patterns().size(), connection.shard_channels().size(),
      transaction.active() ? static_cast<int64_t>(transaction.commands()) : -1,
      connection.watches().size(), buffers_of(connection), connection.wants_input() ? "r" : "",
      connection.output_bytes() > connection.gathered_output_bytes() ? "w" : "", info.last_command,
      redirection(hub.tracking().find(info.id)), static_cast<int>(info.protocol),
      info.client_library, info.client_library_version);
}

bool is_type(const Connection& connection, std::string_view type) {
  return same_word(type, connection.subscriptions() > 0 ? "pubsub" : "normal");
}

bool known_type(std::string_view type) {
  return same_word(type, "normal") || same_word(type, "pubsub") || same_word(type, "master") ||
         same_word(type, "replica") || same_word(type, "slave");
}

Outcome run_client_id(LocalCall& call) {
  call.reply.integer(static_cast<int64_t>(call.connection.info().id));
  return Outcome::done;
}

Outcome run_client_getname(LocalCall& call) {
  const std::string& name = call.connection.info().name;
  name.empty() ? call.reply.null() : call.reply.bulk(name);
  return Outcome::done;
}

Outcome run_client_setname(LocalCall& call) {
  if (const std::string error = client_name_error(call.hub, call.words[2]); !error.empty()) {
    call.reply.error(error);
    return Outcome::done;
  }
  call.connection.info().name = call.words[2];
  call.reply.simple("OK");
  return Outcome::done;
}

Outcome run_client_setinfo(LocalCall& call) {
  const std::string_view option = call.words[2], value = call.words[3];
  ClientInfo& info = call.connection.info();
  const bool is_name = same_word(option, "lib-name"), is_version = same_word(option, "lib-ver");
  if (!is_name && !is_version) {
    call.reply.error(fmt::format("ERR Unrecognized option '{}'", option));
  } else if (const std::string error =
                 client_name_error(call.hub, value, is_name ? "lib-name" : "lib-ver");
             !error.empty()) {
    call.reply.error(error);
  } else {
    (is_name ? info.client_library : info.client_library_version) = value;
    call.reply.simple("OK");
  }
  return Outcome::done;
}

Outcome list_by_id(LocalCall& call) {
  std::string text;
  std::set<int64_t> listed;
  for (std::string_view word : call.words.subspan(3)) {
    const auto id = state::parse_integer(word);
    if (!id || *id < 0) {
      call.reply.error("ERR Invalid client ID");
      return Outcome::done;
    }
    const Connection* client = call.hub.find(static_cast<ClientId>(*id));
    if (client != nullptr && listed.insert(*id).second) text += describe(call.hub, *client) + "\n";
  }
  call.reply.raw(resp::reply_text(text).view());
  return Outcome::done;
}

Outcome run_client_list(LocalCall& call) {
  const Words words = call.words;
  std::string_view type;
  if (words.size() == 4 && same_word(words[2], "type")) {
    type = words[3];
    if (!known_type(type)) {
      call.reply.error(fmt::format("ERR Unknown client type '{}'", type));
      return Outcome::done;
    }
  } else if (words.size() > 3 && same_word(words[2], "id")) {
    return list_by_id(call);
  } else if (words.size() != 2) {
    call.reply.error(syntax_error);
    return Outcome::done;
  }
  std::string text;
  for (const auto& [id, client] : call.hub.connections()) {
    if (type.empty() || is_type(*client, type)) text += describe(call.hub, *client) + "\n";
  }
  call.reply.raw(resp::reply_text(text).view());
  return Outcome::done;
}

Outcome run_client_info(LocalCall& call) {
  call.reply.raw(resp::reply_text(describe(call.hub, call.connection) + "\n").view());
  return Outcome::done;
}

// ON or OFF into `flag`.
Outcome switch_flag(LocalCall& call, bool& flag) {
  const bool on = same_word(call.words[2], "on");
  if (!on && !same_word(call.words[2], "off")) {
    call.reply.error(syntax_error);
    return Outcome::done;
  }
  flag = on;
  call.reply.simple("OK");
  return Outcome::done;
}

Outcome run_client_no_evict(LocalCall& call) {
  return switch_flag(call, call.connection.info().no_evict);
}
Outcome run_client_no_touch(LocalCall& call) {
  return switch_flag(call, call.connection.info().no_touch);
}

// Valkey's only capability, `redirect`, lets a replica refer a client to the primary. Every node
// here serves every command, so there is nothing to remember. Unknown ones are ignored there, too.
Outcome run_client_capa(LocalCall& call) { return call.ok(); }

Outcome run_client_reply(LocalCall& call) {
  ClientInfo& info = call.connection.info();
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

struct KillFilter {
  std::optional<ClientId> id;
  std::optional<std::string_view> remote, listen;
  std::string_view type, user;
  int64_t age_seconds_min = 0;
  bool skip_me = true;

  bool matches(const Hub& hub, const Connection& client) const {
    return (!id || client.info().id == *id) && (!remote || client.info().remote == remote) &&
           (!listen || local_address(hub, client) == listen) &&
           (type.empty() || is_type(client, type)) && (user.empty() || user == "default") &&
           seconds_since(hub, client.info().created) >= age_seconds_min;
  }
};

// Returns an error, or nothing.
std::string parse_kill(Words words, KillFilter& filter) {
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
      if (value != "default") return fmt::format("ERR No such user '{}'", value);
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
  } else if (const std::string error = parse_kill(call.words, filter); !error.empty()) {
    call.reply.error(error);
    return Outcome::done;
  }
  int64_t killed = 0;
  for (const auto& [id, client] : call.hub.connections()) {
    if (client->cut_off() || !filter.matches(call.hub, *client)) continue;
    if (client == &call.connection) {
      if (filter.skip_me) continue;
      call.hub.failovers().stop_notifying(*client);
      client->close_after_replies();
    } else {
      call.hub.failovers().close(*client);
    }
    ++killed;
  }
  if (!by_address) {
    call.reply.integer(killed);
  } else if (killed > 0) {
    call.reply.simple("OK");
  } else {
    call.reply.error("ERR No such client");
  }
  return Outcome::done;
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
  Connection* client = call.hub.find(static_cast<ClientId>(*id));
  call.reply.integer(client != nullptr && client->unblock(theirs.take()) ? 1 : 0);
  return Outcome::done;
}

Outcome run_client_pause(LocalCall& call) {
  if (call.words.size() > 4) return call.refuse(subcommand_syntax_error(call.words));
  const bool all = call.words.size() == 3 || same_word(call.words[3], "all");
  if (!all && !same_word(call.words[3], "write"))
    return call.refuse("ERR CLIENT PAUSE mode must be WRITE or ALL");
  const auto ms = state::parse_integer(call.words[2]);
  if (!ms) return call.refuse("ERR timeout is not an integer or out of range");
  if (*ms < 0) return call.refuse(state::errors::timeout_negative);
  if (*ms > Pause::duration_max.ms()) return call.refuse(state::errors::timeout_out_of_range);
  Connection& connection = call.connection;
  if (!call.in_transaction && connection.waiting()) return Outcome::held;
  call.hub.begin_pause(all ? Pause::Mode::all : Pause::Mode::writes, milliseconds(*ms));
  if (call.in_transaction || call.hub.gateway().pending_bytes() == 0) return call.ok();
  // Writes that are on their way are applied before the OK: any command behind them in the log tells when.
  const std::string_view any_key = "paused";
  const auto to_ok = [](Reply answer) { return is_error(answer) ? answer : reply_ok(); };
  connection.ask_log(*state::command_by_number(state::number::revisions), 0, {&any_key, 1},
                     std::make_unique<ReplyPlan>(FunctionPlan{to_ok}));
  return Outcome::done;
}

Outcome run_client_unpause(LocalCall& call) {
  call.hub.end_pause();
  return call.ok();
}

constexpr CommandDefinition client_subcommands[] = {
    {.name = "client|caching",
     .arity = 3,
     .flags = flag_noscript | flag_loading | flag_stale | flag_refused_in_multi,
     .summary = "Track the keys of the next command, or do not.",
     .arguments = "(YES|NO)",
     .run_locally = run_client_caching},
    {.name = "client|capa",
     .arity = -3,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "Accepted; no client is ever redirected.",
     .arguments = "<capability> [<capability> ...]",
     .run_locally = run_client_capa},
    {.name = "client|getredir",
     .arity = 2,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "The client that gets the invalidations of this one.",
     .run_locally = run_client_getredir},
    {.name = "client|getname",
     .arity = 2,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "The name of this connection.",
     .run_locally = run_client_getname},
    {.name = "client|id",
     .arity = 2,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "The id of this connection.",
     .run_locally = run_client_id},
    {.name = "client|info",
     .arity = 2,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "This connection, as LIST shows it.",
     .run_locally = run_client_info},
    {.name = "client|kill",
     .arity = -3,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .summary =
         "Close connections: ADDR, ID, LADDR, MAXAGE, SKIPME (yes|no), TYPE (normal|pubsub), USER.",
     .arguments = "<address> | <option> <value> [<option> <value> ...]",
     .run_locally = run_client_kill},
    {.name = "client|list",
     .arity = -2,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .summary = "The connections of all nodes.",
     .arguments = "[TYPE (normal|pubsub) | ID <id> [<id> ...]]",
     .run_locally = run_client_list},
    {.name = "client|maint_notifications",
     .arity = -3,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "Push messages when the leader changes, and before this node stops.",
     .arguments = "(ON|OFF) [MOVING-ENDPOINT-TYPE <type>]",
     .run_locally = run_client_maint_notifications},
    {.name = "client|no-evict",
     .arity = 3,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .summary = "Close this one last when clients together take too much memory.",
     .arguments = "(ON|OFF)",
     .run_locally = run_client_no_evict},
    {.name = "client|no-touch",
     .arity = 3,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "Accepted; there are no access times.",
     .arguments = "(ON|OFF)",
     .run_locally = run_client_no_touch},
    {.name = "client|pause",
     .arity = -3,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .summary = "Hold back the commands of this node's clients, or only their writes.",
     .arguments = "<milliseconds> [WRITE|ALL]",
     .run_locally = run_client_pause},
    {.name = "client|reply",
     .arity = 3,
     .flags = flag_noscript | flag_loading | flag_stale | flag_refused_in_multi,
     .summary = "Whether commands of this connection are answered.",
     .arguments = "(ON|OFF|SKIP)",
     .run_locally = run_client_reply},
    {.name = "client|setinfo",
     .arity = 4,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "What the client library is.",
     .arguments = "(LIB-NAME|LIB-VER) <value>",
     .run_locally = run_client_setinfo},
    {.name = "client|setname",
     .arity = 3,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "Give this connection a name.",
     .arguments = "<name>",
     .run_locally = run_client_setname},
    {.name = "client|tracking",
     .arity = -3,
     .flags = flag_noscript | flag_loading | flag_stale | flag_refused_in_multi,
     .summary = "Be told when keys change that this client has read.",
     .arguments =
         "(ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> ...] [OPTIN] [OPTOUT] [NOLOOP]",
     .run_locally = run_client_tracking},
    {.name = "client|trackinginfo",
     .arity = 2,
     .flags = flag_noscript | flag_loading | flag_stale,
     .summary = "The options of tracking.",
     .run_locally = run_client_trackinginfo},
    {.name = "client|unblock",
     .arity = -3,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .summary = "End the command that a client waits in, as a timeout or with an error.",
     .arguments = "<id> [TIMEOUT|ERROR]",
     .run_locally = run_client_unblock},
    {.name = "client|unpause",
     .arity = 2,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale,
     .summary = "End a pause of writes.",
     .run_locally = run_client_unpause},
    state::help_of("client|help"),
};

constexpr CommandDefinition definitions[] = {
    {.number = 1007,
     .name = "client",
     .arity = -2,
     .group = "connection",
     .summary = "About this connection and the others of its node.",
     .arguments = "ID | GETNAME | SETNAME name | SETINFO attribute value | LIST | INFO | ...",
     .subcommands = client_subcommands},
};

}  // namespace

std::string client_name_error(const Hub& hub, std::string_view name, std::string_view what) {
  if (name.size() > hub.limits().name_bytes_max)
    return fmt::format("ERR {} cannot have more than {} bytes.", what, hub.limits().name_bytes_max);
  if (printable_word(name)) return {};
  return fmt::format("ERR {} cannot contain spaces, newlines or special characters.", what);
}

std::span<const CommandDefinition> client_commands() { return definitions; }

}  // namespace coterie::server
