// See authorization.h.
#include "coterie/server/token/authorization.h"

#include <algorithm>

#include "coterie/base/text/written_text.h"
#include "coterie/server/token/base64.h"

namespace coterie::token {

Authorization parse_authorization(std::string_view header) {
  using Kind = Authorization::Kind;
  const size_t space = std::min(header.find(' '), header.size());
  const std::string scheme = in_lower_case(header.substr(0, space));
  const std::string_view credentials = without_blanks(header.substr(space));
  if (scheme == "bearer") return {.kind = Kind::bearer, .secret = std::string(credentials)};
  if (scheme != "basic") return {.kind = Kind::other_scheme};
  const std::string pair = from_base64(credentials).value_or("");
  const size_t colon = pair.find(':');
  if (colon == std::string::npos) return {.kind = Kind::malformed_basic};
  return {.kind = Kind::basic, .user = pair.substr(0, colon), .secret = pair.substr(colon + 1)};
}

}  // namespace coterie::token
