// See http_logins.h.
#include "coterie/server/serve/security/http_logins.h"

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/access/tenants.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/context/node_context.h"
#include "coterie/server/serve/security/node_tokens.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/execution/permission.h"
#include "coterie/server/token/authorization.h"

namespace coterie::server {

namespace {

constexpr std::string_view status_command = "coterie|status";
constexpr std::string_view slow_log_command = "slowlog|get";

http::HttpReply try_again(std::string_view why, unsigned status = 503) {
  return {.status = status,
          .body = std::string(why) + ": try again\n",
          .headers = "Retry-After: 1\r\n"};
}

}  // namespace

HttpLogins::HttpLogins(const NodeContext& context, Logins& logins, Tenants& tenants, bool always,
                       NodeTokens* tokens, NodeAudit* audit)
    : context_(context),
      logins_(logins),
      tenants_(tenants),
      always_(always),
      tokens_(tokens),
      audit_(audit),
      check_time_({.tokens = 100'000, .per = seconds(1), .burst = 10'000}, world::monotonic_now()) {
}

bool HttpLogins::may_run(const state::Account& account, std::string_view command) const {
  return state::check_permission(account.rules, context_.commands(), *find_by_whole_name(command),
                                 {})
      .allowed();
}

bool HttpLogins::is_open(std::string_view remote) const {
  if (always_ || logins_.users_pending()) return false;
  const state::Account& anybody = *logins_.users().default_user();
  if (!anybody.rules.on || !logins_.default_has_no_password()) return false;
  if (!tenants_.allows_source(remote, anybody.name)) return false;
  return anybody.unrestricted() || may_run(anybody, status_command);
}

bool HttpLogins::is_local(const http::HttpRequest& request) {
  const auto is_here = [](std::string_view address) {
    const auto place = world::parse_host_port(address);
    return world::is_loopback(place ? std::string_view(place->host) : address);
  };
  return is_here(request.remote) && is_here(request.host);
}

// Whether the request could be the default user on the client port without a password, from this
// machine.
bool HttpLogins::is_local_default_user(const http::HttpRequest& request) const {
  return logins_.is_open_to(request.remote) && is_local(request);
}

HttpLogins::Attempt HttpLogins::log_in_with_token(std::optional<std::string_view> user,
                                                  std::string_view token) {
  Attempt attempt{.method = "token", .user = std::string(user.value_or(""))};
  if (tokens_ == nullptr) {
    attempt.error = "this node accepts no tokens: it has no --jwt-keys-file";
  } else if (check_time_.tokens(world::monotonic_now()) <= 0) {
    attempt.busy = true;
  } else if (const auto verified = tokens_->verify(user, token, check_time_)) {
    attempt.user = verified->user;
    attempt.account = logins_.users().named(attempt.user);
  } else {
    attempt.error = verified.error().message;
  }
  return attempt;
}

HttpLogins::Attempt HttpLogins::log_in_basic(const std::string& user, std::string_view secret,
                                             std::string_view remote) {
  if (tokens_ != nullptr && tokens_->is_token(secret)) return log_in_with_token(user, secret);
  auto account = logins_.check_password(user, secret, remote);
  // AUTH takes any password for a default user that has none. That is no login.
  if (always_ && account != nullptr && user == state::default_user_name &&
      logins_.default_has_no_password())
    return {"password", user, nullptr,
            "the default user has no password: set one, or log in as another user"};
  const char* error = account ? "" : "invalid username-password pair or user is disabled";
  return {"password", user, std::move(account), error};
}

HttpLogins::Attempt HttpLogins::log_in(const http::HttpRequest& request) {
  const std::string_view header = request.authorization;
  if (header.empty()) {
    if (request.certificate_user.empty()) return {.error = "this page requires a login"};
    Attempt attempt{"certificate", std::string(request.certificate_user),
                    logins_.users().named(request.certificate_user)};
    if (attempt.account != nullptr && attempt.account->rules.on) return attempt;
    return {attempt.method, attempt.user, nullptr,
            "the certificate's user does not exist or is off"};
  }
  using Kind = token::Authorization::Kind;
  const token::Authorization given = token::parse_authorization(header);
  if (given.kind == Kind::bearer) return log_in_with_token({}, given.secret);
  if (given.kind == Kind::basic)
    return log_in_basic(given.user.empty() ? "default" : given.user, given.secret, request.remote);
  if (given.kind == Kind::malformed_basic)
    return {.method = "password",
            .error = "malformed credentials: expected USER:PASSWORD in base64"};
  return {.error = "the Authorization header must be Basic or Bearer"};
}

http::HttpReply HttpLogins::unauthorized(std::string_view why) const {
  std::string headers = "WWW-Authenticate: Basic realm=\"coterie\", charset=\"UTF-8\"\r\n";
  if (tokens_ != nullptr) headers += "WWW-Authenticate: Bearer realm=\"coterie\"\r\n";
  return {.status = 401, .body = std::string(why) + "\n", .headers = std::move(headers)};
}

void HttpLogins::record_denied_key(const http::HttpRequest& request, const std::string& user,
                                   std::string_view key) const {
  if (audit_ != nullptr) audit_->denied({user, std::string(request.remote)}, {"key", "type", key});
}

std::optional<http::HttpReply> HttpLogins::refusal(const http::HttpRequest& request) {
  if (is_open(request.remote)) return {};
  return logged_in_visitor(request).refusal;
}

HttpLogins::Visitor HttpLogins::visitor(const http::HttpRequest& request) {
  const auto certified = logins_.users().named(request.certificate_user);
  if (!is_open(request.remote) || !request.authorization.empty() ||
      (certified != nullptr && certified->rules.on && may_run(*certified, status_command)))
    return logged_in_visitor(request);
  if (logins_.guards_start() || !is_local_default_user(request)) return {};
  const state::Account& anybody = *logins_.users().default_user();
  return {.may_see_slow_log = may_run(anybody, slow_log_command),
          .may_see_key_names = may_run(anybody, "scan"),
          .account = logins_.users().default_user()};
}

HttpLogins::Visitor HttpLogins::logged_in_visitor(const http::HttpRequest& request) {
  // A password that this node would accept may have been replaced, --requirepass above all. Without
  // a leader, a node that has users decides by them, so that an outage can be diagnosed.
  const bool catching_up =
      logins_.starting() && (!logins_.has_users() || static_cast<bool>(context_.view().leader()));
  if (logins_.users_pending() || (always_ && catching_up))
    return {try_again("this node does not know the users yet")};
  const bool guessable = !request.authorization.empty();
  if (guessable && !tenants_.may_log_in(request.remote))
    return {try_again("too many logins from this address have failed", 429)};
  Attempt attempt = log_in(request);
  if (attempt.busy) return {try_again("too many tokens are being checked")};
  if (guessable && attempt.account == nullptr) tenants_.login_failed(request.remote);
  if (attempt.account != nullptr && !tenants_.allows_source(request.remote, attempt.user)) {
    attempt.account = nullptr;
    attempt.error = "this user may not connect from this address";
  }
  NodeAudit::Actor actor{.user = "", .address = std::string(request.remote)};
  const auto deny = [&](std::string_view reason) {
    // A probe is answered all the same, only without details.
    if (audit_ != nullptr && request.path != "/readyz")
      audit_->denied(actor, {reason, status_command, {}});
  };
  if (attempt.method.empty()) {
    deny(Audit::not_logged_in);
  } else if (audit_ != nullptr) {
    audit_->logged_in(actor, {attempt.method, attempt.user, attempt.error});
  }
  if (attempt.account == nullptr) return {unauthorized(attempt.error)};
  if (may_run(*attempt.account, status_command)) {
    // Any password is right for a default user that has none.
    const bool proven = attempt.method != "password" || attempt.user != state::default_user_name ||
                        !logins_.default_has_no_password() || is_local_default_user(request);
    if (!proven || logins_.guards_start()) return {.user = attempt.user};
    const bool needs_no_password = attempt.user == state::default_user_name
                                       ? logins_.default_has_no_password()
                                       : attempt.account->rules.nopass;
    return {.user = attempt.user,
            .may_see_slow_log = may_run(*attempt.account, slow_log_command),
            .may_see_key_names = may_run(*attempt.account, "scan"),
            .account = attempt.account,
            .has_secret = attempt.method != "password" || !needs_no_password};
  }
  actor.user = attempt.user;
  deny("command");
  return {
      http::HttpReply{.status = 403, .body = "this user has no permission for COTERIE STATUS\n"}};
}

}  // namespace coterie::server
