// All commands that a client may send: those of the state (server/state), and those that are
// answered here, without it, because they are about the connection or the node. The latter have
// their functions and definitions in the commands_*.cc of this folder.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "coterie/base/reply.h"
#include "coterie/server/connection/connection.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/command_table.h"

namespace coterie::server {

// What a function gets (CommandDefinition::run_locally). Outcome::held: nothing has been done.
struct LocalCall {
  Hub& hub;
  Connection& connection;
  Words words;          // the command's name first
  ReplyBuilder& reply;  // exactly one reply; or none, when the function has seen to it by itself
  bool in_transaction = false;  // executed by EXEC: it must answer at once

  // Each writes the reply, and returns Outcome::done.
  Outcome ok();
  Outcome refuse(std::string_view error);
  Outcome text(std::string_view lines);
};

const state::CommandTable& command_table();
// "get", "client|list", in any case. nullptr: there is none.
const state::CommandDefinition* find_by_whole_name(std::string_view name);
// HELP: written from the definitions of the subcommands.
void reply_help(const state::CommandDefinition& command, ReplyBuilder& reply);

// Answered here.
inline bool is_local(const state::CommandDefinition& command) {
  return command.kind == state::CommandClass::connection ||
         command.kind == state::CommandClass::cluster;
}
// REQUIRES: is_local(command), and it is not one that holds subcommands and nothing else.
Outcome run_local(const state::CommandDefinition& command, LocalCall& call);

// A CONFIG SET that a transaction can hold as number::configure.
bool sets_only_cluster_settings(const state::CommandDefinition& command, Words args);

bool same_word(std::string_view any_case, std::string_view lower_case);
// The database that SELECT's argument names, or none.
bool parse_db(std::string_view text, uint8_t& db, std::string_view& error);
// The error for a name that a client may not have; empty: it may. `what` begins the sentence.
std::string client_name_error(const Hub& hub, std::string_view name,
                              std::string_view what = "Client names");

}  // namespace coterie::server
