// Turns a large JSON document into commands of moderate size: an empty container first, and then its
// children, many small ones at a time.
#pragma once

#include <cstddef>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/operate/import/values.h"
#include "coterie/server/state/json/node.h"

namespace coterie::importer {

// A command has about `batch_bytes` of values. Only an object with a name that no path can hold is
// sent whole. Stops at the first error of the sink.
Result<void> write_document(std::string_view key, const state::json::Node& root, size_t batch_bytes,
                            const CommandSink& sink);

}  // namespace coterie::importer
