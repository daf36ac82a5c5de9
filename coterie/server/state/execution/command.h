// The definition of a command, with all that is known of it. Admission and dispatch, the state
// machine, COMMAND, the reference page and the comparison with Redis read it; nothing about a
// command is said twice. Definitions stand at the end of the file that has their functions: in
// server/state/commands, or for commands about a connection or the node in server/connection/commands.
// Tables join them (command_table.h).
//
// Command numbers are format: they stand in the log, are never reused and never change their
// meaning.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/base/features.h"
#include "coterie/server/state/execution/command_traits.h"
#include "coterie/server/state/execution/key_specification.h"
#include "coterie/server/state/replay/old_commands.h"

namespace coterie::state {

class Execution;     // execution.h
class WantedValues;  // values/stored_values.h
struct StateData;
struct RequestKeys;  // request_keys.h

enum class CommandClass : uint8_t {
  connection,  // touches only the connection: answered by it (PING, SELECT, MULTI, SUBSCRIBE ...)
  read,      // reads the state: served locally at a read index, or from the log in a mixed pipeline
  write,     // changes the state: an entry
  blocking,  // an entry whose reply may come later (BLPOP ...)
  cluster,   // about the node or the cluster (COTERIE STATUS, INFO ...)
  internal,  // only in the log or between modules; a client that sends one gets "unknown command"
};

enum CommandFlag : uint32_t {
  flag_write = 1,
  flag_readonly = 2,
  flag_denyoom = 4,
  flag_fast = 8,
  flag_blocking = 16,
  flag_pubsub = 32,
  flag_noscript = 64,
  flag_loading = 128,
  flag_stale = 256,
  flag_no_auth = 512,
  flag_no_multi = 1024,
  flag_admin = 2048,
  // Our own, which COMMAND does not show.
  flag_large_reply = 1 << 16,            // a read whose reply can be large (large_reply.h)
  flag_runs_in_multi = 1 << 17,          // executed at once within MULTI (EXEC, DISCARD, RESET ...)
  flag_refused_in_multi = 1 << 18,       // cannot be queued
  flag_runs_subscribed = 1 << 19,        // allowed for a RESP2 subscriber
  flag_changes_subscriptions = 1 << 20,  // SUBSCRIBE and its kin
  flag_runs_transaction = 1 << 21,       // a client's EXEC
  flag_keeps_data = 1 << 22,  // of class write, but leaves keys and functions as they are (TIME)
  flag_paused_as_write = 1 << 23,   // a read that CLIENT PAUSE WRITE holds back, as Redis does
  flag_touches = 1 << 24,           // counts as a use of its keys in spite of CLIENT NO-TOUCH
  flag_keeps_caching = 1 << 25,     // its subcommands do not use up a CLIENT CACHING
  flag_of_sentinel = 1 << 26,       // only a Sentinel has it
  flag_also_of_sentinel = 1 << 27,  // a Sentinel has it, and so has a server
  flag_needs_streams = 1 << 28,     // as a waiter it is asked again when a stream of its is removed
  flag_of_script_host =
      1 << 29,                   // a connection's command that the state answers for scripts (PING)
  flag_audit_reserve = 1 << 30,  // its record may use the reserve of the audit log
};

constexpr CommandClass class_of(uint32_t flags) {
  if ((flags & flag_blocking) != 0) return CommandClass::blocking;
  if ((flags & flag_write) != 0) return CommandClass::write;
  return (flags & flag_readonly) != 0 ? CommandClass::read : CommandClass::connection;
}

// Nothing tells where a client's command without keys belongs, so its definition has to say it.
constexpr Reach usual_reach(CommandClass kind, bool has_keys) {
  if (has_keys || kind == CommandClass::connection || kind == CommandClass::cluster)
    return Reach::keys;
  return kind == CommandClass::internal ? Reach::control : Reach::unsupported;
}

// The base of what other modules attach to the commands that they answer. The state never reads it.
struct LocalPart {};

struct CommandDefinition {
  constexpr bool has(CommandFlag flag) const { return (flags & flag) != 0; }
  constexpr bool has(CommandTrait trait) const { return (traits & trait) != 0; }

  uint16_t number = 0;         // 0: of a subcommand that never stands in the log
  std::string_view name = {};  // lower case; of a subcommand the whole: "xgroup|create"
  int16_t arity = 0;           // as Redis counts: the name included; negative: at least
  uint32_t flags = 0;          // CommandFlag
  CommandClass kind = class_of(flags);
  // The first feature level (base/entry.h) at which entries hold it. Below, the state answers as
  // versions did that had no such command. Levels up to the baseline are in replay/old_commands.h.
  uint16_t feature_level = baseline_level;
  std::span<const KeySpecification> keys = {};
  // Set where `keys` only approximate the grammar: one of key_grammar in request_keys.h.
  RequestKeys (*parse_keys)(std::span<const std::string_view> args) = nullptr;
  // ONCE and FENCE: the word at which the command that they hold begins. Its keys are theirs
  // (innermost_request in nesting.h).
  uint8_t nested_at = 0;
  Reach reach = nested_at != 0 ? Reach::wrapper : usual_reach(kind, !keys.empty());
  Split split = Split::none;
  Needs needs = Needs::value;
  QuotaUse quota = QuotaUse::written_keys;
  uint32_t traits = 0;  // CommandTrait
  // Of an internal command: what a client sends to cause it, and needs permission for. If this names
  // no subcommand, the first argument does.
  std::string_view sent_as = {};
  Family family = Family::none;  // also where the documentation lists it
  // AclCategory, besides those that follow from the flags. 0: the one of its family;
  // for a subcommand, those of its command.
  uint32_t categories = 0;
  uint16_t tips = 0;  // CommandTip
  AtClusterPort at_cluster_port = AtClusterPort::whole_cluster;
  Audit audit = Audit::if_admin;
  ScriptCost script_cost = {};
  std::string_view summary = {};    // help; of a subcommand it may have several lines, or none
  std::string_view arguments = {};  // "key value [NX | XX] ..."
  // What carries it out: `run` on the state, `local` in the connection. Neither: the core
  // itself (executor.h), or it only holds subcommands. Of those the connection writes HELP.
  void (*run)(Execution& execution) = nullptr;
  const LocalPart* local = nullptr;
  // Of a blocking command that waits only with an option (XREAD): whether `args` have it. Without
  // it a request is an ordinary read or write.
  bool (*asks_to_wait)(std::span<const std::string_view> args) = nullptr;
  // Set where `keys` and `needs` do not tell which stored values it reads (needed_values.h).
  void (*wants_values)(const StateData& state, uint8_t db, std::span<const std::string_view> args,
                       WantedValues& wanted) = nullptr;
  std::span<const CommandDefinition> subcommands = {};  // in the order of HELP
  std::string_view alone = {};  // for HELP: what it does without a subcommand
  // Of the words of a request those that are its name: the others are its arguments.
  uint8_t name_words = name.find('|') == name.npos ? 1 : 2;
};

inline bool is_known_at(const CommandDefinition& command, uint16_t feature_level) {
  return command.feature_level <= feature_level ||
         (command.feature_level == baseline_level &&
          replay::first_level_of_command(command.name) <= feature_level);
}

inline CommandClass class_of_request(const CommandDefinition& command,
                                     std::span<const std::string_view> args) {
  if (command.kind == CommandClass::internal && command.run != nullptr)
    return class_of(command.flags);
  if (command.asks_to_wait == nullptr || command.asks_to_wait(args)) return command.kind;
  return class_of(command.flags & ~uint32_t{flag_blocking});
}

// HELP of a command that holds subcommands: "xgroup|help".
constexpr CommandDefinition help_of(std::string_view name) {
  return {.name = name, .arity = 2, .flags = flag_loading | flag_stale};
}

// Numbers of the internal commands and of those that code must name.
namespace number {
// Args: node (decimal), replica (32 hex), nonce. In a block of session 0
inline constexpr uint16_t open_session = 1;
inline constexpr uint16_t close_session = 2;  // args: session (decimal). In a block of session 0
// Args: number (decimal) of a waiting request of the same session
inline constexpr uint16_t cancel_request = 3;
// A read: args: keys; an array of their revisions, 0 for absent keys
inline constexpr uint16_t revisions = 4;
inline constexpr uint16_t exec = 5;       // args: transaction.h
inline constexpr uint16_t once = 6;       // a client's: ONCE client number COMMAND [argument ...]
inline constexpr uint16_t fence = 7;      // a client's: FENCE resource token COMMAND [argument ...]
inline constexpr uint16_t configure = 8;  // args: ClusterSettings::set
inline constexpr uint16_t configure_at_start = 9;  // args: ClusterSettings::set_at_start
inline constexpr uint16_t evict = 10;              // args: keys. In a block of session 0
inline constexpr uint16_t out_of_memory = 11;      // args: 1 or 0. In a block of session 0
inline constexpr uint16_t memory_ceiling = 12;     // args: bytes (decimal). In a block of session 0
inline constexpr uint16_t change_users = 13;       // args: user_changes.h
inline constexpr uint16_t set = 101;  // stands for any command that overwrites its first argument
inline constexpr uint16_t publish = 802;    // a client's; its connection counts the receivers
inline constexpr uint16_t eventual = 1261;  // a client's; never in the log
inline constexpr uint16_t tiering = 1900;   // args: 1 or 0. In a block of session 0
// Commands of connections that the state answers for scripts.
inline constexpr uint16_t pubsub = 805, select = 1006, info = 1103;
}  // namespace number

// A node catches up with a group by reading the revisions of these. No WATCH names a key twice.
inline constexpr std::string_view catch_up_keys[] = {"", ""};

// `words`: how many, the name included.
inline bool arity_fits(const CommandDefinition& command, size_t words,
                       uint16_t feature_level = UINT16_MAX) {
  if (!level_has(feature_level, Feature::baseline) &&
      replay::had_exact_arity(command.name, feature_level))
    return words == static_cast<size_t>(-command.arity);
  return command.arity >= 0 ? words == static_cast<size_t>(command.arity)
                            : words >= static_cast<size_t>(-command.arity);
}

}  // namespace coterie::state
