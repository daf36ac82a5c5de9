// Decides who may read the status over HTTP (docs/operate/monitoring.md). HTTP has no sessions, so every
// request logs in anew, against the users as far as this node has applied them.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "coterie/base/token_bucket.h"
#include "coterie/server/http/http_server.h"
#include "coterie/server/serve/security/node_audit.h"

namespace coterie::state {
struct Account;
}

namespace coterie::server {

class NodeTokens;
class Tenants;

class HttpLogins {
 public:
  // `always`: --http-auth yes. `tokens` and `audit` may be null. All outlive it.
  HttpLogins(const NodeContext& context, Logins& logins, Tenants& tenants, bool always,
             NodeTokens* tokens, NodeAudit* audit);

  // The reply to a request that may not see the status. None: it may.
  std::optional<http::HttpReply> refusal(const http::HttpRequest& request);

  // Whether the status needs no login from there.
  bool is_open(std::string_view remote) const;

  // The decision of refusal(), and who it is. Credentials are checked even where the status is open.
  struct Visitor {
    std::optional<http::HttpReply> refusal = {};
    std::string user = {};           // empty: it has not logged in
    bool may_see_slow_log = false;   // SLOWLOG GET would answer it
    bool may_see_key_names = false;  // SCAN would
    // The user that it is on the client port. Null: none, or the node cannot tell yet.
    std::shared_ptr<const state::Account> account = {};
    bool has_secret = false;  // it has shown a token, a certificate, or a password that was needed
  };
  Visitor visitor(const http::HttpRequest& request);
  // Refuses a request without credentials, even where the status is open.
  Visitor logged_in_visitor(const http::HttpRequest& request);

  http::HttpReply unauthorized(std::string_view why) const;  // makes a browser ask for a login
  // For the audit log: the user has asked the key browser for a key that it may not read.
  void record_denied_key(const http::HttpRequest& request, const std::string& user,
                         std::string_view key) const;

  // Whether a request comes from this machine, and is addressed to it. The Host header keeps out a
  // foreign web page whose name has been pointed at the loopback address.
  static bool is_local(const http::HttpRequest& request);

 private:
  struct Attempt {
    std::string_view method = {};  // empty: the request has no credentials
    std::string user = {};
    std::shared_ptr<const state::Account> account = {};  // null: it has failed
    std::string error = {};
    bool busy = false;  // its token was not checked
  };

  bool may_run(const state::Account& account, std::string_view command) const;
  bool is_local_default_user(const http::HttpRequest& request) const;
  Attempt log_in(const http::HttpRequest& request);
  Attempt log_in_basic(const std::string& user, std::string_view secret, std::string_view remote);
  Attempt log_in_with_token(std::optional<std::string_view> user, std::string_view token);

  const NodeContext& context_;
  Logins& logins_;
  Tenants& tenants_;
  const bool always_;
  NodeTokens* tokens_;
  NodeAudit* audit_;
  TokenBucket check_time_;  // see NodeTokens::verify
};

}  // namespace coterie::server
