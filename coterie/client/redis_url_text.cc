// Reads and writes the text of the URLs of redis_url.h. python/coterie/_url.py follows the same rules,
// and tests/recipes/scenarios holds both to them.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <tuple>

#include <fmt/format.h>

#include "coterie/base/text/escaping.h"
#include "coterie/base/text/host.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/client/redis_url.h"
#include "coterie/client/warning.h"

namespace coterie::client {

namespace {

constexpr size_t nowhere = std::string_view::npos;
constexpr std::pair<std::string_view, std::string RedisUrl::*> text_options[] = {
    {"username", &RedisUrl::user},
    {"password", &RedisUrl::password},
    {"password_file", &RedisUrl::password_file},
    {"ssl_ca_certs", &RedisUrl::ca_file},
    {"ssl_certfile", &RedisUrl::cert_file},
    {"ssl_keyfile", &RedisUrl::key_file},
    {"zone", &RedisUrl::zone}};

std::string percent_decoded(std::string_view text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    unsigned char byte = 0;
    if (text[i] == '%' && i + 2 < text.size() &&
        std::from_chars(text.data() + i + 1, text.data() + i + 3, byte, 16).ptr ==
            text.data() + i + 3) {
      decoded += static_cast<char>(byte);
      i += 2;
    } else {
      decoded += text[i];
    }
  }
  return decoded;
}

// What stands before and behind the first `mark`.
std::pair<std::string_view, std::string_view> around(std::string_view text, char mark) {
  const size_t at = text.find(mark);
  return {text.substr(0, at), at == nowhere ? std::string_view() : text.substr(at + 1)};
}

template <class Number>
std::optional<Number> number_in_url(std::string_view text) {
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool is_plain = text.find_first_not_of("0123456789.") == nowhere;
  if (is_plain && error == std::errc{} && end == text.data() + text.size()) return number;
  return std::nullopt;
}

std::optional<bool> switch_in_url(std::string_view text) {
  const std::string word = in_lower_case(text);
  if (word == "true" || word == "yes" || word == "1") return true;
  if (word == "false" || word == "no" || word == "0") return false;
  return std::nullopt;
}

bool asks_for_the_usual(std::string_view name, const std::string& value) {
  return (name == "protocol" && value == "2") ||
         (name == "ssl_cert_reqs" && (value == "required" || value == "cert_required")) ||
         (name == "ssl_check_hostname" && switch_in_url(value).value_or(false));
}

bool mentions_option(std::string_view text, const std::string& name) {
  return in_lower_case(text).find(name + '=') != nowhere;
}

// For one URL. An error gives only the reason.
class UrlReader {
 public:
  explicit UrlReader(const UrlContext& context) : has_password_(context.has_password) {
    url_.port = context.port;
  }

  Result<RedisUrl> read(std::string_view text) {
    COTERIE_CHECK(take_scheme(text));
    COTERIE_CHECK(take_login(text));
    const auto [before_fragment, fragment] = around(text, '#');
    const auto [before_query, query] = around(before_fragment, '?');
    COTERIE_CHECK(is_unix_ ? read_socket_path(before_query) : read_place(before_query));
    COTERIE_CHECK(read_options(std::string(query)));
    if (is_unix_ && use_tls_.value_or(false)) return wrong("a Unix socket has no TLS");
    if (!use_tls_.value_or(false) && !(url_.ca_file + url_.cert_file + url_.key_file).empty())
      return wrong("files for TLS need rediss://");
    // Clients disagree on what redis://WORD@HOST names, and a server would log a password that it is
    // sent as a name.
    if (lacks_colon_ && !has_password_ && (url_.password + url_.password_file).empty())
      return wrong("a password follows a colon, as in redis://:PASSWORD@HOST");
    if (!fragment.empty())
      warn("what follows the # of the URL has no effect: leave it out, or write %23");
    if (url_.user == "default") url_.user.clear();  // servers without users know only AUTH password
    url_.use_tls = use_tls_.value_or(false);
    url_.database = database_.value_or(0);
    url_.written = {use_tls_.has_value(), database_.has_value(), !url_.password_file.empty()};
    return url_;
  }

 private:
  static std::unexpected<Error> wrong(std::string why) {
    return fail(Fault::invalid, std::move(why));
  }

  template <class Field>
  static Result<void> set_once(Field& field, const Field& value, const std::string& shown) {
    if (field != Field() && field != value)
      return wrong(shown + " contradicts another part of the URL");
    field = value;
    return {};
  }

  Result<void> take_scheme(std::string_view& text) {
    const size_t end = text.find("://");
    if (end == nowhere || text.find_first_of("/?#") < end) return {};
    const std::string scheme = in_lower_case(text.substr(0, end));
    is_unix_ = scheme == "unix";
    if (scheme != "redis" && scheme != "rediss" && !is_unix_)
      return wrong("only redis://, rediss:// and unix:// are known");
    if (!is_unix_) use_tls_ = scheme == "rediss";
    text.remove_prefix(end + 3);
    return {};
  }

  Result<void> take_login(std::string_view& text) {
    const size_t at = text.rfind('@', is_unix_ ? text.find('/') : nowhere);
    if (at == nowhere) return {};
    const std::string_view login = text.substr(0, at), query = around(login, '?').second;
    if (login.find('/') != nowhere || mentions_option(query, "username") ||
        mentions_option(query, "password"))
      return wrong("in a password a slash is written %2F, and in an option an @ is written %40");
    const auto [user, password] = around(login, ':');
    lacks_colon_ = !login.empty() && user == login;
    url_.user = percent_decoded(user);
    url_.password = percent_decoded(password);
    text.remove_prefix(at + 1);
    return {};
  }

  Result<void> read_socket_path(std::string_view text) {
    url_.host = percent_decoded(text);
    url_.port = 0;
    if (!text.starts_with('/') || url_.host.find('\0') != nowhere)
      return wrong("a socket needs its absolute path, as in unix:///run/coterie.sock");
    if (url_.host.size() > socket_path_bytes_max)
      return wrong(fmt::format("a socket's path has at most {} bytes", socket_path_bytes_max));
    return {};
  }

  Result<void> read_place(std::string_view text) {
    auto [place, path] = around(text, '/');
    if (place.empty() && !path.empty())
      return wrong("the host is missing, or unix:// before a socket's path");
    COTERIE_CHECK(read_address(place));
    while (path.starts_with('/')) path.remove_prefix(1);
    while (path.ends_with('/')) path.remove_suffix(1);
    if (path.empty()) return {};
    return read_database(path, "the database");
  }

  Result<void> read_address(std::string_view place) {
    // The resolver would take a lone 7379 for the address 0.0.28.211.
    if (number_in_url<uint16_t>(place).value_or(0) != 0) return wrong("the host is missing");
    std::string_view host = place, port;
    if (place.starts_with('[')) {
      const size_t close = place.find(']');
      if (close == nowhere) return wrong("the closing bracket is missing");
      host = place.substr(1, close - 1);
      port = place.substr(close + 1);
      if (!port.empty() && port.front() != ':')
        return wrong("a colon is missing behind the bracket");
    } else if (const size_t colon = place.rfind(':'); colon != nowhere) {
      host = place.substr(0, colon);
      port = place.substr(colon);
      if (host.find(':') != nowhere) return wrong("an IPv6 address needs brackets");
    }
    if (const std::string why = why_no_host(host); !why.empty()) return wrong(why);
    url_.host = std::string(host);
    if (!port.empty()) url_.port = number_in_url<uint16_t>(port.substr(1)).value_or(0);
    if (url_.port == 0) return wrong("the port is not a number from 1 to 65535");
    return {};
  }

  Result<void> read_database(std::string_view text, const std::string& shown) {
    const std::optional<uint32_t> number = number_in_url<uint32_t>(text);
    if (!number || text.size() > 9) return wrong(shown + " is not a number such as 0 or 1");
    return set_once(database_, number, shown);
  }

  Result<void> read_options(std::string query) {
    std::ranges::replace(query, '+', ' ');
    for (std::string_view rest = query, option; !rest.empty();) {
      std::tie(option, rest) = around(rest, '&');
      if (option.empty()) continue;
      const auto [name, value] = around(option, '=');
      COTERIE_CHECK(read_option(in_lower_case(percent_decoded(name)), percent_decoded(value)));
    }
    return {};
  }

  Result<void> read_option(const std::string& name, const std::string& value) {
    const std::string shown = "the option " + name;
    const bool may_be_secret = behind_password_;
    behind_password_ |= name == "password";
    if (name == "db" || name == "database") return read_database(value, shown);
    if (name == "ssl" || name == "tls" || (name == "discover" && !value.empty())) {
      const std::optional<bool> on = switch_in_url(value);
      if (!on) return wrong(shown + " is neither true nor false");
      return set_once(name == "discover" ? url_.discover : use_tls_, on, shown);
    }
    if (name == "socket_timeout" && !value.empty()) {
      const double time = number_in_url<double>(value).value_or(0);
      if (time < 0.001 || time > 1e9) return wrong(shown + " is not a positive number of seconds");
      return set_once(url_.timeout, std::optional(milliseconds(std::llround(time * 1e3))), shown);
    }
    for (const auto& [known, field] : text_options) {
      if (name == known && !value.empty()) return set_once(url_.*field, value, shown);
    }
    if (!asks_for_the_usual(name, in_lower_case(value))) {
      warn((may_be_secret ? "an option behind the password"
                          : "the option '" + readable(name) + "'") +
           " of the URL has no effect: leave it out");
    }
    return {};
  }

  RedisUrl url_;
  std::optional<bool> use_tls_;
  std::optional<uint32_t> database_;
  bool has_password_, is_unix_ = false, lacks_colon_ = false, behind_password_ = false;
};

}  // namespace

Result<RedisUrl> parse_redis_url(std::string_view text, const UrlContext& context) {
  Result<RedisUrl> url = UrlReader(context).read(without_blanks(text));
  if (url) return url;
  return fail(Fault::invalid,
              fmt::format("'{}' is not the address of a node: {} (write redis://HOST:PORT)",
                          readable(without_password(text)), url.error().message));
}

bool has_redis_scheme(std::string_view text) {
  return text.starts_with("redis://") || text.starts_with("rediss://") ||
         text.starts_with("unix://");
}

Result<std::vector<RedisUrl>> parse_redis_urls(std::string_view text, const UrlContext& context) {
  std::vector<RedisUrl> urls;
  for (size_t comma = text.find(',');;) {
    if (const size_t at = text.find('@', comma); at < text.find("://", comma)) {
      comma = text.find(',', at);
      continue;
    }
    const std::string_view one = text.substr(0, comma);
    COTERIE_TRY(url, parse_redis_url(one, context));
    urls.push_back(std::move(url));
    if (comma == nowhere) return urls;
    text.remove_prefix(std::min(text.find_first_not_of(' ', comma + 1), text.size()));
    comma = text.find(',');
    if (mentions_option(one, "password") && text.find("://") >= comma) {
      return fail(Fault::invalid,
                  "in the option password a comma is written %2C, and the next URL begins with "
                  "redis:// or rediss://");
    }
  }
}

std::string without_password(std::string_view text) {
  const size_t end = text.rfind('@');
  std::string shown;
  if (end != nowhere) {
    // The @ may be within an option's value.
    if (text.find('=', text.find_first_of("?#")) < end) return "***";
    const size_t colon = text.find(':');
    size_t begin = colon < end && text.substr(colon).starts_with("://") ? colon + 3 : 0;
    if (const size_t behind_user = text.find(':', begin); behind_user < text.find('@', begin))
      begin = behind_user + 1;
    shown = fmt::format("{}***", text.substr(0, begin));
    text.remove_prefix(end);
  }
  const size_t query = text.find_first_of("?#");
  if (text.find('=', query) == nowhere) return shown.append(text);
  return fmt::format("{}{}***", shown, text.substr(0, query + 1));
}

std::string RedisUrl::text_with_password() const {
  std::string text = is_unix() ? "unix://" : use_tls ? "rediss://" : "redis://";
  if (!user.empty() || !password.empty())
    text += fmt::format("{}:{}@", percent_encoded(user, "-._"), percent_encoded(password, "-._"));
  text += is_unix() ? percent_encoded(host, "-._/") : address();
  std::vector<std::string> options;
  if (database != 0 && is_unix()) options.push_back(fmt::format("db={}", database));
  if (database != 0 && !is_unix()) text += fmt::format("/{}", database);
  for (const auto& [name, field] : text_options) {
    if (is_unix() && name.starts_with("ssl_")) continue;
    if (name != "username" && name != "password" && !(this->*field).empty())
      options.push_back(fmt::format("{}={}", name, percent_encoded(this->*field, "-._/")));
  }
  if (timeout) options.push_back(fmt::format("socket_timeout={:.3f}", timeout->seconds()));
  if (discover) options.push_back(fmt::format("discover={}", *discover));
  return options.empty() ? text : fmt::format("{}?{}", text, fmt::join(options, "&"));
}

}  // namespace coterie::client
