// See access.h.
#include "coterie/server/state/access.h"

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/commands/changes/feed_access.h"
#include "coterie/server/state/commands/definitions.h"
#include "coterie/server/state/commands/search/search_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/state.h"

namespace coterie::state {

namespace {

constexpr std::string_view void_login_error = "NOAUTH Authentication required.";

const CommandTable& administration_table() {
  static const CommandTable::Part parts[] = {administration_in_log()};
  static const CommandTable table(parts);
  return table;
}

// What a client has sent to cause an internal command. nullptr: it is the node's own.
const CommandDefinition* sent_as(const CommandDefinition& internal,
                                 std::span<const std::string_view> args) {
  const size_t bar = internal.sent_as.find('|');
  const CommandDefinition* outer = administration_table().find(internal.sent_as.substr(0, bar));
  if (outer == nullptr) return nullptr;
  if (bar != std::string_view::npos)
    return find_subcommand(*outer, internal.sent_as.substr(bar + 1));
  if (args.empty()) return nullptr;
  if (internal.number != number::change_users) return find_subcommand(*outer, args[0]);
  if (args[0] == user_change::set) return find_subcommand(*outer, "setuser");
  if (args[0] == user_change::remove) return find_subcommand(*outer, "deluser");
  const bool loads = args[0] == user_change::load || args[0] == user_change::load_at;
  return loads ? find_subcommand(*outer, "load") : nullptr;
}

std::string error_in_transaction(const Permission& permission) {
  const auto because = [](std::string_view what) {
    return fmt::format(
        "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC "
        "call. This command is no longer allowed for the following reason: no permission to {}",
        what);
  };
  switch (permission.denial) {
    case Denial::command:
      return because("execute the command or subcommand");
    case Denial::key:
      return because("touch the specified keys");
    case Denial::channel:
      return because("access one of the channels used as arguments");
    default:
      return permission_error(permission);
  }
}

bool refuse_for_account(const StateData& state, const Account* account,
                        const CommandDefinition& command, uint8_t db,
                        std::span<const std::string_view> args, DeniedRequest::Context context,
                        ReplyBuilder& reply) {
  if (account == nullptr) {
    reply.error(deleted_user_error);
    return true;
  }
  if (account->unrestricted()) return false;
  const bool internal = command.kind == CommandClass::internal;
  const CommandDefinition* checked = internal ? sent_as(command, args) : &command;
  if (checked == nullptr) return false;
  Permission permission =
      check_permission(account->rules, internal ? administration_table() : command_table(),
                       *checked, args, state.feature_level);
  if (permission.allowed() && !internal)
    permission = check_named_objects(state, account->id, command, db, args);
  if (permission.allowed()) return false;
  const DeniedRequest denied = denied_request(permission, *account, *checked, context);
  reply.error(denied.error);
  if (state.observer != nullptr) state.observer->denied(denied);
  return true;
}

}  // namespace

Permission check_named_objects(const StateData& state, uint32_t user,
                               const CommandDefinition& command, uint8_t db,
                               std::span<const std::string_view> args) {
  const CommandDefinition* inner = &command;
  std::span<const std::string_view> own = args;
  while (inner != nullptr && holds_a_command(*inner) && own.size() > arguments_before_nested) {
    inner = command_table().find(own.subspan(arguments_before_nested));
    if (inner != nullptr) own = own.subspan(arguments_before_nested + inner->name_words);
  }
  if (inner != nullptr && inner->has(trait_of_indexes) && !state.predates(Old::search) &&
      !own.empty())
    return search::check_index_permission(state, user, *inner, own);
  return check_feed_permission(command_table(), state, user, command, db, args);
}

DeniedRequest denied_request(const Permission& permission, const Account& account,
                             const CommandDefinition& command, DeniedRequest::Context context) {
  using Reason = DeniedRequest::Reason;
  using enum DeniedRequest::Context;
  const std::string_view reason = denial_reason(permission);
  return {.reason = reason == "key"       ? Reason::key
                    : reason == "channel" ? Reason::channel
                                          : Reason::command,
          .context = context,
          .user = account.name,
          .object = std::string(permission.object),
          .command = &command,
          .error = context == toplevel ? permission_error(permission)
                   : context == multi  ? error_in_transaction(permission)
                                       : script_permission_error(permission)};
}

bool refuse_request(const StateData& state, Caller caller, const CommandDefinition& command,
                    uint8_t db, std::span<const std::string_view> args, ReplyBuilder& reply) {
  if (command.kind == CommandClass::internal && command.number != number::exec &&
      sent_as(command, args) == nullptr)
    return false;
  const Account* account = state.users->find(caller.user);
  if (account != nullptr && caller.login < account->locked_at) {
    reply.error(void_login_error);
    return true;
  }
  return refuse_for_account(state, account, command, db, args, DeniedRequest::Context::toplevel,
                            reply);
}

bool refuse_command(const StateData& state, uint32_t user, const CommandDefinition& command,
                    uint8_t db, std::span<const std::string_view> args,
                    DeniedRequest::Context context, ReplyBuilder& reply) {
  return refuse_for_account(state, state.users->find(user), command, db, args, context, reply);
}

std::optional<Reply> refuse_read(const State& state, Caller caller,
                                 const CommandDefinition& command, uint8_t db,
                                 std::span<const std::string_view> args) {
  ReplyBuilder reply(0);
  if (!refuse_request(state.data(), caller, command, db, args, reply)) return std::nullopt;
  return reply.take();
}

}  // namespace coterie::state
