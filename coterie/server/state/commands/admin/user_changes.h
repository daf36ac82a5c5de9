// The command that changes the users (number::change_users). Its first argument says how:
//   set NAME RULE ...             ACL SETUSER, with rules from acl::prepare_rules
//   delete NAME ...               ACL DELUSER
//   load [NAME DESCRIPTION ...]   ACL LOAD: these become the only users, besides the default user
//   seed [NAME DESCRIPTION ...]   the same, but only if no user was ever changed: --aclfile
//   reset LABEL                   the default user may do everything again, once for each label
// The last two are a node's own. No argument holds a password in clear text.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/base/reply.h"
#include "coterie/base/result.h"
#include "coterie/server/state/acl/rules.h"
#include "coterie/server/state/execution/command_table.h"

namespace coterie::state {

struct StateData;

namespace user_change {
inline constexpr std::string_view set = "set", remove = "delete", load = "load", seed = "seed",
                                  reset = "reset";
}

// Makes all of the change or nothing, and writes the reply. True: `state.users` was replaced.
bool change_users(StateData& state, std::span<const std::string_view> args, ReplyBuilder& reply);

// Whether an entry holds such a command, by itself or in a transaction.
bool changes_users(const Entry& entry);

// --- Before the log. `commands`: all that a client may send.
// SHA-256, as 64 lower-case hexadecimal digits.
std::string password_hash(std::string_view password);
acl::Preparation rule_preparation(const CommandTable& commands);
// The names and descriptions of the users in an ACL file. The error is that of acl::parse_acl_file.
Result<std::vector<std::string>> users_in_file(std::string_view text, std::string_view path,
                                               const CommandTable& commands);

}  // namespace coterie::state
