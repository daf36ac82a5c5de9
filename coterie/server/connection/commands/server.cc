// The commands about the node as a server: those of saving.h, DEBUG, MODULE, LOLWUT,
// and the refusals of Redis' own replication.
#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/following.h"
#include "coterie/server/connection/commands/migration.h"
#include "coterie/server/connection/commands/modules.h"
#include "coterie/server/connection/commands/saving.h"
#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/connection/topology/topology.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::KeyFlag;
using enum state::AclCategory;
using enum state::CommandTip;
using state::CommandDefinition;

constexpr Duration sleep_max = seconds(60);

Outcome debug_sleep(LocalCall& call) {
  const state::Timeout time = state::parse_timeout(call.words[2]);
  if (time.fault != state::TimeoutFault::none || time.ms > sleep_max.ms())
    return call.refuse(
        fmt::format("ERR DEBUG SLEEP takes 0 to {} seconds", sleep_max.ms() / 1'000));
  call.services.process().sleep(milliseconds(time.ms));
  return call.ok();
}

// The samples that the tests of client libraries expect.
Outcome debug_protocol(LocalCall& call) {
  static constexpr std::pair<std::string_view, std::string_view> samples[] = {
      {"string", "$11\r\nHello World\r\n"},
      {"integer", ":12345\r\n"},
      {"double", ",3.141\r\n"},
      {"bignum", "(1234567999999999999999999999999999999\r\n"},
      {"null", "_\r\n"},
      {"array", "*3\r\n:0\r\n:1\r\n:2\r\n"},
      {"set", "~3\r\n:0\r\n:1\r\n:2\r\n"},
      {"map", "%3\r\n:0\r\n#f\r\n:1\r\n#t\r\n:2\r\n#f\r\n"},
      {"verbatim", "=29\r\ntxt:This is a verbatim\nstring\r\n"},
      {"true", "#t\r\n"},
      {"false", "#f\r\n"},
  };
  std::string error = "ERR Wrong protocol type name. Please use one of the following:";
  for (const auto& [type, sample] : samples) {
    error.append(" ").append(type);
    if (same_word(call.words[2], type)) return call.raw(sample);
  }
  return call.refuse(error);
}

Outcome debug_error(LocalCall& call) { return call.refuse(call.words[2]); }

Outcome debug_log(LocalCall& call) {
  call.services.warn("DEBUG LOG: " + readable(call.words[2]));
  return call.ok();
}

// As in Redis, COMMAND does not know them.
constexpr CommandDefinition debug_subcommands[] = {
    {.name = "debug|error",
     .arity = 3,
     .summary = "Answer with this error.",
     .arguments = "<text>",
     .local = &runs<debug_error>},
    {.name = "debug|log",
     .arity = 3,
     .summary = "Write a line into the log of this node.",
     .arguments = "<text>",
     .local = &runs<debug_log>},
    {.name = "debug|protocol",
     .arity = 3,
     .summary = "Answer with a sample of a type of RESP.",
     .arguments = "<type>",
     .local = &runs<debug_protocol>},
    {.name = "debug|sleep",
     .arity = 3,
     .summary = "Hold up this node. If it leads, the others may elect another leader.",
     .arguments = "<seconds>",
     .local = &runs<debug_sleep>},
    state::help_of("debug|help"),
};

Outcome run_debug(LocalCall& call) {
  const DebugAccess access = call.services.settings().debug_access;
  if (access == DebugAccess::no ||
      (access == DebugAccess::local && !is_loopback(call.client.info().remote))) {
    return call.refuse(
        "ERR DEBUG command not allowed. Start the node with --enable-debug-command local for "
        "clients on its machine, or yes for all");
  }
  static constexpr CommandDefinition debug = {.name = "debug", .subcommands = debug_subcommands};
  const CommandDefinition* subcommand = state::find_subcommand(debug, call.words[1]);
  if (subcommand == nullptr || !state::arity_fits(*subcommand, call.words.size()))
    return call.refuse(subcommand_syntax_error(call.words));
  if (subcommand->local != nullptr) return local_part(*subcommand).run(call);
  reply_help(debug, call.reply);
  return Outcome::done;
}

// Redis draws a picture above its version. This one shows the cluster, the leader in brackets.
Outcome run_lolwut(LocalCall& call) {
  if (call.words.size() >= 3 && same_word(call.words[1], "version") &&
      !state::parse_integer(call.words[2]))
    return call.refuse(state::errors::not_an_integer);
  const node::NodeStatus status = call.services.view().status();
  std::string picture;
  for (const node::MemberStatus& member : status.members) {
    if (!picture.empty()) picture += "---";
    picture += member.node == status.leader ? fmt::format("[{}]", member.node.value)
                                            : fmt::format("({})", member.node.value);
  }
  return call.text(fmt::format("{}\nCoterie {}, speaking Redis ver. {}\n", picture,
                               call.services.settings().version,
                               call.services.settings().redis_version));
}

Outcome run_module_list(LocalCall& call) {
  call.reply.array(module_names.size());
  for (const std::string_view name : module_names) {
    call.reply.map(4);
    reply_field(call.reply, "name", name);
    reply_field(call.reply, "ver", module_version);
    reply_field(call.reply, "path", "");
    call.reply.bulk("args");
    call.reply.array(0);
  }
  return Outcome::done;
}

Outcome refuse_module(LocalCall& call) {
  return call.refuse("ERR Coterie loads no modules: use scripts or functions");
}

// Sentinel sends this to a primary that it has replaced, and ignores the reply. A stand-in that went on
// would be a second primary. In a cluster, every node takes writes.
Outcome run_replicaof(LocalCall& call) {
  Settings settings = call.services.settings();
  if (same_word(call.words[1], "no") && same_word(call.words[2], "one")) {
    settings.successor.reset();
    call.services.change_settings(std::move(settings));
    return call.ok();
  }
  if (settings.stand_in == StandIn::no || call.services.nodes() > 1)
    return refuse_replication(call);
  const int64_t port = state::parse_integer(call.words[2]).value_or(-1);
  if (port < 0 || port > UINT16_MAX) return call.refuse("ERR Invalid master port");
  const auto is_of_host = [](char c) { return c > ' ' && c <= '~'; };
  if (call.words[1].empty() || call.words[1].size() > 255 ||
      !std::ranges::all_of(call.words[1], is_of_host))
    return call.refuse("ERR Invalid master host");
  settings.successor.emplace(call.words[1], static_cast<uint16_t>(port));
  const std::string reason = successor_text(*settings.successor);
  call.services.change_settings(std::move(settings));
  call.services.warn(reason);
  return call.refuse("ERR " + reason);
}

Outcome refuse_migrate(LocalCall& call) {
  return call.refuse("ERR Coterie does not connect to other servers: use DUMP and RESTORE");
}

constexpr uint32_t admin_flags = flag_admin | flag_noscript;
constexpr uint32_t any_time = flag_loading | flag_stale;
constexpr uint32_t not_in_multi = flag_no_multi | flag_refused_in_multi;

constexpr CommandDefinition module_subcommands[] = {
    {.name = "module|list",
     .arity = 2,
     .flags = admin_flags,
     .tips = tip_nondeterministic_output_order,
     .audit = state::Audit::never,
     .summary = "The modules of Redis whose commands are built in.",
     .local = &runs<run_module_list>},
    {.name = "module|load",
     .arity = -3,
     .flags = admin_flags,
     .summary = "Refused.",
     .local = &runs<refuse_module>},
    {.name = "module|loadex",
     .arity = -3,
     .flags = admin_flags,
     .summary = "Refused.",
     .local = &runs<refuse_module>},
    {.name = "module|unload",
     .arity = 3,
     .flags = admin_flags,
     .summary = "Refused.",
     .local = &runs<refuse_module>},
    state::help_of("module|help"),
};

constexpr state::KeySpecification migrate_keys[] = {
    {.flags = key_rw | key_access | key_delete, .begin = 3},
    {.flags = key_rw | key_access | key_delete | key_incomplete,
     .keyword = "KEYS",
     .begin = -2,
     .last = -1},
};

constexpr CommandDefinition of_replication(
    uint16_t number, std::string_view name, int16_t arity, uint32_t flags,
    const LocalCommand& local,
    std::string_view summary = "Refused: nodes replicate through Raft.") {
  return {.number = number,
          .name = name,
          .arity = arity,
          .flags = admin_flags | flags,
          .family = state::Family::server,
          .summary = summary,
          .local = &local};
}

bool is_secret_of_migrate(Words args, size_t i) {
  return follows(args, i, "auth") || follows(args, i, "auth2") || follows(args, i, "auth2", 2);
}

constexpr auto local_replconf =
    LocalCommand(run_replconf).audited_by({.applies = is_no_acknowledgement});
constexpr auto local_migrate = LocalCommand(refuse_migrate).hiding(is_secret_of_migrate);

constexpr CommandDefinition server_definitions[] = {
    {.number = 1113,
     .name = "save",
     .arity = 1,
     .flags = admin_flags | not_in_multi,
     .family = state::Family::server,
     .summary = "Makes a snapshot on this node, and answers when it is durable. A stand-in writes "
                "its dump instead.",
     .local = &runs<run_save>},
    {.number = 1114,
     .name = "bgsave",
     .arity = -1,
     .flags = admin_flags,
     .family = state::Family::server,
     .summary = "Begins a snapshot on this node, or the dump of a stand-in.",
     .arguments = "[SCHEDULE]",
     .local = &runs<run_bgsave>},
    {.number = 1115,
     .name = "bgrewriteaof",
     .arity = 1,
     .flags = admin_flags,
     .family = state::Family::server,
     .summary = "Begins a snapshot on this node, which shortens its log.",
     .local = &runs<run_bgrewriteaof>},
    {.number = 1116,
     .name = "lastsave",
     .arity = 1,
     .flags = any_time | flag_fast,
     .family = state::Family::server,
     .categories = acl_admin | acl_dangerous,
     .tips = tip_nondeterministic_output,
     .summary = "The Unix time of this node's last snapshot or dump, or of its start.",
     .local = &runs<run_lastsave, local_observes>},
    {.number = 1117,
     .name = "shutdown",
     .arity = -1,
     .flags = admin_flags | any_time | not_in_multi,
     .family = state::Family::server,
     .audit = state::Audit::with_arguments,
     .summary = "Stops this node, after it has handed over leadership.",
     .arguments = "[NOSAVE | SAVE] [NOW] [FORCE]",
     .local = &runs<run_shutdown>},
    {.number = 1118,
     .name = "debug",
     .arity = -2,
     .flags = admin_flags | any_time,
     .family = state::Family::server,
     .summary = "For tests of clients; only with --enable-debug-command.",
     .arguments = "SLEEP seconds | PROTOCOL type | ERROR text | LOG text",
     .local = &runs<run_debug>},
    {.number = 1119,
     .name = "lolwut",
     .arity = -1,
     .flags = flag_readonly | flag_fast,
     .kind = state::CommandClass::cluster,
     .family = state::Family::server,
     .summary = "A picture of the cluster, and the version.",
     .arguments = "[VERSION version]",
     .local = &runs<run_lolwut>},
    {.number = 1120,
     .name = "module",
     .arity = -2,
     .family = state::Family::server,
     .summary = "The modules of Redis whose commands are built in.",
     .arguments = "LIST",
     .subcommands = module_subcommands},
    of_replication(1121, "replicaof", 3, flag_stale, runs<run_replicaof>),
    of_replication(1122, "slaveof", 3, flag_stale, runs<run_replicaof>),
    of_replication(1123, "sync", 1, not_in_multi, runs<run_sync>,
                   "Sends an RDB file for an export."),
    of_replication(1124, "psync", -3, not_in_multi, runs<run_psync>,
                   "Lets a Redis or a Valkey follow the cluster."),
    of_replication(1125, "replconf", -1, any_time, local_replconf,
                   "Takes the options of an export or of a following Redis."),
    {.number = 1126,
     .name = "migrate",
     .arity = -6,
     .flags = flag_write,
     .kind = state::CommandClass::cluster,
     .keys = migrate_keys,
     .parse_keys = state::key_grammar::migrate,
     .family = state::Family::generic,
     .categories = acl_keyspace | acl_dangerous,
     .tips = tip_nondeterministic_output,
     .summary = "Refused: use DUMP and RESTORE.",
     .local = &local_migrate},
};

}  // namespace

std::span<const CommandDefinition> server_commands() { return server_definitions; }

}  // namespace coterie::server
