// Which commands the audit log records, and what it may show of them. An argument is shown only if
// the command's definition says that it is no secret.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/audit/record.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::server {

// Administrative commands, except those that only ask; and commands that remove whole databases or
// change functions. Cheap for the others.
bool is_audited(const state::CommandDefinition& command, std::span<const std::string_view> args);

// "config|set" as "CONFIG SET".
std::string audited_name(std::string_view command);

// With "(redacted)" for passwords and their hashes. A misplaced password looks like any other word,
// so they are fit to be shown only if the command has accepted them.
std::vector<std::string> audited_arguments(const state::CommandDefinition& command,
                                           std::span<const std::string_view> args);
// For when that is not known. False: they have a word that may be such a password.
bool could_accept(const state::CommandDefinition& command, const std::vector<std::string>& args);

audit::Outcome outcome_of_reply(std::string_view reply);
// "ERR" of "-ERR syntax error". The rest of an error may quote arguments. Empty: it is no error.
std::string_view error_code_of(std::string_view reply);

}  // namespace coterie::server
