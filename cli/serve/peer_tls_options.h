// The settings for TLS between nodes (docs/secure/peer-tls.md).
#pragma once

#include <string>
#include <vector>

#include "cli/serve/serve_options.h"

namespace coterie::cli {

// Reads the files, and checks that the certificate is this node's. Every later reload makes the same
// check. Fault::not_found: a file cannot be read. REQUIRES: `options` has its node and its cluster
Result<void> parse_peer_tls(const ServeSettings& settings, server::ServeOptions& options);

// Says who else could pass for a member: a client, or another member on the same host.
std::vector<std::string> peer_tls_warnings(const server::ServeOptions& options);

}  // namespace coterie::cli
