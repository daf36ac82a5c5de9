// The commands about the connection itself: PING, ECHO, SELECT, AUTH, HELLO, RESET, QUIT, READONLY,
// READWRITE.
#include <algorithm>
#include <charconv>
#include <expected>

#include <fmt/format.h>

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/clients/bounded_reads.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/client_commands.h"
#include "coterie/server/connection/pubsub/tracking.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::AclCategory;
using enum state::CommandTip;
using state::CommandDefinition;

constexpr std::string_view no_password_error =
    "ERR AUTH <password> called without any password configured for the default user. Are you sure "
    "your configuration is "
    "correct?";
constexpr std::string_view hello_needs_auth_error =
    "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
    "<proto> AUTH <user> <pass> "
    "option can be used to authenticate the client and select the RESP protocol version at the "
    "same time";

Outcome run_ping(LocalCall& call) {
  const Client& client = call.client;
  if (call.words.size() > 2) return call.refuse(wrong_arity_error("ping"));
  if (client.subscriptions().any() && client.info().protocol == resp::Protocol::resp2) {
    call.reply.array(2);
    call.reply.bulk("pong");
    call.reply.bulk(call.words.size() == 2 ? call.words[1] : std::string_view{});
  } else if (call.words.size() == 2) {
    call.reply.bulk(call.words[1]);
  } else {
    call.reply.simple("PONG");
  }
  return Outcome::done;
}

Outcome run_echo(LocalCall& call) { return call.bulk(call.words[1]); }

Outcome run_quit(LocalCall& call) {
  call.services.failovers().stop_notifying(call.client);
  call.reply.simple("OK");
  call.client.close_after_replies();
  return Outcome::done;
}

Outcome run_reset(LocalCall& call) {
  Client& client = call.client;
  if (client.subscriptions().any() && client.pipeline().waiting()) return Outcome::held;
  client.transaction().end();
  client.watches().clear();
  call.services.pubsub().unsubscribe_all(client);
  call.services.tracking().stop(client);
  call.services.failovers().stop_notifying(client);
  call.services.bounded_reads().forget(client);
  ClientInfo& info = client.info();
  info.db = 0;
  info.protocol = resp::Protocol::resp2;
  info.name.clear();
  info.stale_reads = false;
  info.direct = client.socket().cluster_port;
  info.reads_import = false;
  info.no_evict = false;
  info.no_touch = false;
  info.order = ClientInfo::Order::of_user;
  info.has_acted = false;
  call.services.recorder().set_monitor(info, false);
  info.replies = ClientInfo::Replies::on;
  call.services.logins().log_out(client);
  call.services.logins().log_in_implicitly(client);  // admission reports a refusal
  call.reply.simple("RESET");
  return Outcome::done;
}

Outcome run_auth(LocalCall& call) {
  const Words words = call.words;
  if (words.size() > 3) return call.refuse(syntax_error);
  Logins& logins = call.services.logins();
  if (words.size() == 2 && logins.default_has_no_password()) {
    // It may just have been given one through another node.
    if (!call.in_transaction && logins.awaits_refresh(call.client)) return Outcome::held;
    if (!logins.users_pending()) return call.refuse(no_password_error);
  }
  const Progress login =
      logins.authenticate(call, words.size() == 3 ? words[1] : "default", words.back());
  if (login.held) return Outcome::held;
  return login.error.empty() ? call.ok() : call.refuse(login.error);
}

struct HelloRequest {
  bool has_credentials = false, has_name = false, wants_whole_cluster = false;
  std::string_view user, password, name;
};

// What follows the version. Returns an error, or nothing.
std::string parse_hello(Words words, HelloRequest& request) {
  for (size_t i = 2; i < words.size();) {
    const size_t left = words.size() - i - 1;
    if (same_word(words[i], "auth") && left >= 2) {
      request.has_credentials = true;
      request.user = words[i + 1];
      request.password = words[i + 2];
      i += 3;
    } else if (same_word(words[i], "setname") && left >= 1) {
      request.has_name = true;
      request.name = words[i + 1];
      i += 2;
    } else if (same_word(words[i], "wholecluster")) {
      request.wants_whole_cluster = true;
      ++i;
    } else {
      return fmt::format("ERR Syntax error in HELLO option '{}'", words[i]);
    }
  }
  return {};
}

void reply_hello(LocalCall& call) {
  const ClientInfo& info = call.client.info();
  ReplyBuilder& reply = call.reply;
  reply.map(7);
  reply_field(reply, "server", "redis");
  reply_field(reply, "version", call.services.settings().redis_version);
  reply_field(reply, "proto", static_cast<int64_t>(info.protocol));
  reply_field(reply, "id", info.id);
  reply_field(reply, "mode", mode_name(call.services, call.client));
  reply_field(reply, "role", appears_as_replica(call.services, call.client) ? "replica" : "master");
  reply.bulk("modules");
  reply.array(0);
}

Outcome run_hello(LocalCall& call) {
  const Words words = call.words;
  ClientInfo& info = call.client.info();
  resp::Protocol protocol = info.protocol;
  HelloRequest request;
  if (words.size() >= 2) {
    const auto version = state::parse_integer(words[1]);
    if (!version) return call.refuse("ERR Protocol version is not an integer or out of range");
    if (*version < 2 || *version > 3) return call.refuse("NOPROTO unsupported protocol version");
    protocol = *version == 3 ? resp::Protocol::resp3 : resp::Protocol::resp2;
  }
  if (const std::string error = parse_hello(words, request); !error.empty())
    return call.refuse(error);
  if (const std::string error = client_name_error(call.services, request.name); !error.empty())
    return call.refuse(error);
  // Earlier reads that have not been sent yet would change their meaning.
  if (request.wants_whole_cluster && !call.in_transaction && call.client.pipeline().waiting())
    return Outcome::held;
  if (request.has_credentials) {
    const Progress login =
        call.services.logins().authenticate(call, request.user, request.password);
    if (login.stopped()) return login.held ? Outcome::held : call.refuse(login.error);
  }
  if (!info.authenticated) {
    const Logins& logins = call.services.logins();
    if (logins.users_pending()) return call.refuse(logins.users_unknown_error());
    return call.refuse(hello_needs_auth_error);
  }
  if (request.has_name) info.name = request.name;
  if (request.wants_whole_cluster) info.direct = false;
  info.protocol = protocol;
  reply_hello(call);
  return Outcome::done;
}

// The database that SELECT's argument names, or the error for the client.
std::expected<uint8_t, std::string_view> parse_db(std::string_view text) {
  const auto number = state::parse_integer(text);
  if (!number) return std::unexpected("ERR value is not an integer or out of range");
  if (*number > INT32_MAX || *number < INT32_MIN)
    return std::unexpected(
        "ERR value is out of range, value must between -2147483648 and 2147483647");
  if (*number < 0 || *number >= state::databases)
    return std::unexpected("ERR DB index is out of range");
  return static_cast<uint8_t>(*number);
}

Outcome run_select(LocalCall& call) {
  const auto db = parse_db(call.words[1]);
  if (!db) return call.refuse(db.error());
  call.client.info().db = *db;
  return call.ok();
}

Outcome run_readonly(LocalCall& call) {
  call.services.bounded_reads().forget(call.client);
  call.client.info().stale_reads = true;
  const NodeId leader = call.services.view().leader();
  call.client.info().took_for_replica = leader && leader != call.services.node();
  return call.ok();
}

Outcome run_readwrite(LocalCall& call) {
  call.services.bounded_reads().forget(call.client);
  call.client.info().stale_reads = false;
  return call.ok();
}

constexpr auto local_auth = LocalCommand(run_auth).hiding(every_argument);

bool is_secret_of_hello(Words args, size_t i) {
  return follows(args, i, "auth") || follows(args, i, "auth", 2);
}

constexpr auto local_hello = LocalCommand(run_hello).hiding(is_secret_of_hello);

// The commands that are queued behind it are encoded for its database.
void queue_select(Services& /*services*/, Transaction& transaction, Words words) {
  if (const auto db = parse_db(words[1])) transaction.select(*db);
  transaction.queue_local(words);
}

constexpr auto local_select = LocalCommand(run_select, local_governs).queued_by(queue_select);

constexpr CommandDefinition connection_definitions[] = {
    {.number = 1000,
     .name = "ping",
     .arity = -1,
     .flags = flag_fast | flag_runs_subscribed | flag_also_of_sentinel,
     .family = state::Family::connection,
     .tips = tip_request_all_shards | tip_response_all_succeeded,
     .summary = "Answers PONG, or the message.",
     .arguments = "[message]",
     .local = &runs<run_ping, local_tells_of_scripts>},
    {.number = 1001,
     .name = "echo",
     .arity = 2,
     .flags = flag_fast | flag_loading | flag_stale,
     .family = state::Family::connection,
     .summary = "Answers the message.",
     .arguments = "message",
     .local = &runs<run_echo>},
    {.number = 1002,
     .name = "quit",
     .arity = -1,
     .flags = flag_fast | flag_noscript | flag_loading | flag_stale | flag_no_auth |
              flag_runs_in_multi | flag_runs_subscribed,
     .family = state::Family::connection,
     .summary = "Closes the connection.",
     .local = &runs<run_quit>},
    {.number = 1003,
     .name = "reset",
     .arity = 1,
     .flags = flag_fast | flag_noscript | flag_loading | flag_stale | flag_no_auth |
              flag_runs_in_multi | flag_runs_subscribed,
     .family = state::Family::connection,
     .summary = "Brings the connection into the state of a new one.",
     .local = &runs<run_reset>},
    {.number = 1004,
     .name = "auth",
     .arity = -2,
     .flags = flag_fast | flag_noscript | flag_loading | flag_stale | flag_no_auth |
              flag_also_of_sentinel,
     .family = state::Family::connection,
     .summary = "Authenticates the connection.",
     .arguments = "[username] password",
     .local = &local_auth},
    {.number = 1005,
     .name = "hello",
     .arity = -1,
     .flags = flag_fast | flag_noscript | flag_loading | flag_stale | flag_no_auth |
              flag_also_of_sentinel,
     .family = state::Family::connection,
     .summary = "Chooses the version of the protocol.",
     .arguments = "[protover [AUTH username password] [SETNAME clientname] [WHOLECLUSTER]]",
     .local = &local_hello},
    {.number = 1006,
     .name = "select",
     .arity = 2,
     .flags = flag_fast | flag_loading | flag_stale,
     .family = state::Family::connection,
     .summary = "Chooses the database, 0 to 15.",
     .arguments = "index",
     .local = &local_select},
    {.number = 1008,
     .name = "readonly",
     .arity = 1,
     .flags = flag_fast | flag_loading | flag_stale,
     .family = state::Family::connection,
     .categories = acl_connection,
     .summary = "Lets reads be answered from the state of this node as it is, which may be stale.",
     .local = &runs<run_readonly>},
    {.number = 1009,
     .name = "readwrite",
     .arity = 1,
     .flags = flag_fast | flag_loading | flag_stale,
     .family = state::Family::connection,
     .categories = acl_connection,
     .summary = "Reads are linearizable again.",
     .local = &runs<run_readwrite>},
};

}  // namespace

std::span<const CommandDefinition> connection_commands() { return connection_definitions; }

}  // namespace coterie::server
