// See login_flags.h.
#include "cli/common/login_flags.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/files.h"
#include "coterie/base/text/host.h"
#include "coterie/client/stream.h"
#include "coterie/client/warning.h"
#include "coterie/os/shell_word.h"
#include "coterie/server/tls/context.h"

namespace coterie::cli {

namespace {

Result<void> add_tls_files(client::RedisUrl& url, const GivenLogin& given) {
  if (!given.key_file.empty() && given.cert_file.empty())
    return fail(Fault::invalid, fmt::format("{0}key needs {0}cert", given.prefix));
  if (!url.use_tls) {
    if (given.ca_file.empty() && given.cert_file.empty()) return {};
    return fail(Fault::invalid, fmt::format("{0}cacert and {0}cert are for TLS: write rediss://{1}",
                                            given.prefix, url.address()));
  }
  replace_by_flag(url.ca_file, given.ca_file, given.prefix + "cacert");
  replace_by_flag(url.cert_file, given.cert_file, given.prefix + "cert");
  if (!given.cert_file.empty()) url.key_file = given.key_file;
  if (url.ca_file.empty() && is_loopback_host(url.host)) {
    for (const client::RedisUrl& node : running_local_nodes()) {
      if (node.port == url.port) url.ca_file = node.ca_file;
    }
  }
  COTERIE_CHECK(client::tls_context_for(url));
  return {};
}

}  // namespace

LoginFlags::LoginFlags(Flags& flags) {
  flags.text("--user", "NAME", user, "log in as this user");
  flags.text("--password-file", "FILE", password_file,
             "a file whose first line is the password; unlike a URL, ps never shows it");
  flags.text("--cacert", "FILE", ca_file,
             "for TLS: the authorities to trust, instead of those of the system");
  flags.text("--cert", "FILE", cert_file, "for TLS: the certificate to show to the server");
  flags.text("--key", "FILE", key_file, "the private key of that certificate");
}

bool LoginFlags::any_given() const { return !as_typed().empty(); }

std::string LoginFlags::as_typed() const {
  std::string typed;
  for (const auto& [flag, value] :
       {std::pair{"--user", user}, std::pair{"--password-file", password_file},
        std::pair{"--cacert", ca_file}, std::pair{"--cert", cert_file},
        std::pair{"--key", key_file}}) {
    if (!value.empty()) typed += fmt::format(" {} {}", flag, os::shell_word(value));
  }
  return typed;
}

Result<std::vector<client::RedisUrl>> GivenLogin::apply(
    const std::vector<client::RedisUrl>& given) const {
  COTERIE_TRY(urls, client::with_settings_of_first(given));
  // Read once for all, because it may be a pipe.
  const Result<Password> password =
      password_file.empty() ? Password{} : read_password_file(password_file);
  if (!password)
    return fail(password.error().fault, prefix + "password-file: " + password.error().message);
  if (!password->remark.empty()) client::warn(password->remark);
  for (client::RedisUrl& url : urls) {
    replace_by_flag(url.user, user, prefix + "user");
    replace_by_flag(url.password, password->text, prefix + "password-file");
    if (!password_file.empty()) url.password_file = password_file;
    COTERIE_CHECK(add_tls_files(url, *this));
  }
  return urls;
}

void replace_by_flag(std::string& part, const std::string& value, const std::string& flag) {
  if (value.empty()) return;
  if (!part.empty() && part != value) client::warn(flag + " replaces what the URL says");
  part = value;
}

void drop_database(std::vector<client::RedisUrl>& urls) {
  for (client::RedisUrl& url : urls) {
    if (std::exchange(url.database, 0) != 0)
      client::warn(
          "the database of the URL has no effect here, because this concerns all databases: leave "
          "out the number");
  }
}

void drop_client_options(std::vector<client::RedisUrl>& urls) {
  const auto drop = [](auto& option, std::string_view name) {
    const auto given = std::exchange(option, {});
    if (given != option)
      client::warn(
          fmt::format("the option '{}' of the URL has no effect here: leave it out", name));
  };
  for (client::RedisUrl& url : urls) {
    drop(url.zone, "zone");
    drop(url.timeout, "socket_timeout");
    drop(url.discover, "discover");
  }
}

std::string inherited_url() {
  const char* text = std::getenv("COTERIE_URL");
  return text == nullptr ? "" : text;
}

void warn_of_inherited_url(const Flags& flags) {
  if (!flags.given("--url") && !inherited_url().empty())
    client::warn(
        "$COTERIE_URL has no effect on this subcommand: add --url \"$COTERIE_URL\" to use it");
}

Result<void> check_default_target(const std::vector<client::RedisUrl>& chosen) {
  const auto is_chosen = [&](const client::RedisUrl& url) {
    const std::string host = url.host == "localhost" ? "127.0.0.1" : url.host;
    return std::ranges::any_of(chosen, [&](const client::RedisUrl& one) {
      return one.host == host && one.port == url.port;
    });
  };
  const auto doubt = [&](std::string_view other) {
    return fail(Fault::invalid,
                fmt::format("the default is {}, but {}: name the cluster that you mean with --url",
                            chosen.front().address(), other));
  };
  if (const std::string variable = inherited_url(); !variable.empty()) {
    const auto named = client::parse_redis_urls(variable, {.has_password = true});
    if (named && std::ranges::any_of(*named, is_chosen)) return {};
    return doubt("$COTERIE_URL has another address");
  }
  const auto local =
      urls_of(ClusterFolder(default_cluster_folder).read().value_or(ClusterRecord()));
  if (local.empty() || std::ranges::any_of(local, is_chosen)) return {};
  return doubt(
      fmt::format("the cluster in {} has {}", default_cluster_folder, local.front().address()));
}

void warn_of_connection_flags(const Flags& flags, std::string_view when) {
  flags.warn_unused({"--url", "--user", "--password", "--password-file", "--cacert", "--cert",
                     "--key", "--zone", "--no-discovery"},
                    when);
}

int exit_code_for_login(const Error& error) {
  return error.fault == Fault::not_found ? exit_no_input : exit_usage;
}

std::vector<client::RedisUrl> urls_of(const ClusterRecord& record, const GivenLogin& given) {
  client::RedisUrl login = record.access.tls_settings();
  if (const Result<Password> password = read_password_file(record.access.password_file))
    login.password = password->text;
  if (!given.password_file.empty()) login.password.clear();
  if (!given.ca_file.empty()) login.ca_file.clear();
  if (!given.cert_file.empty()) login.cert_file.clear();
  std::vector<client::RedisUrl> urls;
  for (const NodeRecord& node : record.nodes) {
    const Result<client::RedisUrl> url = client::parse_redis_url(node.resp);
    if (url && is_loopback_host(url->host)) urls.push_back(login.at(*url));
  }
  return urls;
}

std::vector<client::RedisUrl> running_local_nodes(const GivenLogin& given) {
  Result<ClusterRecord> record = ClusterFolder(default_cluster_folder).read();
  if (!record) return {};
  std::erase_if(record->nodes, [](const NodeRecord& node) { return !os::is_alive(node.process); });
  return urls_of(*record, given);
}

std::string login_advice(const Error& error) {
  if (error.message.contains("NOAUTH"))
    return " (give the password with --password-file, and a user with --user)";
  if (error.message.contains("is not trusted")) return " (--cacert names the authority)";
  return "";
}

}  // namespace coterie::cli
