// The URL of a node, parsed: redis://[[user]:password@]host[:port], or rediss://... for TLS, with
// port 7379 when none is given. A bare host:port is taken too.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"

namespace coterie::client {

struct RedisUrl {
  std::string host = "127.0.0.1";  // without brackets
  uint16_t port = 7379;
  std::string password;  // empty: none
  std::string user{};    // empty: the default user
  bool use_tls = false;
  // PEM files for TLS, which the text of a URL cannot name. Empty: the system's authorities are
  // trusted; the client shows no certificate; the key is in the certificate's file.
  std::string ca_file{}, cert_file{}, key_file{};
  // A regular file whose first line is the password. It is read for each login, so that a password can
  // change while a program runs. `password` is used while the file gives none.
  std::string password_file{};

  std::string address() const;  // host:port, with brackets when the host has a colon
  // The same login and the same TLS settings, at the host and port of `other`.
  RedisUrl at(const RedisUrl& other) const;
  // The AUTH command that logs in. Empty: none is needed.
  std::vector<std::string> login() const;
  bool operator==(const RedisUrl&) const = default;
};

// Fault::invalid says what is wrong with it. A user and a password may be percent-encoded.
Result<RedisUrl> parse_redis_url(std::string_view text);

// URLs that are separated by commas. A comma within a password separates nothing.
Result<std::vector<RedisUrl>> parse_redis_urls(std::string_view text);

// The text of a URL, valid or not, with "***" in place of whatever may be its password.
std::string without_password(std::string_view text);

}  // namespace coterie::client
