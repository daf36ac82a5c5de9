// See redis_url.h. The text of URLs is in redis_url_text.cc.
#include "coterie/client/redis_url.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <tuple>

#include <fmt/format.h>

#include "coterie/base/text/host.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/warning.h"

namespace coterie::client {

namespace {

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

Result<void> check_against_first(const RedisUrl& url, const RedisUrl& first) {
  if (url.use_tls && !first.use_tls) {
    return fail(Fault::invalid, fmt::format("{} uses TLS, but {} does not: write rediss:// for all",
                                            url.address(), first.address()));
  }
  if (url.database != first.database && (url.written.database || url.database != 0)) {
    return fail(
        Fault::invalid,
        fmt::format("the URLs of {} and {} name different databases: write the same number in all",
                    first.address(), url.address()));
  }
  if (url.written.scheme && url.use_tls != first.use_tls)
    warn(url.address() + " is reached with TLS, like the first URL: write rediss:// for all");
  if (!first.use_tls && !(url.ca_file + url.cert_file + url.key_file).empty())
    return fail(Fault::invalid, "files for TLS need rediss://" + url.address() +
                                    ": as it is written, the link is in plaintext");
  const auto differs = [&](auto... fields) {
    return ((url.*fields != RedisUrl().*fields && url.*fields != first.*fields) || ...);
  };
  if (differs(&RedisUrl::ca_file, &RedisUrl::cert_file, &RedisUrl::key_file, &RedisUrl::zone,
              &RedisUrl::timeout, &RedisUrl::discover)) {
    warn(fmt::format(
        "the options in the URL of {} have no effect: those of the first URL hold for all nodes",
        url.address()));
  }
  return {};
}

}  // namespace

bool RedisUrl::is_unix() const { return is_socket_path(host); }

std::string RedisUrl::address() const {
  if (is_unix()) return host;
  return host.find(':') == std::string::npos ? fmt::format("{}:{}", host, port)
                                             : fmt::format("[{}]:{}", host, port);
}

RedisUrl RedisUrl::at(const RedisUrl& other) const {
  RedisUrl moved = *this;
  moved.host = other.host;
  moved.port = other.port;
  if (is_unix() && !use_tls && !other.is_unix() && !is_loopback_host(other.host))
    moved.user = moved.password = moved.password_file = "";
  return moved;
}

std::vector<std::string> RedisUrl::login() const {
  std::string current = password_file.empty() ? "" : password_in_file(password_file);
  if (current.empty()) current = password;
  if (!user.empty()) return {"AUTH", user, current};
  if (!current.empty()) return {"AUTH", current};
  return {};
}

Result<std::vector<RedisUrl>> with_settings_of_first(const std::vector<RedisUrl>& given) {
  if (given.empty()) return fail(Fault::invalid, "give the URL of at least one node");
  std::vector<RedisUrl> urls;
  for (const RedisUrl& one : given) {
    COTERIE_CHECK(check_against_first(one, given[0]));
    RedisUrl url = urls.empty() ? one : urls[0];
    std::tie(url.host, url.port) = std::tie(one.host, one.port);
    if (!(one.user + one.password + one.password_file).empty()) {
      std::tie(url.user, url.password, url.password_file) =
          std::tie(one.user, one.password, one.password_file);
    }
    if (one.written.password_file && url.password.empty()) {
      url.password = password_in_file(url.password_file);
      if (url.password.empty()) {
        return fail(Fault::invalid,
                    fmt::format("the password file '{}' cannot be read, or its first line is empty",
                                readable(url.password_file)));
      }
    }
    if (std::ranges::count(urls, url) == 0) urls.push_back(std::move(url));
  }
  return urls;
}

}  // namespace coterie::client
