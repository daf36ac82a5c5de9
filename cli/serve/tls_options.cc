// See tls_options.h.
#include "cli/serve/tls_options.h"

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "cli/common/in_context.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/net/sockets/tls_acceptor.h"

namespace coterie::cli {

namespace {

// In any case. A TOML file may say true and false for yes and no.
template <class T>
Result<T> tls_choice(std::string_view flag, std::string_view given, T by_default,
                     std::initializer_list<std::pair<std::string_view, T>> all) {
  std::string word = in_lower_case(without_blanks(given));
  if (word.empty()) return by_default;
  if (word == "true" || word == "false") word = word == "true" ? "yes" : "no";
  std::string names;
  for (const auto& [name, value] : all) {
    if (word == in_lower_case(name)) return value;
    names += fmt::format("{}{}", names.empty() ? "" : "|", name);
  }
  return fail(Fault::invalid,
              fmt::format("{}: '{}' is not one of {}", flag, readable(given), names));
}

Result<tls::Policy> parse_tls_policy(const ServeSettings& settings) {
  tls::Policy policy{.ciphers = std::string(without_blanks(settings.tls_ciphers)),
                     .ciphersuites = std::string(without_blanks(settings.tls_ciphersuites))};
  bool has_1_2 = false, has_1_3 = false;
  for (std::string_view rest = settings.tls_protocols; !rest.empty();) {
    const std::string_view word = rest.substr(0, rest.find_first_of(" \t,"));
    rest.remove_prefix(std::min(rest.size(), word.size() + 1));
    const std::string lower = in_lower_case(word);
    if (lower == "tlsv1.2") {
      has_1_2 = true;
    } else if (lower == "tlsv1.3") {
      has_1_3 = true;
    } else if (!word.empty()) {
      return fail(
          Fault::invalid,
          fmt::format("--tls-protocols: '{}' is not supported: give TLSv1.2, TLSv1.3 or both",
                      readable(word)));
    }
  }
  if (has_1_2 != has_1_3)
    policy.oldest = policy.newest = has_1_2 ? tls::Version::tls_1_2 : tls::Version::tls_1_3;
  return policy;
}

Result<world::TlsPort> parse_tls_port(const ServeSettings& settings) {
  using enum tls::ClientCertificates;
  using world::UserName;
  const bool has_authorities = !settings.tls_ca_cert_file.empty();
  COTERIE_TRY(certificates,
              tls_choice("--tls-auth-clients", settings.tls_auth_clients,
                         has_authorities ? required : ignored,
                         {{"yes", required}, {"no", ignored}, {"optional", optional}}));
  if (certificates != ignored && !has_authorities) {
    return fail(Fault::invalid,
                "--tls-auth-clients needs --tls-ca-cert-file, the authorities that sign the "
                "clients' certificates");
  }
  COTERIE_TRY(
      user_name,
      tls_choice("--tls-auth-clients-user", settings.tls_auth_clients_user, UserName::none,
                 {{"off", UserName::none}, {"CN", UserName::common_name}, {"URI", UserName::uri}}));
  if (user_name != UserName::none && certificates == ignored) {
    return fail(Fault::invalid,
                "--tls-auth-clients-user needs client certificates: give --tls-ca-cert-file, and "
                "set --tls-auth-clients to yes or optional");
  }
  COTERIE_TRY(plaintext, tls_choice("--tls-mode", settings.tls_mode, false,
                                    {{"required", false}, {"optional", true}}));
  world::TlsPort port;
  port.client_certificates = certificates;
  port.user_name = user_name;
  port.accepts_plaintext = plaintext;
  if (settings.tls_handshake_timeout.empty()) return port;
  const std::string_view given = without_blanks(settings.tls_handshake_timeout);
  COTERIE_TRY(timeout, in_context("--tls-handshake-timeout", parse_duration(given)));
  port.timeout = timeout;
  return port;
}

// Whoever gives such a setting expects TLS, and must not get plaintext.
Result<void> check_no_tls_settings(const ServeSettings& settings) {
  for (const ServeSetting& setting : serve_settings) {
    const std::string_view name = setting.name;
    if (!name.starts_with("tls-") || name.starts_with("tls-peer-") ||
        (settings.*setting.member).empty())
      continue;
    return fail(Fault::invalid,
                fmt::format("--{} needs --tls-cert-file; `coterie certs` creates the files", name));
  }
  return {};
}

}  // namespace

Result<void> parse_tls(const ServeSettings& settings, server::ServeOptions& options) {
  if (settings.tls_cert_file.empty()) return check_no_tls_settings(settings);
  if (settings.tls_key_file.empty())
    return fail(Fault::invalid, "--tls-cert-file needs --tls-key-file, which may be the same file");
  COTERIE_TRY(port, parse_tls_port(settings));
  COTERIE_TRY(policy, parse_tls_policy(settings));
  COTERIE_TRY(certificate, parse_path("--tls-cert-file", settings.tls_cert_file));
  COTERIE_TRY(key, parse_path("--tls-key-file", settings.tls_key_file));
  COTERIE_TRY(authorities, parse_path("--tls-ca-cert-file", settings.tls_ca_cert_file));
  const tls::Files files{.certificate = certificate,
                         .key = key,
                         .authorities = authorities,
                         .key_password = settings.tls_key_file_pass};
  COTERIE_TRY(credentials, in_context("TLS for clients",
                                      tls::Reloadable::open(files, policy, tls::wall_clock())));
  port.credentials = options.tls_credentials = std::move(credentials);
  options.tls_port = std::make_shared<const world::TlsPort>(std::move(port));
  return {};
}

bool http_is_protected(const server::ServeOptions& options) {
  if (!options.tls_port || options.tls_port->accepts_plaintext) return false;
  return options.http_auth || !options.password.empty() ||
         options.tls_port->client_certificates == tls::ClientCertificates::required;
}

}  // namespace coterie::cli
