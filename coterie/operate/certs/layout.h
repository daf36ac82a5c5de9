// The names in a folder of certificates (docs/secure/certificates.md):
//
//   ca.crt, ca.key             the authority for servers and clients
//   peer-ca.crt, peer-ca.key   the authority for connections between nodes
//   node-N/                    ca.crt, peer-ca.crt, server.crt, server.key, peer.crt, peer.key
//   client-USER/               ca.crt, client.crt, client.key
//
// Only the top folder holds the keys of authorities.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

namespace coterie::certs {

// Each is the name of a certificate and of its key, without the extension.
inline constexpr std::string_view clients_authority = "ca", peers_authority = "peer-ca";
inline constexpr std::string_view server_stem = "server", peer_stem = "peer",
                                  client_stem = "client";
inline constexpr std::string_view node_prefix = "node-", client_prefix = "client-";

inline std::filesystem::path certificate_file(const std::filesystem::path& folder,
                                              std::string_view stem) {
  return folder / (std::string(stem) + ".crt");
}
inline std::filesystem::path key_file(const std::filesystem::path& folder, std::string_view stem) {
  return folder / (std::string(stem) + ".key");
}
inline std::filesystem::path node_folder(const std::filesystem::path& top, uint64_t node) {
  return top / (std::string(node_prefix) + std::to_string(node));
}
inline std::filesystem::path client_folder(const std::filesystem::path& top,
                                           std::string_view user) {
  return top / (std::string(client_prefix) + std::string(user));
}

}  // namespace coterie::certs
