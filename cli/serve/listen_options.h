// Reads the settings that say where a node listens for clients: `listen` and the Unix socket.
#pragma once

#include "cli/serve/serve_options.h"

namespace coterie::cli {

Result<server::ClientAddresses> parse_client_addresses(const ServeSettings& settings);

}  // namespace coterie::cli
