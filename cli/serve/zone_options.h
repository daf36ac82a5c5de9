// --zone and --peer-compression. --prefer-zone is a setting of the cluster, and is read with those.
#pragma once

#include "cli/serve/serve_options.h"

namespace coterie::cli {

Result<void> parse_zone_options(const ServeSettings& settings, server::ServeOptions& options);

}  // namespace coterie::cli
