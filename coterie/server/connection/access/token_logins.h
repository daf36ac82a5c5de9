// What AUTH and HELLO need to log in with a signed token (docs/secure/tokens.md). The server implements it
// (server/serve/security/node_tokens.h). Settings::tokens is null if no keys are configured.
#pragma once

#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::server {

class Client;

class TokenLogins {
 public:
  // What a valid token grants.
  struct Grant {
    WallTime expires;
    std::string key;  // identifies the key that has signed it
  };

  // Whether this stands for a token, and not for a password.
  virtual bool is_token(std::string_view secret) const = 0;
  // False: signature checks have used up their share of the time. The command is to be held, and
  // the client is scheduled when its turn has come (ClientInfo::token_queue_place).
  virtual bool may_check(Client& client) = 0;
  // The error names the cause. It quotes nothing of the token, and tells only the holder of a valid
  // token something about the user. Fault::not_found: the user is missing, or may not log in so.
  virtual Result<Grant> check(std::string_view user, std::string_view token) = 0;
  // Closes the client when the token expires or its key is removed, unless release() comes first.
  virtual void bind(Client& client, Grant grant) = 0;
  // The client has logged in anew, has logged out, or has left.
  virtual void release(Client& client) = 0;

 protected:
  ~TokenLogins() = default;
};

}  // namespace coterie::server
