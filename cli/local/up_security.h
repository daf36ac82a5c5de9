// What `coterie up` does for a secured cluster: it keeps the certificates valid, and finds out how
// it and other subcommands can reach the nodes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/common/cluster_folder.h"

namespace coterie::cli {

// Creates what is missing in folder.certificates(), and renews what expires within 30 days. There is
// also a certificate for the default user, with which the subcommands get in where one is required.
Result<void> keep_certificates(const ClusterFolder& folder, uint64_t nodes);

// `own_certificates`: those above are used. `serve_arguments` are given to every node.
ClusterAccess access_to(const ClusterFolder& folder, bool own_certificates,
                        const std::vector<std::string>& serve_arguments);

// Asks /readyz at `address`, which needs no login: the default user may have been disabled since the
// cluster was first started. The error says why the node is not ready.
Result<void> check_ready(const std::string& address, const ClusterAccess& access);

// A redis-cli command that reaches the node at `port`. It names the password's file, not the password.
std::string redis_cli_command(uint16_t port, const ClusterAccess& access);

}  // namespace coterie::cli
