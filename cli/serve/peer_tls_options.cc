// See peer_tls_options.h.
#include "cli/serve/peer_tls_options.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "cli/common/in_context.h"
#include "cli/serve/join_options.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/net/peers/peer_tls.h"
#include "coterie/server/tls/reloadable.h"

namespace coterie::cli {

namespace {

// All three, or none.
Result<tls::Files> parse_peer_files(const ServeSettings& settings) {
  tls::Files files;
  const std::array wanted{
      std::tuple{"--tls-peer-cert-file", &settings.tls_peer_cert_file, &files.certificate},
      std::tuple{"--tls-peer-key-file", &settings.tls_peer_key_file, &files.key},
      std::tuple{"--tls-peer-ca-cert-file", &settings.tls_peer_ca_cert_file, &files.authorities}};
  const char* given = settings.tls_peer_mode.empty() ? nullptr : "--tls-peer-mode";
  std::vector<const char*> missing;
  for (const auto& [flag, text, path] : wanted) {
    COTERIE_TRY(parsed, parse_path(flag, *text));
    *path = parsed;
    if (parsed.empty()) {
      missing.push_back(flag);
    } else {
      given = flag;
    }
  }
  if (given == nullptr || missing.empty()) return files;
  return fail(Fault::invalid, fmt::format("{} needs {}; `coterie certs` creates the files", given,
                                          fmt::join(missing, " and ")));
}

bool shares_an_authority(const tls::Credentials& peers, const tls::Credentials& clients) {
  return std::ranges::any_of(clients.authorities, [&](const tls::Certificate& of_clients) {
    return std::ranges::any_of(peers.authorities, [&](const tls::Certificate& of_peers) {
      return of_peers.subject == of_clients.subject || of_peers.subject == of_clients.issuer;
    });
  });
}

}  // namespace

Result<void> parse_peer_tls(const ServeSettings& settings, server::ServeOptions& options) {
  const std::string mode = in_lower_case(without_blanks(settings.tls_peer_mode));
  if (!mode.empty() && mode != "required" && mode != "optional") {
    return fail(Fault::invalid, fmt::format("--tls-peer-mode: '{}' is not one of required|optional",
                                            readable(settings.tls_peer_mode)));
  }
  COTERIE_TRY(files, parse_peer_files(settings));
  if (files.certificate.empty()) return {};
  if (!expects_peers(settings)) {
    return fail(Fault::invalid,
                "--tls-peer-cert-file needs --cluster, --join or --peer-listen: a single node has "
                "no peers");
  }
  const world::HostPort& own =
      options.cluster.empty() ? options.advertised_listen : options.cluster.at(options.node);
  const auto check = [self = options.node, host = own.host](const tls::Credentials& credentials) {
    return world::check_own_credentials(credentials, self, host);
  };
  COTERIE_TRY(opened, in_context("TLS between nodes",
                                 tls::Reloadable::open(files, {}, tls::wall_clock(), check)));
  options.peer_credentials = std::move(opened);
  options.peer_tls_optional = mode == "optional";
  if (options.tls_credentials && settings.insecure_network != "true" &&
      shares_an_authority(options.peer_credentials->credentials(),
                          options.tls_credentials->credentials())) {
    return fail(
        Fault::invalid,
        "--tls-ca-cert-file and --tls-peer-ca-cert-file share an authority, so a client whose "
        "certificate names a node's host could join as that node. Give the nodes an authority of "
        "their own, or accept that with --insecure-network");
  }
  return {};
}

std::vector<std::string> peer_tls_warnings(const server::ServeOptions& options) {
  if (!options.peer_credentials) return {};
  const tls::Credentials& own = options.peer_credentials->credentials();
  std::vector<std::string> warnings;
  if (!world::node_names(own.chain.front()).empty()) return warnings;
  for (const auto& [node, address] : options.cluster) {
    if (node == options.node || !world::check_member(own.chain.front(), node, address.host))
      continue;
    warnings.push_back(fmt::format(
        "--tls-peer-cert-file is also valid for node {}, so these nodes can pass for each other. "
        "To prevent that, add the URI name coterie://node/{} to the certificate",
        node, options.node));
    break;
  }
  return warnings;
}

}  // namespace coterie::cli
