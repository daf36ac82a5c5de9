// The options for logins with signed tokens: docs/secure/tokens.md.
#pragma once

#include <string>
#include <vector>

#include "coterie/base/time.h"

namespace coterie::server {

struct TokenOptions {
  std::string keys_file;  // a JWKS; empty: tokens are not accepted
  std::string issuer;
  std::string audience;
  std::string user_claim = "sub";
  std::vector<std::string> users;  // glob patterns for the users that a token may log in
  Duration clock_leeway = seconds(5);
};

}  // namespace coterie::server
