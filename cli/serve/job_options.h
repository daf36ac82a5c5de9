// --backup-to, --standby-of and the settings that go with them (docs/decisions/0132-jobs.md).
#pragma once

#include "cli/serve/serve_options.h"

namespace coterie::cli {

// REQUIRES: the other options are complete
Result<void> parse_job_options(const ServeSettings& settings, server::ServeOptions& options);

}  // namespace coterie::cli
