// See logins.h. Waiting for the users is in logins_waiting.cc.
#include "coterie/server/connection/access/logins.h"

#include <algorithm>

#include "coterie/server/connection/access/token_logins.h"
#include "coterie/server/connection/clients/audit.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {

using state::Account;
using state::default_user_name;
using state::SharedAccount;

constexpr std::string_view listener_error =
    "NOPERM that user may not have this connection's subscriptions or MONITOR: send RESET first";

// Takes the same time whatever the place of the first difference.
bool same_secret(std::string_view given, std::string_view secret) {
  unsigned difference = given.size() == secret.size() ? 0 : 1;
  for (size_t i = 0; i < secret.size(); ++i) {
    const char g = given.empty() ? '\0' : given[i % given.size()];
    difference |= static_cast<unsigned char>(g ^ secret[i]);
  }
  return difference == 0;
}

bool is_protected_from(const Settings& settings, std::string_view remote) {
  return settings.protected_mode && settings.password.empty() && !is_loopback(remote);
}

// Whether it gets output without asking.
bool listens(const Client& client) {
  const ClientInfo& info = client.info();
  return client.subscriptions().any() || info.monitor || info.tracking;
}

bool may_go_on_listening(const NodeContext& context, const Client& client, const Account& account) {
  if (client.info().monitor && !may_monitor(context, account)) return false;
  for (const Subscription kind :
       {Subscription::channel, Subscription::pattern, Subscription::shard_channel}) {
    const auto allowed = [&](const std::string& name) {
      return state::acl::allows_channel(account.rules, name, kind == Subscription::pattern);
    };
    if (!std::ranges::all_of(client.subscriptions().of(kind), allowed)) return false;
  }
  return true;
}

// Returns `error`, which is empty if the login has succeeded.
std::string recorded(const NodeContext& context, const Client& client, std::string_view method,
                     std::string_view user, std::string error) {
  if (Audit* audit = context.settings().audit) audit->logged_in(client, {method, user, error});
  return error;
}

}  // namespace

bool Logins::default_has_no_password() const {
  return users().default_user()->rules.nopass && context_.settings().password.empty();
}

bool Logins::is_default_open_to(std::string_view remote) const {
  return default_has_no_password() && users().default_user()->rules.on &&
         !is_protected_from(context_.settings(), remote);
}

bool Logins::is_open_to(std::string_view remote) const {
  return is_default_open_to(remote) && !users_pending();
}

bool Logins::may_need_no_auth(const Client& client) const {
  return is_default_open_to(client.info().remote) ||
         (users_pending() && !client.socket().certificate_user.empty());
}

bool Logins::is_closed_to(std::string_view remote) const {
  const Settings& settings = context_.settings();
  return is_protected_from(settings, remote) && !has_users() && !users_pending() &&
         settings.tokens == nullptr;
}

// While the replicated default user has nopass, each node guards it by itself.
SharedAccount Logins::check_password(std::string_view user, std::string_view password,
                                     std::string_view remote) const {
  if (users_pending()) return nullptr;
  const Settings& settings = context_.settings();
  const SharedAccount account = users().named(user);
  if (account != nullptr && account->id == 0 && account->rules.nopass) {
    const bool right = settings.password.empty() ? !is_protected_from(settings, remote)
                                                 : same_secret(password, settings.password);
    return right && account->rules.on ? account : nullptr;
  }
  if (!has_users()) return nullptr;
  const std::string hash = state::password_hash(password);  // an unknown user takes as long
  return account != nullptr && state::acl::accepts_password(account->rules, hash) ? account
                                                                                  : nullptr;
}

Progress Logins::refuse_login(LocalCall& call, std::string_view method, std::string_view user,
                              std::string_view error) {
  using state::DeniedRequest;
  const TokenLogins* tokens = context_.settings().tokens;
  tenants_.login_failed(call.client);
  const bool misplaced = tokens != nullptr && tokens->is_token(user);
  permissions_.deny(&call.client,
                    {.reason = DeniedRequest::Reason::auth,
                     .context = call.in_transaction ? DeniedRequest::Context::multi
                                                    : DeniedRequest::Context::toplevel,
                     .user = std::string(misplaced ? "(redacted)" : user),
                     .object = "AUTH"});
  return {.error = recorded(context_, call.client, method, user, std::string(error))};
}

Progress Logins::authenticate(LocalCall& call, std::string_view user, std::string_view secret) {
  Client& client = call.client;
  const ClientInfo& info = client.info();
  if (!call.in_transaction && !tenants_.may_log_in(client)) return {.held = true};
  if (call.in_transaction && !tenants_.may_log_in(info.remote))
    return {.error = "TRYAGAIN too many logins from this address have failed"};
  const TokenLogins* tokens = context_.settings().tokens;
  if (tokens != nullptr && tokens->is_token(secret)) return authenticate_token(call, user, secret);
  // In a cluster without users, the right --requirepass does not wait for the other nodes.
  const bool at_once = !has_users() && !context_.settings().password.empty() &&
                       check_password(user, secret, info.remote) != nullptr;
  if (!at_once && !call.in_transaction && awaits_refresh(client)) return {.held = true};
  if (users_pending()) return {.error = users_unknown_error()};
  if (const SharedAccount account = check_password(user, secret, info.remote))
    return {.error = recorded(context_, client, "password", user,
                              log_in(client, account, LoginMethod::password))};
  // The password may be a new one. It counts as a guess all the same, since a right one gets OK.
  if (is_catching_up()) return refuse_login(call, "password", user, users_unknown_error());
  return refuse_login(call, "password", user, wrong_password_error);
}

Progress Logins::authenticate_token(LocalCall& call, std::string_view user,
                                    std::string_view token) {
  Client& client = call.client;
  TokenLogins& tokens = *context_.settings().tokens;
  // EXEC cannot wait, so it could make the node check any number of signatures at once.
  if (call.in_transaction)
    return refuse_login(call, "token", user, "ERR a token cannot be sent inside MULTI");
  if (awaits_refresh(client)) return {.held = true};
  if (users_pending()) return {.error = users_unknown_error()};
  if (!tokens.may_check(client)) {
    client.wait_for(Wait::token_check);
    return {.held = true};
  }
  Result<TokenLogins::Grant> grant = tokens.check(user, token);
  if (!grant && grant.error().fault == Fault::not_found && is_catching_up())
    return refuse_login(call, "token", user, users_unknown_error());
  if (!grant) return refuse_login(call, "token", user, "WRONGPASS " + grant.error().message);
  std::string error = log_in(client, users().named(user), LoginMethod::token);
  if (error.empty()) tokens.bind(client, *std::move(grant));
  return {.error = recorded(context_, client, "token", user, std::move(error))};
}

std::string Logins::log_in_implicitly(Client& client) {
  if (users_pending()) return {};
  if (const std::string name = client.socket().certificate_user; !name.empty()) {
    // Its user may just have been created or switched off: see holds_input().
    if (client.info().refresh == ClientInfo::Refresh::none && can_refresh()) return {};
    const SharedAccount account = users().named(name);
    if (account != nullptr && account->rules.on)
      return recorded(context_, client, "certificate", name,
                      log_in(client, account, LoginMethod::certificate));
    recorded(context_, client, "certificate", name,
             "the certificate's user does not exist or is off");
  }
  if (!is_open_to(client.info().remote)) return {};
  return log_in(client, users().default_user(), LoginMethod::implicit);
}

std::string Logins::log_in(Client& client, const SharedAccount& account, LoginMethod method) {
  if (!may_go_on_listening(context_, client, *account)) return std::string(listener_error);
  if (method != LoginMethod::implicit) {  // else admission checks the user's limits
    std::string refusal = tenants_.login_refusal(client, account->name);
    if (!refusal.empty()) return refusal;
  }
  // From here on the login succeeds.
  log_out(client);
  ClientInfo& info = client.info();
  client.set_authenticated(true);
  info.user = account->name;
  if (has_users()) info.account = account;
  info.caller = {account->id, users().serial()};
  const bool refreshed = info.refresh == ClientInfo::Refresh::done;
  info.login_round = refreshed ? 0 : context_.view().freshness().next_round;
  return {};
}

void Logins::log_out(Client& client) {
  ClientInfo& info = client.info();
  if (!info.authenticated) return;
  if (TokenLogins* tokens = context_.settings().tokens) tokens->release(client);
  client.set_authenticated(false);
  info.user = default_user_name;
  info.account = nullptr;
  info.caller = {};
}

void Logins::follow_users() {
  const node::Catalog* state = context_.view().catalog();
  if (state == nullptr || state->users() == known_users_.followed) return;
  known_users_.followed = state->users();
  for (const auto& [id, client] : clients_.all()) follow(*client);
  if (!refreshing_.empty() || !configured_.is_done()) context_.want_turn();
}

// As in Redis, a confirmed login outlasts its password, and `off`.
void Logins::follow(Client& client) {
  ClientInfo& info = client.info();
  if (!info.authenticated) return;
  SharedAccount account = users().share(info.caller.user);
  // In a standby, the id can pass to a user of the primary.
  if (account == nullptr || account->name != info.user) return revoke(client);
  if (!known_users_.is_confirmed(info) && info.caller.login < account->locked_at)
    return listens(client) ? revoke(client) : log_out(client);
  if (account == info.account) return;
  if (!may_go_on_listening(context_, client, *account)) return revoke(client);
  info.account = std::move(account);
}

// A client gets the replies that it is owed, such as that of its own ACL DELUSER, and nothing else.
void Logins::revoke(Client& client) {
  log_out(client);
  if (client.pipeline().blocked() || (listens(client) && !client.pipeline().waiting()))
    return failovers_.close(client);
  client.close_when_sent();
}

}  // namespace coterie::server
