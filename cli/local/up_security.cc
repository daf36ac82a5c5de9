// See up_security.h.
#include "cli/local/up_security.h"

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/http/http_connection.h"
#include "coterie/operate/certs/folder.h"
#include "coterie/operate/certs/layout.h"
#include "coterie/os/shell_word.h"

namespace coterie::cli {

namespace {

constexpr Duration renewal_horizon = certs::days(30);
constexpr Duration readiness_patience = seconds(1);
constexpr std::string_view own_user = "default";

// The file that `flag` names, as an absolute path; empty: the flag is not there.
std::string file_after(std::string_view flag, const std::vector<std::string>& arguments) {
  std::string file;
  for (size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i] == flag && i + 1 < arguments.size()) file = arguments[i + 1];
    if (arguments[i].starts_with(fmt::format("{}=", flag)))
      file = arguments[i].substr(flag.size() + 1);
  }
  std::error_code error;
  return std::filesystem::absolute(file, error).lexically_normal();
}

}  // namespace

Result<void> keep_certificates(const ClusterFolder& folder, uint64_t nodes) {
  std::vector<certs::NodeHosts> hosts;
  hosts.reserve(nodes);
  for (uint64_t node = 1; node <= nodes; ++node) hosts.push_back({node, "127.0.0.1"});
  COTERIE_TRY(opened, certs::Folder::open(folder.certificates(), certs::Folder::IfMissing::create,
                                          tls::wall_clock()));
  COTERIE_CHECK(opened->create(hosts));
  COTERIE_CHECK(opened->add_client(own_user));
  return opened->renew(renewal_horizon);
}

ClusterAccess access_to(const ClusterFolder& folder, bool own_certificates,
                        const std::vector<std::string>& serve_arguments) {
  ClusterAccess access;
  access.password_file = file_after("--requirepass-file", serve_arguments);
  if (own_certificates) {
    const certs::Path client = certs::client_folder(folder.certificates(), own_user);
    access.ca_file = certs::certificate_file(folder.certificates(), certs::clients_authority);
    access.cert_file = certs::certificate_file(client, certs::client_stem);
    access.key_file = certs::key_file(client, certs::client_stem);
  } else if (const std::string given = file_after("--tls-cert-file", serve_arguments);
             !given.empty()) {
    access.ca_file = file_after("--tls-ca-cert-file", serve_arguments);
    if (access.ca_file.empty()) access.ca_file = given;
  } else if (const std::string named = file_after("--tls-dir", serve_arguments); !named.empty()) {
    access.ca_file = certs::certificate_file(named, certs::clients_authority);
  }
  access.tls = !access.ca_file.empty();
  return access;
}

Result<void> check_ready(const std::string& address, const ClusterAccess& access) {
  COTERIE_TRY(url, client::parse_redis_url(address));
  client::HttpConnection connection(access.tls_settings().at(url));
  COTERIE_CHECK(connection.connect(readiness_patience));
  const Instant deadline = client::Stream::now() + readiness_patience;
  COTERIE_CHECK(connection.send({.path = "/readyz", .headers = "Connection: close\r\n"}, deadline));
  COTERIE_TRY(status, connection.receive_status(deadline));
  if (status.code == 200) return {};
  const Result<client::HttpAnswer> whole = connection.receive(deadline);
  std::string answer = whole ? whole->body : status.line;
  if (constexpr std::string_view prefix = "not ready: "; answer.starts_with(prefix))
    answer.erase(0, prefix.size());
  return fail(Fault::refused, readable(answer.substr(0, answer.find_first_of("\r\n"))));
}

std::string redis_cli_command(uint16_t port, const ClusterAccess& access) {
  std::string command = fmt::format("redis-cli -p {}", port);
  if (access.tls) command += " --tls --cacert " + os::shell_word(access.ca_file);
  if (access.password_file.empty()) return command;
  return fmt::format("REDISCLI_AUTH=$(head -1 {}) {}", os::shell_word(access.password_file),
                     command);
}

}  // namespace coterie::cli
