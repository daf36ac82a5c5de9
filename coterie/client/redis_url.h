// The URL of a node, parsed: redis://[[user]:password@]host[:port][/database][?options], or rediss://...
// for TLS. A bare host:port is taken too, and unix://[[user]:password@]/path[?options]. See
// docs/develop/urls.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::client {

struct RedisUrl {
  std::string host = "127.0.0.1";  // without brackets; or the path of a Unix socket
  uint16_t port = 7379;
  std::string password;  // empty: none
  std::string user{};    // empty: the default user
  bool use_tls = false;
  // PEM files for TLS. Empty: the system's authorities are trusted; the client shows no
  // certificate; the key is in the certificate's file.
  std::string ca_file{}, cert_file{}, key_file{};
  // A regular file whose first line is the password. It is read for each login, so that a password can
  // change while a program runs. `password` is used while the file gives none.
  std::string password_file{};
  uint32_t database = 0;
  // For a Client whose ClientOptions of these names have their defaults.
  std::string zone{};
  std::optional<Duration> timeout{};
  std::optional<bool> discover{};
  // Which parts its text has spelt out. Two URLs that differ only in this are equal.
  struct Written {
    bool scheme = false, database = false, password_file = false;
    bool operator==(const Written& /*other*/) const { return true; }
  };
  Written written{};

  bool is_unix() const;
  // host:port, with brackets when the host has a colon; or the path of the socket.
  std::string address() const;
  // The same login, database and options, at the host and port of `other`. The login for a socket
  // is not taken to another machine, since nothing says whether that one expects TLS.
  RedisUrl at(const RedisUrl& other) const;
  // The AUTH command that logs in. Empty: none is needed.
  std::vector<std::string> login() const;
  // What parse_redis_url() reads as this URL. Not for messages.
  std::string text_with_password() const;
  bool operator==(const RedisUrl&) const = default;
};

struct UrlContext {
  uint16_t port = 7379;       // when the URL has none
  bool has_password = false;  // one is given beside the URL, so redis://WORD@HOST names a user
};

// Fault::invalid says what is wrong with it. A part that has no effect gets a warning (warning.h). A
// user, a password and the options may be percent-encoded.
Result<RedisUrl> parse_redis_url(std::string_view text, const UrlContext& context = {});

// Whether it begins with one of the schemes that parse_redis_url() knows.
bool has_redis_scheme(std::string_view text);

// URLs that are separated by commas. A comma within a password separates nothing.
Result<std::vector<RedisUrl>> parse_redis_urls(std::string_view text,
                                               const UrlContext& context = {});

// The nodes of one cluster, each once. All get the TLS settings, the database and the options of the
// first, and its login unless they have their own. Fault::invalid: there is none, they disagree on TLS
// or the database, or the option password_file leads to no password.
Result<std::vector<RedisUrl>> with_settings_of_first(const std::vector<RedisUrl>& given);

// The text of a URL, valid or not, with "***" in place of whatever may be its password.
std::string without_password(std::string_view text);

}  // namespace coterie::client
