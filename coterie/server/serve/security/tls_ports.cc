// See tls_ports.h.
#include "coterie/server/serve/security/tls_ports.h"

#include <memory>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/serve/memory/system_memory.h"
#include "coterie/server/serve/security/node_audit.h"

namespace coterie::server {

namespace {

// A handshake takes up to 64 KiB, and anybody can begin one: together they get a sixteenth.
constexpr uint64_t memory_for_each_handshake = uint64_t{16} * (64 << 10);

const char* mode_name(const world::TlsPort& port) {
  return port.accepts_plaintext ? "optional" : "required";
}

const char* protocols_name(const tls::Policy& policy) {
  if (policy.oldest != policy.newest) return "TLSv1.2 TLSv1.3";
  return policy.oldest == tls::Version::tls_1_2 ? "TLSv1.2" : "TLSv1.3";
}

std::string handshake_lines(std::string_view prefix, const world::HandshakeCounts& counts) {
  return fmt::format(
      "{0}_handshakes_completed:{1}\r\n{0}_handshakes_failed:{2}\r\n"
      "{0}_handshakes_unfinished:{3}\r\n{0}_plaintext_connections_received:{4}\r\n",
      prefix, counts.completed, counts.failed, counts.unfinished, counts.plaintext);
}

}  // namespace

TlsPorts::TlsPorts(world::NetWorld& world, const ServeOptions& options,
                   const world::DescriptorShares& shares) {
  if (options.peer_credentials) peers_watch_.emplace(world, "peers", options.peer_credentials);
  if (!options.tls_port) return;
  watch_.emplace(world, "clients", options.tls_credentials);
  clients_ = http_ = *options.tls_port;
  clients_->pause_until = http_->pause_until = std::make_shared<Instant>();
  clients_->unfinished_max = shares.client_handshakes;
  const uint64_t memory =
      options.memory_limit_bytes > 0 ? options.memory_limit_bytes : system_memory_limit().bytes;
  clients_->borrowed_max = memory / memory_for_each_handshake;
  http_->unfinished_max = shares.http_handshakes;
  if (!clients_->accepts_plaintext) return;
  world.log(world::LogLevel::warning,
            "clients may also connect without TLS, and then need no certificate: remove --tls-mode "
            "optional when all of them use TLS");
}

http::HttpHandler TlsPorts::guarded(http::HttpHandler pages) const {
  if (!http_ || http_->client_certificates != tls::ClientCertificates::required) return pages;
  return [kept = std::move(pages)](const http::HttpRequest& request) -> http::HttpReply {
    const bool health_check = request.path == "/healthz" || request.path == "/readyz";
    if (!request.tls || request.certified || health_check) return kept(request);
    return {.status = 403, .body = "this page requires a client certificate\n"};
  };
}

void TlsPorts::record_reloads(NodeAudit& audit) {
  if (watch_) watch_->on_reload = std::bind_front(&NodeAudit::reloaded, &audit, "tls-cert-file");
  if (peers_watch_)
    peers_watch_->on_reload = std::bind_front(&NodeAudit::reloaded, &audit, "tls-peer-cert-file");
}

std::string TlsPorts::info() const {
  std::string text;
  if (clients_) {
    text = fmt::format("tls_mode:{}\r\n", mode_name(*clients_)) + watch_->info("tls") +
           handshake_lines("tls", clients_->counts) + handshake_lines("tls_http", http_->counts);
  }
  return peers_watch_ ? text + peers_watch_->info("tls_peer") : text;
}

void TlsPorts::add_parameters(ConfigTable& table) const {
  if (!clients_) return;
  static constexpr const char* auth_clients[] = {"no", "optional", "yes"};
  static constexpr const char* user_names[] = {"off", "CN", "URI"};
  const tls::Files& files = clients_->credentials->files();
  const tls::Policy& policy = clients_->credentials->policy();
  table.insert(
      table.end(),
      {{"tls-cert-file", files.certificate},
       {"tls-key-file", files.key},
       {"tls-ca-cert-file", files.authorities},
       {"tls-auth-clients", auth_clients[static_cast<size_t>(clients_->client_certificates)]},
       {"tls-auth-clients-user", user_names[static_cast<size_t>(clients_->user_name)]},
       {"tls-protocols", protocols_name(policy)},
       {"tls-ciphers", policy.ciphers},
       {"tls-ciphersuites", policy.ciphersuites},
       {"tls-mode", mode_name(*clients_)}});
}

}  // namespace coterie::server
