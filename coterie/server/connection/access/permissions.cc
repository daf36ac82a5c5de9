// See permissions.h.
#include "coterie/server/connection/access/permissions.h"

#include <algorithm>

#include "coterie/server/connection/clients/audit.h"
#include "coterie/server/state/access.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {

using state::Account;
using state::DeniedRequest;
using state::acl::Access;

// Redis' rule for joining entries.
constexpr size_t denials_compared_max = 10;
constexpr int64_t denials_joined_within_ms = 60'000;

uint64_t& counter_of(Counters& counters, DeniedRequest::Reason reason) {
  switch (reason) {
    case DeniedRequest::Reason::command:
      return counters.commands_denied;
    case DeniedRequest::Reason::key:
      return counters.keys_denied;
    case DeniedRequest::Reason::channel:
      return counters.channels_denied;
    case DeniedRequest::Reason::auth:
      break;
  }
  return counters.passwords_refused;
}

// Those of the command within ONCE and FENCE count too.
bool may_see_channels(const NodeContext& context, const Account& account,
                      const state::CommandDefinition& outer, Words args) {
  const state::CommandDefinition* command = &outer;
  if (state::holds_a_command(outer)) {
    const Words words = args.subspan(std::min<size_t>(args.size(), outer.nested_at - 1u));
    const state::Request inner =
        state::innermost_request(context.commands(), {context.commands().find(words), words});
    if (inner.command == nullptr) return false;
    command = inner.command;
    args = inner.words.subspan(command->name_words);
  }
  if (!state::arity_fits(*command, args.size() + command->name_words)) return true;
  const state::RequestChannels channels = state::channels_of_request(*command, args);
  return std::ranges::all_of(args.first(channels.count), [&](std::string_view channel) {
    return state::acl::allows_channel(account.rules, channel, channels.are_patterns);
  });
}

}  // namespace

void Permissions::deny(const Client* client, DeniedRequest denial) {
  ++counter_of(counters_, denial.reason);
  // Logins records a failed login itself, with its method.
  if (Audit* audit = context_.settings().audit; audit != nullptr && denial.command != nullptr) {
    const bool of_command = denial.reason == DeniedRequest::Reason::command;
    audit->denied(
        client, denial.user,
        {denial.reason_name(), of_command ? std::string_view(denial.object) : denial.command->name,
         of_command ? std::string_view() : denial.object});
  }
  denial.user = denial.user.substr(0, logged_bytes_max);
  denial.object = denial.object.substr(0, logged_bytes_max);
  const WallTime now = context_.now().wall;
  const auto recent = log.begin() + std::min<ptrdiff_t>(std::ssize(log), denials_compared_max);
  const auto same = std::find_if(log.begin(), recent, [&](const LoggedDenial& logged) {
    const DeniedRequest& earlier = logged.denial;
    return earlier.reason == denial.reason && earlier.context == denial.context &&
           earlier.object == denial.object && earlier.user == denial.user &&
           now.ms - logged.last.ms <= denials_joined_within_ms;
  });
  if (same != recent) {
    ++same->count;
    std::rotate(log.begin(), same, same + 1);
  } else {
    log.push_front({entries_++, 1, std::move(denial), {}, now, now});
  }
  log.front().last = now;
  if (client != nullptr) log.front().client = describe_client(*client);
  while (std::ssize(log) > context_.settings().acl_log_length) log.pop_back();
}

std::optional<DeniedRequest> denial_of(const NodeContext& context, const Account& account,
                                       const state::CommandDefinition& command, Words words) {
  const state::Permission permission = state::check_permission(
      account.rules, context.commands(), command, words.subspan(command.name_words));
  // The state refuses SORT's options, as Redis does only when it executes the command.
  if (permission.allowed() || permission.denial == state::Denial::sort_by ||
      permission.denial == state::Denial::sort_get)
    return std::nullopt;
  return state::denied_request(permission, account, command, DeniedRequest::Context::toplevel);
}

bool may_hear_of(const ClientInfo& client, std::string_view key) {
  if (client.account == nullptr) return client.authenticated;
  return state::acl::allows_key(client.account->rules, key, Access::read);
}

bool may_hear_of_all_keys(const ClientInfo& client) {
  if (client.account == nullptr) return client.authenticated;
  return state::acl::allows_every_key(client.account->rules, Access::read);
}

// The log also holds what was published.
bool may_read_everything(const ClientInfo& client) {
  return may_hear_of_all_keys(client) &&
         (client.account == nullptr ||
          state::acl::allows_channel(client.account->rules, "*", true));
}

bool may_monitor(const NodeContext& context, const Account& account) {
  const std::string_view words[] = {"monitor"};
  return !denial_of(context, account, *context.commands().find(words[0]), words);
}

// An entry is being applied, and the clients follow its users only afterwards. So this asks the state.
bool Permissions::may_see_in_monitor(const ClientInfo& monitor,
                                     const state::CommandDefinition& command, Words args) const {
  const node::Catalog* state = context_.view().catalog();
  if (state == nullptr || state->users() == nullptr) return true;
  const Account* account = state->users()->find(monitor.caller.user);
  if (account == nullptr || known_users_.caller_of(monitor, *account).login < account->locked_at)
    return false;
  if (account->unrestricted()) return true;
  if (!may_monitor(context_, *account)) return false;
  if (!may_see_channels(context_, *account, command, args)) return false;
  if (state::acl::allows_every_key(account->rules, Access::read)) return true;
  // ONCE and FENCE show the keys and values of the command inside, which gets a line of its own.
  if (!state::arity_fits(command, args.size() + command.name_words) ||
      state::holds_a_command(command) || command.kind == state::CommandClass::internal)
    return false;
  size_t names = state::channels_of_request(command, args).count;
  for (const state::ArgumentRun& run : state::keys_of_request(command, args).keys) {
    for (size_t i = 0; i < run.count; ++i, ++names) {
      if (!state::acl::allows_key(account->rules, args[run.first + i * run.step], Access::read))
        return false;
    }
  }
  return names > 0;
}

}  // namespace coterie::server
