// See redis_url.h.
#include "coterie/client/redis_url.h"

#include <charconv>
#include <filesystem>
#include <fstream>

#include <fmt/format.h>

#include "coterie/base/host.h"
#include "coterie/base/written_text.h"

namespace coterie::client {

namespace {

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

// Empty: there is none. A pipe has been read already, and would block.
std::string password_in_file(const std::string& path) {
  std::string line;
  if (std::error_code error; std::filesystem::is_regular_file(path, error)) {
    std::ifstream file(path, std::ios::binary);
    std::getline(file, line);
  }
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

}  // namespace

std::string RedisUrl::address() const {
  return host.find(':') == std::string::npos ? fmt::format("{}:{}", host, port)
                                             : fmt::format("[{}]:{}", host, port);
}

RedisUrl RedisUrl::at(const RedisUrl& other) const {
  RedisUrl moved = *this;
  moved.host = other.host;
  moved.port = other.port;
  return moved;
}

std::vector<std::string> RedisUrl::login() const {
  std::string current = password_file.empty() ? "" : password_in_file(password_file);
  if (current.empty()) current = password;
  if (!user.empty()) return {"AUTH", user, current};
  if (!current.empty()) return {"AUTH", current};
  return {};
}

Result<std::vector<RedisUrl>> parse_redis_urls(std::string_view text) {
  std::vector<RedisUrl> urls;
  for (size_t comma = text.find(',');;) {
    if (comma != std::string_view::npos && text.find('@', comma) < text.find("://", comma)) {
      comma = text.find(',', comma + 1);
      continue;
    }
    COTERIE_TRY(url, parse_redis_url(text.substr(0, comma)));
    urls.push_back(std::move(url));
    if (comma == std::string_view::npos) return urls;
    text.remove_prefix(std::min(text.find_first_not_of(' ', comma + 1), text.size()));
    comma = text.find(',');
  }
}

std::string without_password(std::string_view text) {
  const size_t end = text.rfind('@');
  if (end == std::string_view::npos) return std::string(text);
  const size_t colon = text.find(':');
  size_t begin = colon < end && text.substr(colon).starts_with("://") ? colon + 3 : 0;
  if (const size_t behind_user = text.find(':', begin); behind_user < text.find('@', begin))
    begin = behind_user + 1;
  return fmt::format("{}***{}", text.substr(0, begin), text.substr(end));
}

Result<RedisUrl> parse_redis_url(std::string_view text) {
  const auto wrong = [&](std::string_view why) {
    return fail(Fault::invalid,
                fmt::format("'{}' is not the address of a node: {} (write redis://HOST:PORT)",
                            without_password(text), why));
  };
  RedisUrl url;
  std::string_view rest = without_blanks(text);
  url.use_tls = rest.starts_with("rediss://");
  if (url.use_tls || rest.starts_with("redis://")) {
    rest.remove_prefix(rest.find("://") + 3);
  } else if (rest.find("://") != std::string_view::npos) {
    return wrong("only redis:// and rediss:// are known");
  }
  const size_t slash = rest.find('/');
  if (slash != std::string_view::npos && rest.find('@', slash) != std::string_view::npos)
    return wrong("in a password a slash is written %2F");
  rest = rest.substr(0, slash);
  if (const size_t at = rest.rfind('@'); at != std::string_view::npos) {
    const std::string_view user = rest.substr(0, at);
    const size_t colon = user.find(':');
    if (colon == std::string_view::npos)
      return wrong("a password follows a colon, as in redis://:PASSWORD@HOST");
    url.user = percent_decoded(user.substr(0, colon));
    if (url.user == "default") url.user.clear();  // servers without users know only AUTH password
    url.password = percent_decoded(user.substr(colon + 1));
    rest.remove_prefix(at + 1);
  }
  std::string_view host = rest, port;
  if (rest.starts_with('[')) {
    const size_t close = rest.find(']');
    if (close == std::string_view::npos) return wrong("the closing bracket is missing");
    host = rest.substr(1, close - 1);
    port = rest.substr(close + 1);
    if (!port.empty() && port.front() != ':') return wrong("a colon is missing behind the bracket");
  } else if (const size_t colon = rest.rfind(':'); colon != std::string_view::npos) {
    host = rest.substr(0, colon);
    port = rest.substr(colon);
    if (host.find(':') != std::string_view::npos) return wrong("an IPv6 address needs brackets");
  }
  if (const std::string why = why_no_host(host); !why.empty()) return wrong(why);
  url.host = std::string(host);
  if (!port.empty()) {
    port.remove_prefix(1);
    const auto [end, error] = std::from_chars(port.data(), port.data() + port.size(), url.port);
    if (error != std::errc{} || end != port.data() + port.size() || url.port == 0) {
      return wrong("the port is not a number from 1 to 65535");
    }
  }
  return url;
}

}  // namespace coterie::client
