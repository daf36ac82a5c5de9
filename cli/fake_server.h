// The fake server of the command line's tests: it only records its options.
#pragma once

#include <optional>
#include <utility>

#include "coterie/server/serve/serve.h"

namespace coterie::cli {

// The options of the last start since the last call.
std::optional<server::ServeOptions> take_served();

}  // namespace coterie::cli
