// See login_flags.h.
#include "cli/login_flags.h"

#include <fmt/format.h>

#include "cli/exit_codes.h"
#include "cli/files.h"
#include "coterie/base/host.h"
#include "coterie/client/stream.h"
#include "coterie/server/tls/context.h"
#include "coterie/tools/process/shell_word.h"

namespace coterie::cli {

LoginFlags::LoginFlags(Flags& flags) {
  flags.text("--user", "NAME", user_, "log in as this user");
  flags.text("--password-file", "FILE", password_file_,
             "a file whose first line is the password; unlike a URL, it is not visible in ps");
  flags.text("--cacert", "FILE", ca_file_,
             "for TLS: the authorities to trust, instead of those of the system");
  flags.text("--cert", "FILE", cert_file_, "for TLS: the certificate to show to the server");
  flags.text("--key", "FILE", key_file_, "the private key of that certificate");
}

bool LoginFlags::any_given() const { return !as_typed().empty(); }

std::string LoginFlags::as_typed() const {
  std::string typed;
  for (const auto& [flag, value] :
       {std::pair{"--user", user_}, std::pair{"--password-file", password_file_},
        std::pair{"--cacert", ca_file_}, std::pair{"--cert", cert_file_},
        std::pair{"--key", key_file_}}) {
    if (!value.empty()) typed += fmt::format(" {} {}", flag, process::shell_word(value));
  }
  return typed;
}

Result<client::RedisUrl> LoginFlags::apply(client::RedisUrl url) const {
  if (!user_.empty()) url.user = user_;
  if (!password_file_.empty()) {
    const Result<Password> password = read_password_file(password_file_);
    if (!password)
      return fail(password.error().fault, "--password-file: " + password.error().message);
    url.password = password->text;
    url.password_file = password_file_;
  }
  if (!key_file_.empty() && cert_file_.empty()) return fail(Fault::invalid, "--key needs --cert");
  if (!url.use_tls) {
    if (ca_file_.empty() && cert_file_.empty()) return url;
    return fail(Fault::invalid,
                fmt::format("--cacert and --cert are for TLS: write rediss://{}", url.address()));
  }
  if (!ca_file_.empty()) url.ca_file = ca_file_;
  if (!cert_file_.empty()) {
    url.cert_file = cert_file_;
    url.key_file = key_file_;
  }
  if (url.ca_file.empty() && is_loopback_host(url.host)) {
    for (const client::RedisUrl& node : running_local_nodes()) {
      if (node.port == url.port) url.ca_file = node.ca_file;
    }
  }
  COTERIE_CHECK(client::tls_context_for(url));
  return url;
}

int exit_code_for_login(const Error& error) {
  return error.fault == Fault::not_found ? exit_no_input : exit_usage;
}

std::vector<client::RedisUrl> urls_of(const ClusterRecord& record) {
  client::RedisUrl login = record.access.tls_settings();
  if (const Result<Password> password = read_password_file(record.access.password_file))
    login.password = password->text;
  std::vector<client::RedisUrl> urls;
  for (const NodeRecord& node : record.nodes) {
    const Result<client::RedisUrl> url = client::parse_redis_url(node.resp);
    if (url && is_loopback_host(url->host)) urls.push_back(login.at(*url));
  }
  return urls;
}

std::vector<client::RedisUrl> running_local_nodes() {
  Result<ClusterRecord> record = ClusterFolder(default_cluster_folder).read();
  if (!record) return {};
  std::erase_if(record->nodes,
                [](const NodeRecord& node) { return !process::is_alive(node.process); });
  return urls_of(*record);
}

std::string login_advice(const Error& error) {
  const auto says = [&](std::string_view text) {
    return error.message.find(text) != std::string::npos;
  };
  if (says("NOAUTH")) return " (give the password with --password-file, and a user with --user)";
  if (says("is not trusted")) return " (--cacert names the authority)";
  return "";
}

}  // namespace coterie::cli
