// The command COTERIE, with its subcommands: Redis has none of them.
#include <memory>
#include <utility>

#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/backup.h"
#include "coterie/server/connection/commands/eventual.h"
#include "coterie/server/connection/commands/following.h"
#include "coterie/server/connection/commands/limits.h"
#include "coterie/server/connection/commands/member.h"
#include "coterie/server/connection/commands/migration.h"
#include "coterie/server/connection/commands/shard.h"
#include "coterie/server/connection/commands/status_json.h"
#include "coterie/server/connection/commands/zones.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/time_reset.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using state::CommandDefinition;

Outcome run_coterie_status(LocalCall& call) {
  if (call.words.size() == 3 && same_word(call.words[2], "work") && call.services.work_status)
    return call.bulk(call.services.work_status(call.client.info().account.get()));
  const bool with_digest = call.words.size() == 3 && same_word(call.words[2], "digest");
  if (call.words.size() > 2 && !with_digest) return call.refuse(syntax_error);
  const node::NodeView& view = call.services.view();
  node::NodeStatus status = view.status();
  if (with_digest) {
    status.state_digest = view.state_digest();
    status.group_digests = view.group_digests();
  }
  call.reply.bulk(status_json(status, call.services.administration().shards(),
                              call.services.settings().protections, call.client.info().direct));
  return Outcome::done;
}

Outcome run_coterie_transfer(LocalCall& call) {
  NodeId to;
  if (call.words.size() == 3) {
    const auto number = state::parse_integer(call.words[2]);
    if (!number || *number < 1) return call.refuse("ERR a node is a number from 1 on");
    to = NodeId(static_cast<uint64_t>(*number));
  } else if (call.words.size() > 3) {
    return call.refuse("ERR wrong number of arguments for 'coterie|transfer' command");
  }
  if (call.services.administration().transfer_leadership(to)) return call.ok();
  return call.refuse(
      "ERR this node does not lead, or cannot hand over to that node: ask the leader (COTERIE "
      "STATUS)");
}

Outcome run_coterie_resettime(LocalCall& call) {
  Pipeline& pipeline = call.client.pipeline();
  if (pipeline.reads_under_way()) return Outcome::held;
  pipeline.ask_log(*state::command_by_number(state::ask_time_reset_number), 0, {});
  pipeline.hold_what_follows();
  return Outcome::done;
}

// It covers the connection's earlier deletions.
Outcome run_coterie_erase(LocalCall& call) {
  const bool in_background = call.words.size() == 3 && same_word(call.words[2], "async");
  if (call.words.size() > 2 && !in_background) return call.refuse(syntax_error);
  if (call.client.pipeline().waiting()) return Outcome::held;
  if (call.services.view().catalog() == nullptr)
    return call.refuse("CLUSTERDOWN not executed: this node is in no cluster yet");
  call.client.pipeline().answer_later(call.services.durability().erase(!in_background));
  return Outcome::done;
}

constexpr uint32_t shows_limits = flag_admin | flag_noscript | flag_loading | flag_stale;
constexpr uint32_t changes_limits = shows_limits | flag_refused_in_multi | flag_audit_reserve;

bool is_audited_backup(Words args) {
  if (args.size() == 3 && same_word(args[1], "standby")) return args[2] == "0";
  return args.empty() || (!same_word(args[0], "next") && !same_word(args[0], "point") &&
                          !same_word(args[0], "grouplog") && !same_word(args[0], "protection"));
}

bool is_audited_member(Words args) {
  return !args.empty() && !same_word(args[0], "list") && !same_word(args.back(), "dryrun");
}

// A tag or a zone may be named "dryrun".
bool is_audited_shard(Words args) {
  const Result<node::ShardChange> change = parse_shard_change(args);
  return change ? !change->dry_run : !args.empty() && !same_word(args[0], "list");
}

// A busy import takes hundreds of steps a second.
bool is_audited_import(Words args) {
  return !args.empty() && !same_word(args[0], "step") && !same_word(args[0], "status") &&
         !same_word(args[0], "read");
}

constexpr auto local_backup = LocalCommand(run_coterie_backup).audited_by({is_audited_backup});
constexpr auto local_member = LocalCommand(run_coterie_member).audited_by({is_audited_member});
constexpr auto local_shard = LocalCommand(run_coterie_shard).audited_by({is_audited_shard});
// The doctor asks with logins that were made before there was this command.
constexpr auto local_prefixes =
    LocalCommand(run_coterie_prefixes, local_observes | local_denied_quietly)
        .merged_by(merge_rules::inquiries);
constexpr auto local_import = LocalCommand(run_coterie_import).audited_by({is_audited_import});

constexpr CommandDefinition coterie_subcommands[] = {
    {.name = "coterie|status",
     .arity = -2,
     .flags = flag_loading | flag_stale | flag_refused_in_multi,
     .categories = state::acl_dangerous,  // as INFO
     .summary =
         "This node and the cluster as it sees it, in JSON. DIGEST adds state_digest:\nnodes "
         "that have applied the same entries give the same. It may read every key.\n"
         "WORK gives the cluster's queues, schedules, locks and services instead.",
     .arguments = "[DIGEST | WORK]",
     .local = &runs<run_coterie_status, local_observes>},
    {.name = "coterie|transfer",
     .arity = -2,
     .flags = flag_admin | flag_loading | flag_stale | flag_refused_in_multi,
     .audit = state::Audit::with_arguments,
     .summary = "Hand leadership to a node, or to the one that is furthest. For the leader only.",
     .arguments = "[<node>]",
     .local = &runs<run_coterie_transfer>},
    {.name = "coterie|resettime",
     .arity = 2,
     .flags = changes_limits,
     .summary = "Set log time back to the clocks, after these were ahead and have been corrected.",
     .local = &runs<run_coterie_resettime>},
    {.name = "coterie|erase",
     .arity = -2,
     .flags = changes_limits,
     .audit = state::Audit::with_arguments,
     .summary = "Remove deleted and overwritten data from the files of all nodes. It answers when\n"
                "they are gone, or with ASYNC at once.",
     .arguments = "[ASYNC]",
     .local = &runs<run_coterie_erase>},
    {.name = "coterie|backup",
     .arity = -3,
     .flags = flag_admin | flag_noscript | flag_refused_in_multi | flag_audit_reserve,
     .audit = state::Audit::with_arguments,
     .summary = "Read a snapshot or the log in pieces, or record a backup. For `coterie backup`.",
     .arguments = "SNAPSHOT [WITHOUT <group> ...] | LOG <index> | POINT [NEW] | GROUPLOG <group> "
                  "<first> <last> | NEXT | CONTINUOUS | RECORD (TAKEN | VERIFIED) <unix-time-ms>",
     .local = &local_backup},
    {.name = "coterie|backlog",
     .arity = 2,
     .flags = flag_admin | flag_noscript | flag_loading | flag_stale | flag_audit_reserve,
     .summary = "The writes of EVENTUAL that wait on this node, and the last that failed on any.",
     .local = &runs<run_coterie_backlog, local_observes>},
    {.name = "coterie|drain",
     .arity = -3,
     .flags = changes_limits,
     .audit = state::Audit::with_arguments,
     .summary = "Move leadership and clients away from a node or a zone, until UNDRAIN.",
     .arguments = "(<node>|<zone>) [GRACE <seconds>]",
     .local = &runs<run_coterie_drain>},
    {.name = "coterie|undrain",
     .arity = 3,
     .flags = changes_limits,
     .audit = state::Audit::with_arguments,
     .summary = "Let a drained node or zone lead and take clients again.",
     .arguments = "(<node>|<zone>)",
     .local = &runs<run_coterie_undrain>},
    {.name = "coterie|drains",
     .arity = 2,
     .flags = shows_limits,
     .audit = state::Audit::never,
     .summary =
         "What is drained, how far that has come, and whether the rest is a majority, in JSON.",
     .local = &runs<run_coterie_drains>},
    {.name = "coterie|readonly",
     .arity = -2,
     .flags = flag_noscript | flag_loading | flag_stale,
     .categories = state::acl_connection,
     .summary =
         "As READONLY, but a read waits or fails unless this node is at most MAXSTALE behind,\nand "
         "has applied the writes that the token stands for.",
     .arguments = "[MAXSTALE <milliseconds>] [AFTER <token>] [TIMEOUT <milliseconds>]",
     .local = &runs<run_coterie_readonly>},
    {.name = "coterie|order",
     .arity = -2,
     .flags = flag_noscript | flag_loading | flag_stale,
     .categories = state::acl_connection,
     .summary = "Whether this connection's commands keep their order across the groups of a "
                "sharded\ncluster, or only within each group.",
     .arguments = "[STRICT | GROUP | DEFAULT]",
     .local = &runs<run_coterie_order, local_observes>},
    {.name = "coterie|readtoken",
     .arity = 2,
     .flags = flag_noscript | flag_stale,
     .categories = state::acl_connection,
     .summary =
         "A token for READONLY AFTER. It stands for all that this connection has written and read.",
     .local = &runs<run_coterie_readtoken>},
    {.name = "coterie|member",
     .arity = -3,
     .flags = changes_limits,
     .audit = state::Audit::with_arguments,
     .summary =
         "List the nodes of the cluster, or change them while it serves. An address is a\n"
         "peer address, as <host>:<port>. DRYRUN only checks whether the change is possible.",
     .arguments = "LIST | ADD <node> <address> [READREPLICA | WITNESS] | REMOVE <node> | "
                  "PROMOTE <node> | UPDATE <node> <address> [DRYRUN]",
     .local = &local_member},
    {.name = "coterie|shard",
     .arity = -3,
     .flags = changes_limits,
     .audit = state::Audit::with_arguments,
     .summary =
         "List the groups of the cluster in JSON, or change them while it serves. The first ADD\n"
         "shards the cluster. Options: COPIES <n>, ZONES <a,b>, PINNEDONLY (YES|NO), RATE "
         "<bytes>,\n"
         "REPLACEAFTER <seconds>, and DRYRUN, which only shows the plan.",
     .arguments = "LIST | ADD [<count> | TOTAL <count>] | REMOVE <group> | REBALANCE | MOVE "
                  "<first>-<last> <group> | SET [<group>] | PIN <tag> <group> | UNPIN <tag> | "
                  "PREFIX (ADD|DROP) <prefix> "
                  "[<option> ...]",
     .local = &local_shard},
    {.name = "coterie|prefixes",
     .arity = 2,
     .flags = shows_limits | flag_refused_in_multi,
     .audit = state::Audit::never,
     .summary = "The prefixes whose keys are used together, and that have no prefix rule, in JSON.",
     .local = &local_prefixes},
    {.name = "coterie|import",
     .arity = -3,
     .flags = flag_admin | flag_noscript | flag_refused_in_multi | flag_audit_reserve,
     .audit = state::Audit::with_arguments,
     .summary = "For `coterie import`. STATUS shows an unfinished import, and END gives it up.\n"
                "READ lets this connection read its incomplete data.",
     .arguments = "STATUS | READ | END | BEGIN ... | STEP ...",
     .local = &local_import},
    {.name = "coterie|followers",
     .arity = -2,
     .flags = flag_admin | flag_noscript | flag_refused_in_multi,
     .audit = state::Audit::never,
     .summary = "The Redis servers that follow this node. WAIT answers OK once they have all "
                "writes\nthat were acknowledged before it.",
     .arguments = "[WAIT <milliseconds>]",
     .local = &runs<run_coterie_followers>},
    {.name = "coterie|setquota",
     .arity = -4,
     .flags = changes_limits,
     .audit = state::Audit::with_arguments,
     .summary = "Limit the memory of the keys with a prefix, of a database, or both.",
     .arguments = "<name> <bytes> [PREFIX <prefix>] [DB <db>] [STEP <keys>]",
     .local = &runs<run_coterie_change_limits>},
    {.name = "coterie|delquota",
     .arity = 3,
     .flags = changes_limits,
     .audit = state::Audit::with_arguments,
     .summary = "Remove a memory quota.",
     .arguments = "<name>",
     .local = &runs<run_coterie_change_limits>},
    {.name = "coterie|quotas",
     .arity = 2,
     .flags = shows_limits,
     .audit = state::Audit::never,
     .summary = "The memory quotas, and how much of each is used.",
     .local = &runs<run_coterie_quotas, local_observes>},
    {.name = "coterie|setlimits",
     .arity = -5,
     .flags = changes_limits,
     .audit = state::Audit::with_arguments,
     .summary = "Limit a user's connections and requests a second on each node, and its addresses.",
     .arguments =
         "<user> [CONNECTIONS <count>] [RATE <requests>] [FROM <networks>] [ORDER STRICT|GROUP]",
     .local = &runs<run_coterie_setlimits>},
    {.name = "coterie|dellimits",
     .arity = 3,
     .flags = changes_limits,
     .audit = state::Audit::with_arguments,
     .summary = "Remove all limits of a user.",
     .arguments = "<user>",
     .local = &runs<run_coterie_change_limits>},
    {.name = "coterie|limits",
     .arity = 2,
     .flags = shows_limits,
     .audit = state::Audit::never,
     .summary = "The limits of all users, and their connections to this node.",
     .local = &runs<run_coterie_limits>},
    state::help_of("coterie|help"),
};

constexpr CommandDefinition coterie_definitions[] = {
    {.number = 1201,
     .name = "coterie",
     .arity = -2,
     .flags = flag_loading | flag_stale,
     .kind = state::CommandClass::cluster,
     .family = state::Family::coterie,
     .summary = "About the cluster and its nodes.",
     .arguments = "STATUS [DIGEST] | TRANSFER [node] | QUOTAS | LIMITS | ...",
     .subcommands = coterie_subcommands},
};

}  // namespace

std::span<const CommandDefinition> coterie_commands() { return coterie_definitions; }

}  // namespace coterie::server
