// The settings for TLS on the client and HTTP ports (docs/secure/tls.md).
#pragma once

#include "cli/serve/serve_options.h"

namespace coterie::cli {

// Also reads the files. Fault::not_found: one cannot be read.
Result<void> parse_tls(const ServeSettings& settings, server::ServeOptions& options);

// Whether the HTTP port speaks only TLS, and shows the node's state only to clients that have a
// certificate or log in.
bool http_is_protected(const server::ServeOptions& options);

}  // namespace coterie::cli
