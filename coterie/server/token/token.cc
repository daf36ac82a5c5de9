// See token.h.
#include "coterie/server/token/token.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/token/base64.h"
#include "coterie/server/token/json.h"

namespace coterie::token {

namespace {

std::unexpected<Error> bad_token(std::string_view why) {
  return fail(Fault::invalid, fmt::format("the token {}", why));
}

// Decoded.
struct HeaderAndClaims {
  std::string header, claims;
};

Result<HeaderAndClaims> split_token(std::string_view token) {
  if (token.size() > token_bytes_max)
    return bad_token(fmt::format("is longer than {} bytes", token_bytes_max));
  const auto dots = std::count(token.begin(), token.end(), '.');
  if (dots == 4) return bad_token("is encrypted (JWE), and only signed tokens are accepted");
  if (dots != 2) return bad_token("is malformed: it does not have three parts");
  if (token.find_first_of(" \t\r\n") != token.npos)
    return bad_token("is malformed: it contains a space or a line end");
  const size_t first = token.find('.'), second = token.rfind('.');
  auto header = from_base64url(token.substr(0, first));
  auto claims = from_base64url(token.substr(first + 1, second - first - 1));
  if (!header || !claims || !from_base64url(token.substr(second + 1)))
    return bad_token("is malformed: a part is not base64url without padding");
  return HeaderAndClaims{*std::move(header), *std::move(claims)};
}

Result<std::string_view> algorithm_of(const json_t* header) {
  const auto algorithm = string_member(header, "alg");
  if (!algorithm) return bad_token("names no algorithm (alg)");
  if (is_accepted_algorithm(*algorithm)) return *algorithm;
  if (in_lower_case(*algorithm) == "none") return bad_token("is not signed (alg: none)");
  return bad_token(
      fmt::format("{}; accepted are RS256, PS256 and ES256, and the same with 384 or 512",
                  algorithm->starts_with("HS") ? "is signed with a shared secret (HMAC)"
                                               : "is signed with an unsupported algorithm"));
}

// The keys that the header allows.
Result<std::vector<const Key*>> candidates(const json_t* header, const KeySet& set) {
  COTERIE_TRY(algorithm, algorithm_of(header));
  if (json_object_get(header, "crit") != nullptr)
    return bad_token("has a critical extension (crit) that is not supported");
  const json_t* id = json_object_get(header, "kid");
  if (id != nullptr && !json_is_string(id))
    return bad_token("has a key id (kid) that is no string");
  const bool id_known = std::any_of(set.keys.begin(), set.keys.end(),
                                    [&](const Key& key) { return as_string(id) == key.id; });
  std::vector<const Key*> keys;
  for (const Key& key : set.keys) {
    const bool named = id == nullptr || (id_known ? as_string(id) == key.id : key.id.empty());
    if (named && key.fits(algorithm)) keys.push_back(&key);
  }
  if (keys.size() > keys_tried_max)
    return bad_token("fits too many keys: give each key an id (kid), and name it in the token");
  if (!keys.empty()) return keys;
  if (id_known) return bad_token(fmt::format("names a key that is not for {}", algorithm));
  if (id != nullptr) return bad_token("names a key (kid) that this node does not have");
  return bad_token(fmt::format("is signed with {}, for which this node has no key", algorithm));
}

// None: the claim is absent.
Result<std::optional<WallTime>> time_claim(const json_t* claims, const char* name) {
  constexpr double seconds_max = 253'402'300'799;  // the end of the year 9999
  const json_t* value = json_object_get(claims, name);
  if (value == nullptr) return std::optional<WallTime>();
  const double time = json_number_value(value);
  // A time in milliseconds would make the token last for ever.
  if (!json_is_number(value) || time < 0 || time > seconds_max)
    return bad_token(fmt::format("has an \"{}\" that is not a time in seconds since 1970", name));
  return std::optional(WallTime{static_cast<int64_t>(time * 1'000)});
}

}  // namespace

bool looks_like_token(std::string_view text) {
  constexpr size_t looked_at = 16;  // the shortest header, {"alg":"none"}, has more characters
  if (text.size() <= looked_at || text.find('.', looked_at) == text.npos) return false;
  const std::string begin = from_base64url(text.substr(0, looked_at)).value_or("");
  const size_t quote = begin.find_first_not_of(" \t\r\n", 1);
  return begin.starts_with('{') && quote != begin.npos && begin[quote] == '"';
}

Result<Verified> check_claims(std::string_view text, const Expected& expected, WallTime now) {
  const Result<Json> parsed = parse_object(text);
  if (!parsed) return bad_token("has malformed claims: " + parsed.error().message);
  const json_t* claims = parsed->get();
  if (string_member(claims, "iss") != expected.issuer)
    return bad_token("is from another issuer (iss) than --jwt-issuer");
  if (!is_or_contains(json_object_get(claims, "aud"), expected.audience))
    return bad_token("is for another audience (aud) than --jwt-audience");
  COTERIE_TRY(expires, time_claim(claims, "exp"));
  COTERIE_TRY(begins, time_claim(claims, "nbf"));
  if (!expires) return bad_token("has no expiry time (exp)");
  if (now >= *expires)
    return bad_token(fmt::format("expired {} s ago", (now.ms - expires->ms) / 1'000));
  if (begins && begins->ms > now.ms + expected.leeway.ms()) {
    return bad_token(fmt::format("is not yet valid (nbf): it begins in {} s by this node's clock",
                                 (begins->ms - now.ms) / 1'000));
  }
  const auto user = string_member(claims, expected.user_claim.c_str());
  if (!user || user->empty())
    return bad_token(fmt::format("names no user in \"{}\"", readable(expected.user_claim)));
  return Verified{std::string(*user), *expires, {}};
}

Result<Verified> verify(std::string_view token, const KeySet& keys, const Expected& expected,
                        WallTime now) {
  COTERIE_TRY(parts, split_token(token));
  const Result<Json> header = parse_object(parts.header);
  if (!header) return bad_token("has a malformed header: " + header.error().message);
  COTERIE_TRY(allowed, candidates(header->get(), keys));
  for (const Key* key : allowed) {
    if (!key->has_signed(token)) continue;
    COTERIE_TRY(verified, check_claims(parts.claims, expected, now));
    verified.key = key->material;
    return verified;
  }
  return bad_token("has an invalid signature");
}

}  // namespace coterie::token
