// The command that changes the users (number::change_users). Its first argument says how:
//   set NAME RULE ...             ACL SETUSER, with rules from acl::prepare_rules
//   delete NAME ...               ACL DELUSER
//   load [NAME DESCRIPTION ...]   ACL LOAD: these become the only users, besides the default user
//   seed [NAME DESCRIPTION ...]   the same, but only if no user was ever changed: --aclfile
//   reset LABEL                   the default user may do everything again, once for each label
// From feature level 19 on, the cluster remembers each node's configuration (ConfiguredLogins):
//   load-at NODE [NAME DESCRIPTION ...]   as load, and this is now that node's file
//   saved NODE [NAME DESCRIPTION ...]     ACL SAVE: only the latter
//   start NODE HOW PASSWORD HASH [NAME DESCRIPTION ...]
//       Applies what has changed since the node's last start, unless another node has brought the same
//       change. HOW is one of start_with. PASSWORD is digest_of_password() of --requirepass, in decimal.
//       A HASH that is not empty then becomes the default user's only password, unless that has nopass.
// seed, reset, saved and start are a node's own. No argument holds a password in clear text.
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
                                  reset = "reset", load_at = "load-at", saved = "saved",
                                  start = "start";
}
namespace start_with {
// `whole_file`: it replaces all users if the node's last start is not known.
inline constexpr std::string_view no_file = "none", file = "file", whole_file = "whole";
}  // namespace start_with

// Makes all of the change or nothing, and writes the reply. True: `state.users` was replaced.
bool change_users(StateData& state, std::span<const std::string_view> args, ReplyBuilder& reply);

// Whether an entry holds such a command, by itself or in a transaction.
bool changes_users(const Entry& entry);

// --- Before the log. `commands`: all that a client may send.
// SHA-256, as 64 lower-case hexadecimal digits.
std::string password_hash(std::string_view password);
// As ConfiguredLogins has them. 0 only for an empty password.
uint64_t digest_of_password(std::string_view password);
uint64_t digest_of_users(std::span<const std::string_view> pairs);
acl::Preparation rule_preparation(const CommandTable& commands);
// The names and descriptions of the users in an ACL file. The error is that of acl::parse_acl_file.
Result<std::vector<std::string>> users_in_file(std::string_view text, std::string_view path,
                                               const CommandTable& commands);

}  // namespace coterie::state
