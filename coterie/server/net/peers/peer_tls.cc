// See peer_tls.h.
#include "coterie/server/net/peers/peer_tls.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include <fmt/format.h>
#include <sys/socket.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/net/sockets/address.h"
#include "coterie/server/net/sockets/socket.h"

namespace coterie::world {

namespace {

constexpr std::string_view node_uri_prefix = "coterie://node/";
constexpr int own_handshake_rounds_max = 64;  // three are usual; a long chain may fill the socket

Result<void> shake_hands_with_itself(const tls::Credentials& credentials) {
  using Handshake = tls::Session::Handshake;
  COTERIE_TRY(as_client, tls::Context::for_client(credentials));
  COTERIE_TRY(as_server, tls::Context::for_server(credentials));
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return fail(Fault::io, std::strerror(errno));
  const Descriptor near(ends[0]);
  const Descriptor far(ends[1]);
  const std::array sessions{
      tls::Session::connect(as_client, near.fd(), ""),
      tls::Session::accept(as_server, far.fd(), tls::ClientCertificates::required)};
  std::array<bool, 2> done{};
  for (int round = 0; round < own_handshake_rounds_max; ++round) {
    for (size_t side = 0; side < sessions.size(); ++side) {
      if (done[side]) continue;
      const Handshake progress = sessions[side]->handshake();
      if (progress == Handshake::failed)
        return fail(Fault::invalid, sessions[side]->failure().reason);
      done[side] = progress == Handshake::done;
    }
    if (done[0] && done[1]) return {};
  }
  return fail(Fault::invalid, "the handshake does not end");
}

}  // namespace

std::vector<std::string> node_names(const tls::Certificate& certificate) {
  std::vector<std::string> names;
  for (const std::string& uri : certificate.uris) {
    if (in_lower_case(uri).starts_with(node_uri_prefix))
      names.push_back(uri.substr(node_uri_prefix.size()));
  }
  return names;
}

Result<void> check_member(const tls::Certificate& certificate, NodeId member,
                          std::string_view host) {
  const std::vector<std::string> names = node_names(certificate);
  if (names.empty()) {
    if (!host.empty() && certificate.is_valid_for(host, tls::HostMatch::exact)) return {};
    return fail(Fault::invalid,
                fmt::format("the certificate ({}) is valid for {}, but names neither {}{} nor {}, "
                            "which is the host of node {} in --cluster. Wildcards and the common "
                            "name do not count between nodes",
                            certificate.subject, certificate.hosts(), node_uri_prefix, member, host,
                            member));
  }
  if (std::find(names.begin(), names.end(), std::to_string(member.value)) != names.end()) return {};
  return fail(
      Fault::invalid,
      fmt::format("the certificate ({}) is for node {}, not for node {}", certificate.subject,
                  readable(fmt::format("{}", fmt::join(names, " and "))), member));
}

Result<void> check_member(const tls::Session& session, NodeId member, const NetOptions& options) {
  const std::optional<tls::Certificate>& certificate = session.peer_certificate();
  if (!certificate) return fail(Fault::invalid, "the certificate is missing");
  const auto check_at = [&](const std::string& address) {
    const Result<HostPort> place = parse_host_port(address);
    return check_member(*certificate, member, place ? place->host : "");
  };
  if (const auto others = options.other_addresses.find(member);
      others != options.other_addresses.end()) {
    for (const std::string& address : others->second) {
      if (check_at(address)) return {};
    }
  }
  const auto named = options.nodes.find(member);
  return check_at(named == options.nodes.end() ? "" : named->second);
}

Result<void> check_own_credentials(const tls::Credentials& credentials, NodeId self,
                                   std::string_view host) {
  COTERIE_CHECK(check_member(credentials.chain.front(), self, host));
  const Result<void> accepted = shake_hands_with_itself(credentials);
  if (accepted) return {};
  return fail(accepted.error().fault,
              fmt::format("the other nodes would refuse the certificate: {}. It must come from an "
                          "authority in --tls-peer-ca-cert-file, and allow both server and client "
                          "authentication",
                          accepted.error().message));
}

Duration renewal_delay(const NetOptions& options, NodeId peer) {
  const auto rank = [&](NodeId node) {
    return std::distance(options.nodes.begin(), options.nodes.lower_bound(node));
  };
  // Both ends of a link compute the same step, so the delays also differ if all nodes reload at once.
  const int64_t step = (rank(options.self) + rank(peer)) % std::ssize(options.nodes);
  return nanoseconds(options.peers.attempt_timeout.ns / 8 * step);
}

}  // namespace coterie::world
