// See login_options.h.
#include "cli/serve/login_options.h"

#include <ranges>

#include <fmt/format.h>

#include "cli/common/in_context.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/token/key_file.h"

namespace coterie::cli {

namespace {

// Whether it is `other`, and not `usual`.
Result<bool> is_other_word(std::string_view flag, std::string_view given, std::string_view usual,
                           std::string_view other) {
  const std::string word = in_lower_case(without_blanks(given));
  if (word == usual || word == other) return word == other;
  return fail(Fault::invalid,
              fmt::format("{}: '{}' is not one of {}|{}", flag, readable(given), usual, other));
}

Result<server::KeyBrowserAccess> parse_key_browser(std::string_view given) {
  const std::string word = in_lower_case(without_blanks(given));
  if (word == "no" || word == "false") return server::KeyBrowserAccess::no;
  if (word == "local") return server::KeyBrowserAccess::local;
  if (word == "yes" || word == "true") return server::KeyBrowserAccess::yes;
  return fail(Fault::invalid,
              fmt::format("--key-browser: '{}' is not one of no|local|yes", readable(given)));
}

Result<Duration> parse_leeway(std::string_view given) {
  const std::string_view text = without_blanks(given);
  if (text == "0") return Duration{};
  const Result<Duration> leeway = read_duration(text);
  if (leeway && leeway->ns >= 0 && *leeway <= seconds(300)) return leeway;
  return fail(Fault::invalid,
              fmt::format("--jwt-clock-leeway: '{}' is not a time from 0s to 5m", readable(text)));
}

Result<std::vector<std::string>> parse_token_users(std::string_view list) {
  std::vector<std::string> patterns;
  for (const auto item : std::views::split(list, ',')) {
    const std::string_view pattern = without_blanks(std::string_view(item));
    if (pattern == "default")
      return fail(Fault::invalid, "--jwt-users: a token cannot log in the default user");
    if (pattern.find_first_of(" \t\r\n") != pattern.npos) {
      return fail(Fault::invalid,
                  fmt::format("--jwt-users: '{}' is not a user's name: separate names with commas",
                              readable(pattern)));
    }
    if (!pattern.empty()) patterns.emplace_back(pattern);
  }
  return patterns;
}

Result<server::TokenOptions> parse_token_options(const ServeSettings& settings) {
  COTERIE_TRY(path, parse_path("--jwt-keys-file", settings.jwt_keys_file));
  COTERIE_TRY(users, parse_token_users(settings.jwt_users));
  COTERIE_TRY(leeway, parse_leeway(settings.jwt_clock_leeway));
  server::TokenOptions options{.keys_file = path,
                               .issuer = std::string(without_blanks(settings.jwt_issuer)),
                               .audience = std::string(without_blanks(settings.jwt_audience)),
                               .user_claim = std::string(without_blanks(settings.jwt_user_claim)),
                               .users = std::move(users),
                               .clock_leeway = leeway};
  if (path.empty()) {
    if (options.issuer.empty() && options.audience.empty() && options.users.empty()) return options;
    return fail(Fault::invalid,
                "--jwt-issuer, --jwt-audience and --jwt-users need --jwt-keys-file, the issuer's "
                "public keys");
  }
  if (options.issuer.empty() || options.audience.empty()) {
    return fail(Fault::invalid,
                "--jwt-keys-file needs --jwt-issuer and --jwt-audience: without them, tokens that "
                "were issued for other services would be accepted");
  }
  if (options.users.empty()) {
    return fail(Fault::invalid,
                "--jwt-keys-file needs --jwt-users: the users that a token may log in, such as "
                "orders,app-*");
  }
  if (options.user_claim.empty())
    return fail(Fault::invalid, "--jwt-user-claim is empty: name a claim, such as sub");
  COTERIE_CHECK(in_context("--jwt-keys-file", token::KeyFile::open(path)));
  return options;
}

}  // namespace

Result<void> parse_login_options(const ServeSettings& settings, server::ServeOptions& options) {
  COTERIE_TRY(tokens, parse_token_options(settings));
  options.tokens = std::move(tokens);
  const std::string_view http_auth =
      settings.http_auth == "true" ? "yes" : settings.http_auth.c_str();
  COTERIE_TRY(always, is_other_word("--http-auth", http_auth, "auto", "yes"));
  options.http_auth = always;
  COTERIE_TRY(key_browser, parse_key_browser(settings.key_browser));
  options.key_browser = key_browser;
  COTERIE_TRY(audit_log, parse_path("--audit-log", settings.audit_log));
  options.audit_log = std::move(audit_log);
  return {};
}

}  // namespace coterie::cli
