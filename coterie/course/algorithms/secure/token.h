// A signed token says who a user is, for which service and until when. The service checks it with
// the issuer's public key alone, without a message (as JSON Web Tokens, RFC 7519, section 4.1). So
// it cannot learn of a revocation either: a token is good until it expires. The signature is
// symbolic (symbolic.h).
#pragma once

#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/course/algorithms/secure/symbolic.h"

namespace coterie::secure {

struct Claims {
  std::string user;
  std::string audience;  // so that one service cannot use it at another
  WallTime expires;
};
using Token = Signed<Claims>;

// The user, or Fault::refused. A clock that is behind makes tokens live longer by as much.
inline Result<std::string> verify(const Token& token, PublicKey issuer, std::string_view audience,
                                  WallTime now) {
  if (!token.signed_by(issuer)) return fail(Fault::refused, "the token is not the issuer's");
  if (token.value().audience != audience)
    return fail(Fault::refused, "the token is for another service");
  if (now >= token.value().expires) return fail(Fault::refused, "the token has expired: renew it");
  return token.value().user;
}

}  // namespace coterie::secure
