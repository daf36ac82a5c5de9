// Local commands: those that a node answers without the state, because they are about the client or
// the node. Their functions and definitions are in server/connection/commands.
#pragma once

#include <concepts>
#include <string_view>

#include "coterie/base/reply.h"
#include "coterie/server/connection/clients/client.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::server {

class Services;  // services/services.h

enum class Outcome : uint8_t {
  done,
  // Nothing has been done, and the command is to be tried again: when earlier ones are answered,
  // unless Client::wait_for was given another reason.
  held,
};

// All that the function of a local command gets.
struct LocalCall {
  Services& services;
  Client& client;
  Words words;          // the command's name first
  ReplyBuilder& reply;  // exactly one reply; or none, when the function has seen to it by itself
  bool in_transaction = false;  // executed by EXEC: it must answer at once
  Reply group_answer = {};  // there, to Transaction::queue_local_with_read(). Empty: none was asked

  // Another node has put the command to this one (services/other_nodes.h).
  bool is_asked_by_node() const { return client.info().id == 0; }

  // Each writes the reply, and returns Outcome::done.
  Outcome ok();
  Outcome refuse(std::string_view error);
  Outcome text(std::string_view lines);
  Outcome bulk(std::string_view bytes);
  Outcome integer(int64_t value);
  Outcome null();
  Outcome raw(std::string_view canonical);
};

// One pair of a map.
inline void reply_field(ReplyBuilder& reply, std::string_view name, std::string_view text) {
  reply.bulk(name);
  reply.bulk(text);
}
void reply_field(ReplyBuilder& reply, std::string_view name, std::integral auto number) {
  reply.bulk(name);
  reply.integer(static_cast<int64_t>(number));
}

inline constexpr std::string_view sharded_meanwhile_error =
    "TRYAGAIN the cluster was sharded after this command was queued";

struct MergeRule;  // other_nodes.h

enum LocalTrait : uint8_t {
  // It shows or resets what the commands before it have done, so it waits for their replies.
  local_observes = 1,
  // A pipeline must not go on without it: its writes would be unguarded, or in another database.
  local_governs = 2,
  // Libraries send it by themselves and go on without it, so a denial is not logged.
  local_denied_quietly = 4,
  // It needs no data, but clients ask it to learn whether a script holds them up.
  local_tells_of_scripts = 8,
  // No pause of a cluster holds it back: a restart would not end that pause.
  local_changes_pause = 16,
};

// Refines CommandDefinition::audit by the arguments of a request.
struct AuditRule {
  bool (*applies)(Words args) = nullptr;  // nullptr: always
  // What is recorded in the place of an argument. nullptr: LocalCommand::is_secret decides.
  std::string_view (*shown)(std::string_view argument) = nullptr;
  // Of the recorded arguments. False: one may be a misplaced password. nullptr: none can be.
  bool (*could_accept)(Words args) = nullptr;
};

// The part of a definition that only connections know (CommandDefinition::local).
struct LocalCommand : state::LocalPart {
  using Run = Outcome (*)(LocalCall& call);
  using Queue = void (*)(Services& services, Transaction& transaction, Words words);
  using IsSecret = bool (*)(Words args, size_t i);

  constexpr explicit LocalCommand(Run function, uint8_t local_traits = 0)
      : run(function), traits(local_traits) {}
  constexpr bool has(LocalTrait trait) const { return (traits & trait) != 0; }
  constexpr LocalCommand queued_by(Queue function) const {
    LocalCommand changed = *this;
    changed.queue = function;
    return changed;
  }
  constexpr LocalCommand merged_by(const MergeRule& rule) const {
    LocalCommand changed = *this;
    changed.merge_rule = &rule;
    return changed;
  }
  constexpr LocalCommand hiding(IsSecret function) const {
    LocalCommand changed = *this;
    changed.is_secret = function;
    return changed;
  }
  constexpr LocalCommand audited_by(AuditRule rule) const {
    LocalCommand changed = *this;
    changed.audit = rule;
    return changed;
  }

  Run run;
  uint8_t traits;  // LocalTrait
  AuditRule audit;
  Queue queue = nullptr;                  // after MULTI; nullptr: Transaction::queue_local
  const MergeRule* merge_rule = nullptr;  // set: the other nodes answer it as well
  IsSecret is_secret = nullptr;           // the arguments that MONITOR and the slow log hide
};

// For most definitions: `.local = &runs<run_ping>`.
template <LocalCommand::Run function, uint8_t traits = 0>
inline constexpr LocalCommand runs{function, traits};

inline bool is_local(const state::CommandDefinition& command) {
  return command.kind == state::CommandClass::connection ||
         command.kind == state::CommandClass::cluster;
}
inline bool kills_scripts(const state::CommandDefinition& command) {
  return command.has(state::trait_kills_scripts) || command.has(state::trait_kills_functions);
}
// A definition that has none, such as that of HELP, gets one without a function.
const LocalCommand& local_part(const state::CommandDefinition& command);
// HELP: written from the definitions of the subcommands.
void reply_help(const state::CommandDefinition& command, ReplyBuilder& reply);

using state::same_word;
// Whether `word` stands `by` places before args[i], in any case.
inline bool follows(Words args, size_t i, std::string_view word, size_t by = 1) {
  return i >= by && same_word(args[i - by], word);
}
inline bool every_argument(Words /*args*/, size_t /*i*/) { return true; }

}  // namespace coterie::server
