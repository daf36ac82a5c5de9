// The settings of `coterie serve` about the node's own memory: its limit, and tiering.
#pragma once

#include "cli/serve/serve_options.h"

namespace coterie::cli {

Result<void> parse_memory(const ServeSettings& settings, server::ServeOptions& options);

}  // namespace coterie::cli
